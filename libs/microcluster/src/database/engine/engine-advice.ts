/** Says how a member gets back to the pinned engine, for the log and the doctor. */
import { repairFor } from '../../errors/hints.js';

/** @param pinnedEngineError the loader's error, if the pinned engine is installed */
export function engineAdvice(pinnedEngineError: string | undefined): string {
  return repairFor(pinnedEngineError === undefined ? 'ENGINE_CAN_LOSE_DATA' : 'ENGINE_NOT_LOADED');
}
