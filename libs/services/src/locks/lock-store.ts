/** The locks in the shape of Nest's `LockStore`, for code that renews and releases a lock itself. */
import { ClusterState } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { ServiceDatabase } from '../common/service-database.js';
import { integer, parse } from '../common/validation.js';
import { LeaseExpiry } from '../leases/lease-expiry.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { LeaseTable } from '../leases/lease-table.js';
import { lockKey, storedText } from './lock-options.js';

export type LockAcquisition =
  | { readonly acquired: true; readonly fencingToken: number }
  | { readonly acquired: false };

/** No timer waits for a whole TTL, so it can exceed a timer's limit. */
const ttlSchema = integer(1, Number.MAX_SAFE_INTEGER);

/** It shares its names with `Locks`. All TTLs are in milliseconds. */
@Injectable()
export class ClusterLockStore {
  /** @internal */
  constructor(
    private readonly table: LeaseTable,
    private readonly expiry: LeaseExpiry,
    private readonly notices: LeaseNotices,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
  ) {}

  /** Acquires the lock unless it is held, even by the same owner. Use a random owner for each acquisition. */
  async acquire(key: string, owner: string, ttl: number): Promise<LockAcquisition> {
    const request = {
      ...parseLock(key, owner),
      ttlMs: parse(ttlSchema, ttl, 'TTL'),
      process: null,
    };
    const insert = () => this.table.insert({ ...request, member: this.cluster.name });
    let fencingToken = await insert();
    if (fencingToken === undefined) {
      await this.expiry.check();
      fencingToken = await insert();
    }
    if (fencingToken === undefined) return { acquired: false };
    this.expiry.observeEverywhere();
    return { acquired: true, fencingToken };
  }

  /** @returns false if `owner` no longer holds the lock */
  async renew(key: string, owner: string, ttl: number): Promise<boolean> {
    const request = { ...parseLock(key, owner), ttlMs: parse(ttlSchema, ttl, 'TTL') };
    const isRenewed = await this.database.idempotent(() => this.table.renewOwned(request));
    if (isRenewed) this.expiry.observeEverywhere();
    return isRenewed;
  }

  /** @returns false if `owner` no longer holds the lock. Another holder's lock is never released. */
  async release(key: string, owner: string): Promise<boolean> {
    const lock = parseLock(key, owner);
    const isReleased = await this.table.removeOwned(lock);
    if (isReleased) this.notices.announce({ key: lock.key, reason: 'released' });
    return isReleased;
  }
}

function parseLock(key: string, owner: string): { readonly key: string; readonly owner: string } {
  return { key: lockKey(key), owner: storedText(owner, 'lock owner') };
}
