/**
 * Reports this member's memory to its node, so that the leader can judge each transaction (docs/internals/memory.md).
 * If the leader cannot do that, or judges by much larger members, this guard rejects new rows through this member.
 */
import type { SqlExecutor } from '@microcluster/dqlite';
import type { NodeStorage } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { readDatabaseSize, readMemoryUsage } from './database-size.js';
import {
  allocatableMemory,
  lacksMemory,
  MEMORY_FACTORS,
  survivesLimitOf,
  usableMemory,
  type MemoryUse,
} from './memory-model.js';
import { processMemory, type ProcessMemory } from './process-memory.js';

/** Each poll reads a few small files. It queries the database only if memory is low. */
const POLL_INTERVAL_MS = 1000;
/** With much memory to spare, the interval grows up to this limit, so that an idle member uses little CPU time. */
const MAX_POLL_INTERVAL_MS = 10_000;
const STATEMENT_TIMEOUT_MS = 5000;
const MEBIBYTE = 1024 * 1024;
/** More than a growing database can use up in one interval. */
const SPARE_BYTES_PER_INTERVAL = 512 * MEBIBYTE;

export interface MemoryGuardDeps {
  /** The id of the database process, if one is running. */
  readonly processId: () => number | undefined;
  readonly sql: Pick<SqlExecutor, 'run'>;
  readonly storage: Pick<NodeStorage, 'setMemory'>;
  readonly logger: Pick<EventLogger, 'log' | 'error'>;
  /** Tables that features have exempted from the limit. */
  readonly exemptTables?: readonly string[] | undefined;
  readonly intervalMs?: number;
  readonly read?: (pid: number) => Promise<Omit<ProcessMemory, 'used'>>;
}

/** Polls from its construction until {@link close}. */
export class MemoryGuard {
  private use: MemoryUse | undefined;
  private leaderJudges = false;
  /** The memory beyond the limit at the last poll, in bytes. */
  private spareBytes = 0;
  private readonly loop = new BackgroundLoop({ round: (signal) => this.poll(signal), ref: false });

  constructor(private readonly deps: MemoryGuardDeps) {
    this.loop.wake();
  }

  /** Whether the database has reached the limit of this member's memory. */
  get isMemoryLow(): boolean {
    return this.use !== undefined;
  }

  get exemptTables(): readonly string[] {
    return this.deps.exemptTables ?? [];
  }

  /** @throws MicroclusterError `MEMORY_FULL` while the database must not grow, unless the leader decides that */
  requireMemory(): void {
    if (this.use === undefined || this.leaderJudges) return;
    const inMib = (bytes: number) => Math.ceil(bytes / MEBIBYTE);
    const { database, reachable } = this.use;
    throw new MicroclusterError('MEMORY_FULL', {
      database: inMib(database),
      needed: inMib(database * MEMORY_FACTORS.database),
      reachable: inMib(reachable),
    });
  }

  /** Stops polling. Idempotent. */
  close(): Promise<void> {
    return this.loop.stop();
  }

  private async poll(signal: AbortSignal): Promise<number> {
    try {
      const use = await this.measure(signal);
      const isMemoryLow = use !== undefined && lacksMemory(this.isMemoryLow, use);
      if (isMemoryLow !== this.isMemoryLow) this.logChange(isMemoryLow, use);
      this.use = isMemoryLow ? use : undefined;
    } catch {
      // The process has just exited, or there is no leader. Keep the current state until the next poll.
    }
    const intervals = Math.max(1, Math.floor(this.spareBytes / SPARE_BYTES_PER_INTERVAL));
    const intervalMs = Math.min(intervals * POLL_INTERVAL_MS, MAX_POLL_INTERVAL_MS);
    return alignedMs(this.deps.intervalMs ?? intervalMs);
  }

  /** Returns `undefined` if no process is running, or if there is clearly enough memory. */
  private async measure(signal: AbortSignal): Promise<MemoryUse | undefined> {
    const { processId, sql, storage, read = processMemory } = this.deps;
    const pid = processId();
    if (pid === undefined) return undefined;
    const memory = await read(pid);
    const reachable = usableMemory(memory);
    await storage.setMemory(
      reachable,
      anySignal(signal, timeLimit(STATEMENT_TIMEOUT_MS)),
      allocatableMemory(memory),
    );
    // The process holds the whole database in memory, so its own memory is an upper bound of the database's size.
    this.spareBytes = reachable - memory.own * MEMORY_FACTORS.database;
    if (!this.isMemoryLow && this.spareBytes >= 0) return undefined;
    const options = { signal, deadlineMs: STATEMENT_TIMEOUT_MS, priority: true };
    const size = await readDatabaseSize(sql, options);
    const { memory: majority = Infinity } = (await readMemoryUsage(sql, options)) ?? {};
    this.leaderJudges = survivesLimitOf(majority, reachable);
    return { reachable, database: size.total, reusable: size.free };
  }

  private logChange(isMemoryLow: boolean, use: MemoryUse | undefined): void {
    if (isMemoryLow) this.deps.logger.error({ event: 'memory-short', ...use });
    else this.deps.logger.log({ event: 'memory-regained', ...use });
  }
}
