/** Each member has its own entries. A change on one member removes the entry from the others. */
import { createHash } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { ClusterBus, DoctorCheck, type CheckFinding } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import type { KeyvStoreAdapter, StoredData } from 'keyv';
import { LRUCache } from 'lru-cache';
import type { Counter } from 'prom-client';
import { BusFindings } from '../common/bus-findings.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';

export interface ClusterCacheOptions {
  /** The TTL of an entry that has none, in milliseconds. It bounds how stale an entry can get. Default 60,000. */
  readonly defaultTtlMs?: number;
  /** The size of the cache on each member, in bytes. The least recently used entries are evicted. Default 64 MiB. */
  readonly maxBytes?: number;
}

export const CACHE_SETTINGS = Symbol('cache settings');

const TOPIC = 'services.cache-changed';
/** The assumed memory overhead of an entry. */
const BYTES_PER_ENTRY = 200;

interface Entry {
  readonly value: string;
  readonly digest: string;
  /** On the monotonic clock. */
  expiresAt: number;
}

/** Without a key, it clears the cache. Without a digest, it deletes the key. */
interface Change {
  readonly key?: string;
  readonly digest?: string;
  readonly ttlMs?: number;
}

@Injectable()
export class ClusterCacheStore extends EventEmitter implements KeyvStoreAdapter {
  /** Keyv reads these two. */
  readonly opts = {};
  namespace?: string | undefined;
  private readonly entries: LRUCache<string, Entry>;
  private readonly reads: Counter<'result'>;

  /** @internal */
  constructor(
    @Inject(CACHE_SETTINGS) private readonly settings: Required<ClusterCacheOptions>,
    private readonly bus: ClusterBus,
    private readonly findings: BusFindings,
    metrics: ServiceMetrics,
  ) {
    super();
    this.entries = new LRUCache({
      maxSize: settings.maxBytes,
      sizeCalculation: ({ value }, key) => sizeOf(key, value),
    });
    bus.on<Change>(TOPIC, (change) => this.apply(change));
    bus.on('gap', () => this.entries.clear());
    this.reads = metrics.counter({
      name: 'microcluster_cache_reads_total',
      help: "Reads of this member's cache, by result: hit or miss.",
      labelNames: ['result'],
    });
    metrics.gauge(
      { name: 'microcluster_cache_bytes', help: "The size of this member's cache." },
      () => [[{}, this.entries.calculatedSize]],
    );
  }

  async get<Value>(key: string): Promise<StoredData<Value> | undefined> {
    const entry = this.find(key);
    this.reads.inc({ result: entry === undefined ? 'miss' : 'hit' });
    return entry?.value as StoredData<Value> | undefined;
  }

  /** @throws ServiceError `TOO_LARGE` or `INVALID_ARGUMENT`. The key is then deleted, because its old value is stale. */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    if (typeof value !== 'string') {
      await this.delete(key);
      throw new ServiceError(
        'INVALID_ARGUMENT',
        "The cache stores only text. Use it through Keyv, and keep Keyv's serializer",
      );
    }
    if (sizeOf(key, value) > this.settings.maxBytes) {
      await this.delete(key);
      throw new ServiceError(
        'TOO_LARGE',
        `The entry is larger than the whole cache, which has ${this.settings.maxBytes} bytes`,
      );
    }
    const ttlMs = ttl !== undefined && ttl > 0 ? ttl : this.settings.defaultTtlMs;
    const digest = digestOf(value);
    this.announce({ key, digest, ttlMs });
    this.entries.set(key, { value, digest, expiresAt: performance.now() + ttlMs });
    return true;
  }

  /** @returns whether this member had the entry */
  async delete(key: string): Promise<boolean> {
    this.announce({ key });
    return this.find(key) !== undefined && this.entries.delete(key);
  }

  /** Clears all entries on all members, including those of other Keyv namespaces. */
  async clear(): Promise<void> {
    this.announce({});
    this.entries.clear();
  }

  /** @internal */
  @DoctorCheck('cache')
  check(): CheckFinding[] {
    return this.findings.describe('cached entries there stay stale until their TTL ends');
  }

  private find(key: string): Entry | undefined {
    const entry = this.entries.get(key);
    if (entry === undefined || entry.expiresAt > performance.now()) return entry;
    this.entries.delete(key);
    return undefined;
  }

  private announce(change: Change): void {
    this.bus.emit(TOPIC, change, { to: 'others' });
  }

  /** An equal value stays. Otherwise members that fill the same key after a miss would keep evicting each other's copy. */
  private apply({ key, digest, ttlMs = 0 }: Change): void {
    if (key === undefined) return this.entries.clear();
    const entry = this.entries.peek(key);
    if (entry === undefined || entry.digest !== digest) this.entries.delete(key);
    else entry.expiresAt = Math.min(entry.expiresAt, performance.now() + ttlMs);
  }
}

function sizeOf(key: string, value: string): number {
  return Buffer.byteLength(key) + Buffer.byteLength(value) + BYTES_PER_ENTRY;
}

/** Leaves out the expiry time that Keyv appends. If Keyv's format changes, equal values only evict each other again. */
function digestOf(serialized: string): string {
  return createHash('sha256')
    .update(serialized.replace(/,"expires":[\d.]+\}$/, ''))
    .digest('base64');
}
