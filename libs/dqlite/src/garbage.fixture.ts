import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose_gc');
const gc: () => void = runInNewContext('gc');

/** Runs a full collection, in a turn of its own because a weak reference holds its target for the current one. */
export async function collectGarbage(): Promise<void> {
  await nextTurn();
  gc();
}
