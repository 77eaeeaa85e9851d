/** Decides whether the machine has enough memory for the database to grow. */

/** The size of the database and the memory available to it, in bytes. */
export interface MemoryUse {
  /** The memory that the database process uses, plus the memory that it could still allocate. */
  readonly reachable: number;
  readonly database: number;
  /** The free pages that deleted rows have left in the database. New rows fill these first. */
  readonly reusable: number;
}

/**
 * The memory that a database needs, as a multiple of its size: the database itself, a Raft log of up to half that size,
 * and the copy for a snapshot. A snapshot temporarily moves memory from free to used, so the decision uses the sum of
 * both.
 */
export const MEMORY_FACTOR = 2.5;
/** Inserts resume only when the thresholds are exceeded by this factor, which prevents flapping. */
const HYSTERESIS = 1.1;
/** With at least this much space in free pages, new rows do not make the database larger. */
const MIN_REUSABLE_BYTES = 1024 * 1024;

/** Whether to reject new rows. `before` is the previous decision. */
export function lacksMemory(
  before: boolean,
  { reachable, database, reusable }: MemoryUse,
): boolean {
  const hysteresis = before ? HYSTERESIS : 1;
  return (
    reachable < database * MEMORY_FACTOR * hysteresis && reusable < MIN_REUSABLE_BYTES * hysteresis
  );
}
