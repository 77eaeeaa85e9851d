/** Acquires, renews and releases the leases of this process. */
import { randomUUID } from 'node:crypto';
import { ClusterState } from '@microcluster/nest';
import {
  addAbortHandler,
  excessContenders,
  inRootContext,
  performance,
} from '@microcluster/nest/timers';
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { BackgroundLoops, type ServiceLoop } from '../common/background-loops.js';
import { CLEANUP_TIMEOUT_MS } from '../common/running-tasks.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { pause, waitAtMost } from '../common/signals.js';
import { LeaseNotices } from './lease-notices.js';
import { LeaseTable, type LeaseRequest } from './lease-table.js';
import { Lease } from './lease.js';

/** @returns the token, or `undefined` if the key is taken */
type Insert = (request: LeaseRequest, isRetry: boolean) => Promise<number | undefined>;

const TAKEN = 'has expired or was broken, so another member may have taken over';

@Injectable()
export class Leases implements OnApplicationShutdown {
  /** The keys of singletons. The members compete for them with priority, so that an overload does not delay a takeover. */
  readonly priorityKeys = new Set<string>();
  /** Random, because names and process ids are reused. */
  private readonly process = randomUUID();
  private readonly held = new Set<Lease>();
  private readonly anonymous = new WeakSet<Lease>();
  private readonly releases = new Set<Promise<void>>();
  private readonly renewals: ServiceLoop;
  private hasRemovedEarlier = false;

  constructor(
    private readonly table: LeaseTable,
    private readonly database: ServiceDatabase,
    private readonly notices: LeaseNotices,
    private readonly cluster: ClusterState,
    loops: BackgroundLoops,
    private readonly runtime: ServiceRuntime,
  ) {
    this.renewals = loops.create(() => this.renew());
    runtime.register(async ({ closed }) => void this.renewals.run(closed));
    runtime.register(({ stopping }) => loops.untilDone(() => this.removeEarlierLeases(), stopping));
    runtime.afterWorkers(() => this.releaseAll());
    notices.onEnded(({ token }) => {
      for (const lease of this.held) if (lease.token === token) lease.end(TAKEN);
    });
  }

  /** @returns `undefined` if the key is taken */
  tryAcquire(key: string, ttlMs: number, signal?: AbortSignal): Promise<Lease | undefined> {
    return this.acquire(key, ttlMs, signal, (request) => this.table.insert(request));
  }

  /** Acquires a lease that excludes nothing, and only shows that this process is alive. */
  acquireAnonymous(purpose: string, ttlMs: number): Promise<Lease | undefined> {
    return this.acquireWithRandomKey(purpose, ttlMs, (request) => this.table.insert(request));
  }

  /**
   * Acquires an anonymous lease together with other writes, in one transaction.
   *
   * @param claim calls `insert` if it wants the lease, and gets its token. It may be called again after a failover.
   */
  acquireInTransaction(
    purpose: string,
    ttlMs: number,
    claim: (insert: () => Promise<number>) => Promise<void>,
  ): Promise<Lease | undefined> {
    return this.acquireWithRandomKey(purpose, ttlMs, (request, isRetry) =>
      this.database.transaction(async () => {
        // Look for the token first, because an earlier attempt with an unknown outcome may have committed.
        let token = isRetry ? await this.table.tokenOf(request) : undefined;
        if (token !== undefined) return token;
        await claim(async () => {
          token = await this.table.insert(request);
          if (token === undefined) throw new Error(`The random key ${request.key} is taken`);
          return token;
        });
        return token;
      }),
    );
  }

  /** Ends the lease. Never rejects, and waits only briefly: a lease that cannot be released expires. */
  release(lease: Lease): Promise<void> {
    lease.end('was released');
    // No member waits for an anonymous lease. With few members the notice is cheap, and it connects the bus, whose
    // `gap` then reveals a crash of this member before the next poll.
    const isSilent =
      this.anonymous.has(lease) && excessContenders(this.cluster.trustedMembers.length) > 0;
    return this.removeInBackground(lease.key, async () => {
      await this.table.remove(lease.token);
      return !isSilent;
    });
  }

  /**
   * Makes the caller's transaction depend on the lease. The check is a write, so it holds the write lock until the
   * commit, and a stale leader cannot commit it.
   *
   * @throws ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  async assertHeld(lease: Lease, manager?: EntityManager): Promise<void> {
    if (!this.database.isInTransaction(manager)) {
      throw new ServiceError(
        'MISUSE',
        'assertHeld() protects only the transaction that it runs in. Call it inside dataSource.transaction()',
      );
    }
    if (lease.isHeld && (await this.table.renew([lease.token], manager)) === 0) lease.end(TAKEN);
    lease.signal.throwIfAborted();
  }

  onApplicationShutdown(): void {
    for (const lease of this.held) lease.end('has ended, because this member has shut down');
  }

  private async acquireWithRandomKey(
    purpose: string,
    ttlMs: number,
    insert: Insert,
  ): Promise<Lease | undefined> {
    const lease = await this.acquire(`${purpose}:${randomUUID()}`, ttlMs, undefined, insert);
    if (lease !== undefined) this.anonymous.add(lease);
    return lease;
  }

  private async acquire(
    key: string,
    ttlMs: number,
    signal: AbortSignal | undefined,
    insert: Insert,
  ): Promise<Lease | undefined> {
    const owner = randomUUID();
    let sentAt: number | undefined;
    const attempt = async (): Promise<Lease | undefined> => {
      await this.removeEarlierLeases();
      const isRetry = sentAt !== undefined;
      sentAt ??= performance.now();
      // Read the name now, because the member does not have it before the bootstrap.
      const request = { key, ttlMs, owner, member: this.cluster.name, process: this.process };
      const token =
        (await insert(request, isRetry)) ??
        (isRetry ? await this.table.tokenOf(request) : undefined);
      if (token === undefined) return undefined;
      // Renew after a slow response, because the lease may be about to expire, or gone already.
      while (performance.now() - sentAt > ttlMs / 2) {
        const renewedAt = performance.now();
        if ((await this.table.renew([token])) === 0) return undefined;
        sentAt = renewedAt;
      }
      return new Lease(key, token, ttlMs, sentAt);
    };
    try {
      const lease = await this.database.idempotent(attempt, { signal });
      if (lease !== undefined) this.keep(lease);
      return lease;
    } catch (error) {
      if (sentAt !== undefined)
        void this.removeInBackground(key, () => this.table.removeOwned({ key, owner }));
      throw error;
    }
  }

  private keep(lease: Lease): void {
    this.held.add(lease);
    addAbortHandler(lease.signal, () => this.held.delete(lease));
    this.renewals.wake();
    void this.renewDuringStartup(lease);
  }

  /**
   * A Nest lifecycle hook can hold a lock before the session starts. Only queries in the hook's asynchronous context
   * reach the database at that time, so the renewals have to run in it.
   */
  private async renewDuringStartup(lease: Lease): Promise<void> {
    while (lease.isHeld && !this.runtime.isOpen) {
      const delayMs = await this.database.bounded(() => this.renew()).catch(() => lease.ttlMs / 10);
      await pause(delayMs, lease.signal);
    }
  }

  /** Renews all leases with one statement, as soon as one is due. */
  private async renew(): Promise<number> {
    const leases = [...this.held];
    const sentAt = performance.now();
    const dueAt = leases.reduce((first, { renewAt }) => Math.min(first, renewAt), Infinity);
    if (dueAt > sentAt) return dueAt - sentAt;
    if ((await this.table.renew(leases.map(({ token }) => token))) === leases.length) {
      for (const lease of leases) lease.confirm(sentAt);
    } else {
      // The count does not say which ones were renewed, so the next step renews the remaining ones again.
      const existing = new Set((await this.table.all()).map(({ token }) => token));
      for (const lease of leases) if (!existing.has(lease.token)) lease.end(TAKEN);
    }
    return 0;
  }

  /** @param remove returns whether to tell the other members */
  private removeInBackground(key: string, remove: () => Promise<boolean>): Promise<void> {
    const { database } = this;
    const attempt = () => database.bounded(() => database.idempotent(remove));
    // Retry in the root context. The caller's is needed during startup, but may have an expired deadline or an aborted
    // signal.
    const removal: Promise<void> = attempt()
      .catch(() => inRootContext(attempt))
      .then((isNews) => (isNews ? this.notices.announce({ key, reason: 'released' }) : undefined))
      .catch(() => undefined)
      .finally(() => this.releases.delete(removal));
    this.releases.add(removal);
    return waitAtMost(CLEANUP_TIMEOUT_MS, removal);
  }

  private async releaseAll(): Promise<void> {
    for (const lease of this.held) void this.release(lease);
    await waitAtMost(CLEANUP_TIMEOUT_MS, Promise.all(this.releases));
  }

  /**
   * After a crash and a restart, the member's work resumes without waiting for the TTL. A startup hook that times out
   * waiting for its own earlier lock would otherwise fail at every start.
   */
  private async removeEarlierLeases(): Promise<void> {
    if (this.hasRemovedEarlier) return;
    if (await this.table.removeEarlier(this.cluster.name, this.process))
      this.notices.announce({ reason: 'expired' });
    this.hasRemovedEarlier = true;
  }
}
