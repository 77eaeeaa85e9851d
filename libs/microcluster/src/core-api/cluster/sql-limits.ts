/** The limits of the SQL endpoints. All daemons of a process share them, because they share its memory. */
import { processMemory } from '../../database/engine/process-memory.js';
import { ResultLimits } from '../../database/sql/result-limits.js';

/** Applies if the system does not report its memory. */
const ASSUMED_MEMORY = 512 * 2 ** 20;

let limits: Promise<ResultLimits> | undefined;

export function sqlLimits(): Promise<ResultLimits> {
  limits ??= processMemory(process.pid).then(
    ({ total }) => new ResultLimits(total),
    () => new ResultLimits(ASSUMED_MEMORY),
  );
  return limits;
}
