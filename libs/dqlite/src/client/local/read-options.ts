/** The options that choose where a read is answered. */
import { inspect } from 'node:util';
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { Deadline } from '../deadline.js';
import type { StatementOptions } from '../leader/statement-options.js';

export type ReadOptions = Pick<StatementOptions, 'consistency' | 'maxStalenessMs'>;

/** Longer than most failovers, so that local reads continue through them. */
const DEFAULT_MAX_STALENESS_MS = 5000;

const LEVELS: readonly unknown[] = ['leader', 'linearizable', 'local'];

/** @throws DqliteError MISUSE if an option has an invalid value */
export function checkReadOptions({ consistency, maxStalenessMs: ms }: ReadOptions): void {
  if (consistency !== undefined && !LEVELS.includes(consistency)) {
    throw new DqliteError('MISUSE', {
      what: `Invalid consistency ${inspect(consistency)}`,
      reason: "use 'leader', 'linearizable' or 'local'",
    });
  }
  if (ms !== undefined && !(typeof ms === 'number' && ms >= 0)) {
    throw new DqliteError('MISUSE', {
      what: `Invalid maxStalenessMs ${inspect(ms)}`,
      reason: 'use a number of milliseconds from 0 to Infinity',
    });
  }
}

/** A read at the `local` level. It is the same object for every attempt. */
export interface LocalRead {
  /** It must see every write that was acknowledged before this time, on the `performance.now()` clock. */
  readonly currentAt: number;
  readonly deadline: Deadline;
  /** How often the local copy has been given to it. */
  attempts: number;
}

/** Returns undefined for the other levels. */
export function localRead(
  options: ReadOptions | undefined,
  deadline: Deadline,
): LocalRead | undefined {
  if (options?.consistency !== 'local') return undefined;
  checkReadOptions(options);
  const { maxStalenessMs = DEFAULT_MAX_STALENESS_MS } = options;
  return { currentAt: performance.now() - maxStalenessMs, deadline, attempts: 0 };
}
