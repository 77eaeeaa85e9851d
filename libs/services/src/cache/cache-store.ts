/** Each member has its own entries. A change on one member removes the entry from the others. */
import { EventEmitter } from 'node:events';
import {
  ClusterBus,
  DoctorCheck,
  OnDatabaseClose,
  OnPreInit,
  OnRestore,
  type CheckFinding,
} from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import type { Keyv, KeyvStoreAdapter, StoredData } from 'keyv';
import { LRUCache } from 'lru-cache';
import type { Counter } from 'prom-client';
import { BusFindings } from '../common/bus-findings.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { ITERABLE_STORE_OPTIONS, provideViews } from './compat/keyv.js';
import { fingerprintOf, fingerprintOfSerialized, type Fingerprint } from './fingerprint.js';

export interface ClusterCacheOptions {
  /** The TTL of an entry that has none, in milliseconds. It bounds how stale an entry can get. Default 60,000. */
  readonly defaultTtlMs?: number;
  /** The size of the cache on each member, in bytes. The least recently used entries are evicted. Default 64 MiB. */
  readonly maxBytes?: number;
}

export const CACHE_SETTINGS = 'the options of ClusterCacheModule';

const TOPIC = 'services.cache-changed';
/** The assumed memory overhead of an entry. */
const BYTES_PER_ENTRY = 200;
const UNSUPPORTED_KEYV: CheckFinding = {
  severity: 'warning',
  problem:
    'With this version of Keyv, cached values lose their types, and clear() affects all namespaces',
  repair: 'Install the latest version of Keyv 5',
  console: null,
};

interface Entry {
  readonly value: unknown;
  readonly digest: string | undefined;
  /** The `scope` of the store that wrote it. */
  readonly namespace: string | undefined;
  /** On the monotonic clock. */
  expiresAt: number;
}

/** Without a key, it clears the namespace, or else the whole cache. Without a digest, it deletes the key. */
interface Change {
  readonly namespace?: string;
  readonly key?: string;
  readonly digest?: string;
  readonly ttlMs?: number;
}

@Injectable()
export class ClusterCacheStore extends EventEmitter implements KeyvStoreAdapter {
  /** Keyv reads these two. */
  readonly opts: {} = { ...ITERABLE_STORE_OPTIONS };
  namespace?: string | undefined;
  /** Set in a view: an object that inherits from the store, and serves only this Keyv. */
  private readonly keyv: Keyv | undefined;
  private readonly hasViews: boolean;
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
    this.entries = new LRUCache({ maxSize: settings.maxBytes });
    // Lift the limit, because every Keyv adds error listeners.
    this.setMaxListeners(0);
    this.hasViews = provideViews(this, (keyv) =>
      Object.create(this, {
        keyv: { value: keyv },
        // A second Keyv that is created on this view assigns its namespace before it gets a view of its own.
        namespace: { get: () => keyv.namespace, set: () => {} },
      }),
    );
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

  /** @throws ServiceError `TOO_LARGE`. The key is then deleted, because its old value is stale. */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const { bytes, digest } = this.fingerprint(value);
    const size = Buffer.byteLength(key) + bytes + BYTES_PER_ENTRY;
    if (size > this.settings.maxBytes) {
      await this.delete(key);
      throw new ServiceError(
        'TOO_LARGE',
        `The entry is larger than the whole cache, which has ${this.settings.maxBytes} bytes`,
      );
    }
    const ttlMs = parseTtl(ttl) ?? this.settings.defaultTtlMs;
    const expiresAt = performance.now() + ttlMs;
    this.announce(digest === undefined ? { key } : { key, digest, ttlMs });
    this.entries.set(key, { value, digest, namespace: this.scope, expiresAt }, { size });
    return true;
  }

  /** @returns whether this member had the entry */
  async delete(key: string): Promise<boolean> {
    this.announce({ key });
    return this.find(key) !== undefined && this.entries.delete(key);
  }

  /** Clears the namespace of the calling Keyv on all members. A direct call clears all namespaces. */
  async clear(): Promise<void> {
    const change = this.scope === undefined ? {} : { namespace: this.scope };
    this.announce(change);
    this.apply(change);
  }

  /** Yields this member's entries, for `Keyv.iterator()`. */
  async *iterator<Value>(
    namespace: string | undefined = this.scope,
  ): AsyncGenerator<(string | Awaited<Value> | undefined)[], void> {
    // Keyv removes everything up to the first colon, even if it has added no prefix.
    const prefix = this.keyv?.useKeyPrefix && !namespace ? ':' : '';
    for (const key of this.keysIn(namespace)) {
      const entry = this.find(key);
      if (entry !== undefined) yield [prefix + key, entry.value as Awaited<Value>];
    }
  }

  /** A restore or a reset replaces the data that the entries came from. Each member clears its own. @internal */
  @OnRestore({ library: true })
  @OnDatabaseClose()
  @OnPreInit()
  clearLocalEntries(): void {
    this.entries.clear();
  }

  /** @internal */
  @DoctorCheck('cache')
  check(): CheckFinding[] {
    const findings = this.findings.describe('cached entries there stay stale until their TTL ends');
    return this.hasViews ? findings : [...findings, UNSUPPORTED_KEYV];
  }

  /** The namespace of a view, which is empty if its Keyv has none. Undefined for the store itself. */
  private get scope(): string | undefined {
    return this.keyv && (this.keyv.namespace ?? '');
  }

  /** Without a serializer, Keyv passes `{ value, expires }`, and `expires` differs between members. */
  private fingerprint(data: unknown): Fingerprint {
    if (typeof data === 'string') return fingerprintOfSerialized(data);
    const isWrapped = this.keyv !== undefined && !this.keyv.serialize;
    return fingerprintOf(isWrapped ? Object(data).value : data, this.settings.maxBytes);
  }

  /** Returns a copy, because reading an entry reorders the cache. */
  private keysIn(namespace: string | undefined): string[] {
    return [...this.entries.rkeys()].filter((key) => {
      const owner = this.entries.peek(key)?.namespace;
      if (owner !== undefined && namespace !== undefined) return owner === namespace;
      return !namespace || key.startsWith(`${namespace}:`);
    });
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
  private apply({ namespace, key, digest, ttlMs = 0 }: Change): void {
    if (key === undefined) {
      for (const cleared of this.keysIn(namespace)) this.entries.delete(cleared);
      return;
    }
    const entry = this.entries.peek(key);
    if (entry?.digest === undefined || entry.digest !== digest) this.entries.delete(key);
    else entry.expiresAt = Math.min(entry.expiresAt, performance.now() + ttlMs);
  }
}

/** Keyv passes on any TTL, such as the text of an environment variable. It treats a negative number as expired. */
function parseTtl(ttl: unknown): number | undefined {
  if (typeof ttl === 'number' && ttl < 0) return 0;
  return Number(ttl) > 0 ? Math.min(Number(ttl), Number.MAX_SAFE_INTEGER) : undefined;
}
