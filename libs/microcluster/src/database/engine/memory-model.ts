/**
 * How much memory each operation needs (docs/internals/memory.md). The guard, the operations, the doctor, the manual and
 * the generated manifest all follow this file, and the pinned engine's `memory-limit.c` repeats its factors. Pure.
 *
 * All sizes are in bytes. A factor multiplies the database's size, unless its comment says otherwise.
 */
import type { ProcessMemory } from './process-memory.js';

const MIB = 2 ** 20;

export const MEMORY_FACTORS = {
  /**
   * The largest peak of a member that only runs, restarts and catches up: its database, a log of half that size, and a
   * snapshot from the leader. New rows are rejected beyond it.
   */
  database: 2.5,
  /** The limit for a restore or a migration. It is lower, so that a full cluster accepts its own backup. */
  schemaChange: 2.25,
  /** The database, and a snapshot of it that a restart loads or receives. Updates are rejected beyond it. */
  restart: 2,
  /** Times the pages that a transaction changes, in addition to the database: once in the WAL, and once in the log. */
  transaction: 2,
  /** Times the data that remains. The leader also holds it in a temporary database, and was measured at 3.1. */
  compaction: 3.5,
  /** Times the data. A second node holds a copy, and runs the migrations on it. */
  dryRun: 3,
} as const;

/** The largest Raft entry, and therefore the largest backup that can be restored. */
export const MAX_TRANSACTION_BYTES = 4086 * MIB;
/** The leader never rejects a transaction of this size for its memory. */
export const SMALL_TRANSACTION_BYTES = 8 * MIB;
/** The log has up to two snapshot intervals, each of which can be exceeded by a segment. */
const LOG = { intervals: 2, databaseRatio: 4, minIntervalBytes: 16 * MIB, segmentBytes: 8 * MIB };

/** What a database process needs besides its databases and its log, including the pages of Node's executable. */
const PROCESS_BYTES = 64 * MIB;
/** Both processes of a member during a restore, for which an idle daemon must keep room. */
const BUSY_MEMBER_BYTES = 256 * MIB;
/** The usable memory leaves this much to a daemon that restores a backup. A node that restarts can use it for its log. */
const RESTORE_MARGIN_BYTES = 64 * MIB;
/** A small database is accepted even on a machine that is small or full. */
const MIN_USABLE_BYTES = 64 * MIB;
/** The engine takes the value in these steps, so smaller changes need no message. */
const STEP_BYTES = 4 * MIB;

/** Inserts resume only when the thresholds are exceeded by this factor, which prevents flapping. */
const HYSTERESIS = 1.1;
/** With at least this much space in free pages, new rows do not make the database larger. */
const MIN_REUSABLE_BYTES = MIB;

/** The size of the database, and the memory for it. */
export interface MemoryUse {
  /** See {@link usableMemory}. */
  readonly reachable: number;
  readonly database: number;
  /** The free pages that deleted rows have left in the database. New rows fill these first. */
  readonly reusable: number;
}

/**
 * The memory that a database process could get now for its databases, its log and a transaction. It is the sum of what
 * the process has and what it could still allocate, so it does not change when the process allocates.
 */
export function allocatableMemory({
  own,
  available,
}: Pick<ProcessMemory, 'own' | 'available'>): number {
  return inSteps(own + available - PROCESS_BYTES);
}

/** The part of {@link allocatableMemory} that the process can rely on while the daemon is busy. */
export function usableMemory(memory: Omit<ProcessMemory, 'used'>): number {
  return Math.min(allocatableMemory(memory), inSteps(memory.total - BUSY_MEMBER_BYTES));
}

function inSteps(bytes: number): number {
  return Math.max(Math.floor(bytes / STEP_BYTES) * STEP_BYTES, MIN_USABLE_BYTES);
}

/** Whether a member with `usable` memory can restart with all the rows that members with `majority` accept. */
export function survivesLimitOf(majority: number, usable: number): boolean {
  return (majority / MEMORY_FACTORS.database) * MEMORY_FACTORS.restart <= usable;
}

/** A node that restarts holds its database, its log and a snapshot from the leader. */
export function neededToRestart(database: number): number {
  const log = database / LOG.databaseRatio;
  return database * MEMORY_FACTORS.restart + Math.max(log - RESTORE_MARGIN_BYTES, 0);
}

/** What one transaction may change, if the smallest member has this much of its usable memory left. */
export function largestTransaction(unused: number): number {
  return Math.max(unused / MEMORY_FACTORS.transaction, SMALL_TRANSACTION_BYTES);
}

/** The largest backup that a member can restore over a database of this size, however long its log is. */
export function largestRestore(usable: number, database: number): number {
  const interval = Math.max(database / LOG.databaseRatio, LOG.minIntervalBytes);
  return largestTransaction(usable - database - LOG.intervals * (interval + LOG.segmentBytes));
}

/** Whether to reject new rows. `before` is the previous decision. */
export function lacksMemory(
  before: boolean,
  { reachable, database, reusable }: MemoryUse,
): boolean {
  const hysteresis = before ? HYSTERESIS : 1;
  return (
    reachable < database * MEMORY_FACTORS.database * hysteresis &&
    reusable < MIN_REUSABLE_BYTES * hysteresis
  );
}

/** The free memory that a dry run needs for a copy with `data`. */
export function freeMemoryForDryRun(data: number): number {
  return data * MEMORY_FACTORS.dryRun + PROCESS_BYTES;
}
