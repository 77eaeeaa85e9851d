/** Mutual exclusion across the cluster. */
import { ClusterEvents } from '@microcluster/nest';
import { addAbortHandler, performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import type { Counter } from 'prom-client';
import type { EntityManager } from 'typeorm';
import { RunningTasks } from '../common/running-tasks.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { forwardAbort, pause } from '../common/signals.js';
import { parse } from '../common/validation.js';
import { LeaseExpiry } from '../leases/lease-expiry.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { LeaseTable } from '../leases/lease-table.js';
import type { Lease } from '../leases/lease.js';
import { Leases } from '../leases/leases.js';
import { KeyedMutex } from './keyed-mutex.js';
import {
  LOCK_PREFIX,
  lockKey,
  lockName,
  lockNameSchema,
  lockOptionsSchema,
  LOCKS_SETTINGS,
  type LockOptions,
  type LocksSettings,
} from './lock-options.js';

/** After a release, each waiter pauses for a random part of this time. Otherwise the nearest member would always win. */
const MAX_JITTER_MS = 10;

/** What the holder of a lock receives. */
export interface HeldLock {
  /** Aborts if the lock is lost, if the caller's signal aborts, or at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
  /** Greater than the token of every earlier holder. Pass it to other systems, so that they can reject a former holder. */
  readonly fencingToken: number;
  /**
   * Call this in a transaction. If it resolves, no other holder can acquire the lock before that transaction ends.
   *
   * @throws ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  assertHeld(manager?: EntityManager): Promise<void>;
}

/** A lock that is held. */
export interface LockInfo {
  readonly name: string;
  readonly member: string;
  readonly fencingToken: number;
  readonly acquiredAt: Date;
  readonly ttlMs: number;
}

/**
 * Runs a function while no other caller in the cluster holds the same lock. Import `ClusterLocksModule` to inject it.
 *
 * @example
 * await locks.withLock('invoices', { waitMs: 5_000 }, (lock) =>
 *   dataSource.transaction(async (manager) => {
 *     await lock.assertHeld(manager);
 *     await manager.save(invoice);
 *   }),
 * );
 */
@Injectable()
export class Locks {
  private readonly tasks = new RunningTasks();
  private readonly turns = new KeyedMutex();
  private readonly outcomes: Counter<'outcome'>;

  /** @internal */
  constructor(
    @Inject(LOCKS_SETTINGS) private readonly settings: LocksSettings,
    private readonly leases: Leases,
    private readonly table: LeaseTable,
    private readonly expiry: LeaseExpiry,
    private readonly notices: LeaseNotices,
    private readonly database: ServiceDatabase,
    private readonly events: ClusterEvents,
    runtime: ServiceRuntime,
    metrics: ServiceMetrics,
  ) {
    runtime.register((session) => this.tasks.drain(session, settings.shutdownGraceMs));
    this.outcomes = metrics.counter({
      name: 'microcluster_locks_total',
      help: 'Locks that this member has acquired, has timed out waiting for, or has lost while holding them.',
      labelNames: ['outcome'],
    });
    metrics.databaseGauge(
      { name: 'microcluster_locks_held', help: 'Locks that are held in the cluster.' },
      async () => [[{}, (await this.list()).length]],
    );
  }

  /**
   * Runs `fn` while holding the lock, and releases the lock afterwards. The lock is not reentrant.
   *
   * @returns the result of `fn`
   * @throws ServiceError `LOCK_TIMEOUT`, `INVALID_ARGUMENT`, or `MISUSE` inside a transaction; the reason of `signal`;
   * the database's error; the error of `fn`
   */
  withLock<T>(name: string, fn: (lock: HeldLock) => T | Promise<T>): Promise<T>;
  withLock<T>(
    name: string,
    options: LockOptions,
    fn: (lock: HeldLock) => T | Promise<T>,
  ): Promise<T>;
  async withLock<T>(
    name: string,
    ...rest:
      | [(lock: HeldLock) => T | Promise<T>]
      | [LockOptions, (lock: HeldLock) => T | Promise<T>]
  ): Promise<T> {
    const [options, fn] = rest.length === 1 ? [{}, rest[0]] : rest;
    const key = lockKey(parse(lockNameSchema, name, 'lock name'));
    const {
      waitMs,
      ttlMs = this.settings.ttlMs,
      signal,
    } = parse(lockOptionsSchema, options, 'options of withLock()');
    if (typeof fn !== 'function') {
      throw new ServiceError(
        'INVALID_ARGUMENT',
        'The last argument of withLock() must be a function',
      );
    }
    if (this.database.isInTransaction()) {
      throw new ServiceError(
        'MISUSE',
        'withLock() cannot run inside a transaction, which would block the current holder or miss its writes. Acquire the lock first, and start the transaction inside it',
      );
    }
    return this.tasks.run([signal, this.database.closed], async (ended) => {
      const lease = await this.acquire(key, waitMs, ttlMs, ended);
      this.outcomes.inc({ outcome: lease === undefined ? 'timeout' : 'acquired' });
      if (lease !== undefined) return this.hold(lease, ended, fn);
      throw new ServiceError(
        'LOCK_TIMEOUT',
        `The lock "${name}" was not released within ${waitMs} ms; try again later`,
      );
    });
  }

  /** The locks that are held, by name. */
  async list(): Promise<LockInfo[]> {
    return (await this.table.all())
      .filter(({ key }) => key.startsWith(LOCK_PREFIX))
      .map(({ key, member, token, acquiredAt, ttlMs }) => ({
        name: lockName(key),
        member,
        fencingToken: token,
        acquiredAt: new Date(acquiredAt),
        ttlMs,
      }));
  }

  /**
   * Takes a lock from its holder. The holder's signal aborts, and its `assertHeld()` fails.
   *
   * @throws ServiceError `NOT_FOUND` if the lock is not held
   */
  async break(name: string): Promise<void> {
    const key = lockKey(name);
    const lock = (await this.list()).find((held) => held.name === name);
    if (lock === undefined) throw new ServiceError('NOT_FOUND', `The lock "${name}" is not held`);
    const { fencingToken: token, member } = lock;
    await this.database.idempotent(() => this.table.remove(token));
    this.notices.announce({ key, token, reason: 'broken' });
    const message = `The lock ${JSON.stringify(name)} was taken from ${member}`;
    this.events.publish({
      feature: 'locks',
      name: 'lock-broken',
      message,
      data: { lock: name, holder: member },
    });
  }

  private async hold<T>(
    lease: Lease,
    ended: AbortSignal,
    fn: (lock: HeldLock) => T | Promise<T>,
  ): Promise<T> {
    const controller = new AbortController();
    const unlink = forwardAbort(controller, lease.signal, ended);
    try {
      controller.signal.throwIfAborted();
      return await fn({
        signal: controller.signal,
        fencingToken: lease.token,
        assertHeld: (manager) => this.leases.assertHeld(lease, manager),
      });
    } finally {
      unlink();
      if (!lease.isHeld) this.outcomes.inc({ outcome: 'lost' });
      await this.leases.release(lease);
    }
  }

  /** Only one caller per process competes in the database. It keeps that turn until its lease ends. */
  private async acquire(
    key: string,
    waitMs: number,
    ttlMs: number,
    signal: AbortSignal,
  ): Promise<Lease | undefined> {
    const deadline = performance.now() + waitMs;
    const hasWaited = this.turns.isTaken(key);
    if (!(await this.turns.acquire(key, waitMs, signal))) {
      signal.throwIfAborted();
      return undefined;
    }
    let lease: Lease | undefined;
    try {
      if (hasWaited) await pause(Math.random() * MAX_JITTER_MS, signal);
      lease = await this.compete(key, deadline, ttlMs, signal);
      return lease;
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      // Release the key here if the lease has already ended, as after a blocked event loop. It would call no listener.
      if (lease === undefined || lease.signal.aborted) this.turns.release(key);
      else addAbortHandler(lease.signal, () => this.turns.release(key));
    }
  }

  private async compete(
    key: string,
    deadline: number,
    ttlMs: number,
    signal: AbortSignal,
  ): Promise<Lease | undefined> {
    const hasPriority = this.leases.priorityKeys.has(key);
    const run = <T>(work: () => Promise<T>): Promise<T> =>
      hasPriority ? this.database.withPriority(work) : work();
    let released = new AbortController();
    const unsubscribe = this.notices.onEnded((notice) => {
      if ((notice.key ?? key) === key) released.abort(null);
    });
    try {
      for (;;) {
        signal.throwIfAborted();
        released = new AbortController();
        const lease = await run(() => this.leases.tryAcquire(key, ttlMs, signal));
        if (lease !== undefined || performance.now() >= deadline) return lease;
        const nextCheckMs = await run(() =>
          this.database.idempotent(() => this.expiry.check(), { signal }),
        );
        await pause(Math.min(nextCheckMs, deadline - performance.now()), released.signal, signal);
        await pause(Math.random() * MAX_JITTER_MS, signal);
      }
    } finally {
      unsubscribe();
    }
  }
}
