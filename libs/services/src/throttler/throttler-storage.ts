/** Counts requests in memory, and sends each member's hits to the others. */
import { createHash } from 'node:crypto';
import { ClusterBus, DoctorCheck, type CheckFinding } from '@microcluster/nest';
import { inRootContext, nextTurn, performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import type { ThrottlerStorage } from '@nestjs/throttler';
import { LRUCache } from 'lru-cache';
import type { Counter } from 'prom-client';
import { BusFindings } from '../common/bus-findings.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { HitWindow, type HitRecord } from './hit-window.js';

export interface ClusterThrottlerOptions {
  /** How many pairs of a client and a route are tracked. The least recently used one is forgotten. Default 100,000. */
  readonly maxKeys?: number;
}

export const THROTTLER_SETTINGS = Symbol('throttler settings');

const TOPIC = 'services.throttler-hits';
/** Keeps a message well below the size limit of the bus. */
const MAX_BATCH = 1_000;
/** Longer keys are hashed, because a custom `generateKey` may include text from the client. */
const MAX_KEY_LENGTH = 200;

/** The key, the TTL, and the duration of the block that the hit has started, or 0. */
type Hit = readonly [string, number, number];

@Injectable()
export class ClusterThrottlerStorage implements ThrottlerStorage {
  private readonly windows: LRUCache<string, HitWindow>;
  private readonly requests: Counter<'outcome'>;
  private unsent: Hit[] = [];

  /** @internal */
  constructor(
    @Inject(THROTTLER_SETTINGS) { maxKeys }: Required<ClusterThrottlerOptions>,
    private readonly bus: ClusterBus,
    private readonly findings: BusFindings,
    metrics: ServiceMetrics,
  ) {
    this.windows = new LRUCache({ maxSize: maxKeys, sizeCalculation: () => 1 });
    bus.on<Hit[]>(TOPIC, (hits) => {
      const now = performance.now();
      for (const [key, ttlMs, blockMs] of hits) this.windowOf(key).addRemote(ttlMs, blockMs, now);
    });
    this.requests = metrics.counter({
      name: 'microcluster_throttler_requests_total',
      help: 'Requests that the rate limit has allowed or blocked on this member.',
      labelNames: ['outcome'],
    });
    metrics.gauge(
      {
        name: 'microcluster_throttler_keys',
        help: 'Pairs of a client and a route that are tracked.',
      },
      () => [[{}, this.windows.size]],
    );
  }

  /** Takes milliseconds and returns seconds, as `ThrottlerGuard` expects. */
  async increment(
    key: string,
    ttl: number,
    limit: number,
    blockDuration: number,
    throttlerName: string,
  ): Promise<HitRecord> {
    const full = `${throttlerName}\n${key}`;
    const id =
      full.length > MAX_KEY_LENGTH ? createHash('sha256').update(full).digest('base64') : full;
    const { record, change } = this.windowOf(id).hit(
      { ttlMs: ttl, limit, blockMs: blockDuration },
      performance.now(),
    );
    this.requests.inc({ outcome: record.isBlocked ? 'blocked' : 'allowed' });
    // Rejected requests are not sent, so a flood causes no traffic between the members.
    if (change.isCounted) this.send([id, ttl, change.startsBlock ? blockDuration : 0]);
    return record;
  }

  /** @internal */
  @DoctorCheck('throttler')
  check(): CheckFinding[] {
    return this.findings.describe('rate limits are counted separately there');
  }

  private windowOf(key: string): HitWindow {
    let window = this.windows.get(key);
    if (window === undefined) this.windows.set(key, (window = new HitWindow()));
    return window;
  }

  /** The hits of one turn of the event loop share a message. */
  private send(hit: Hit): void {
    const count = this.unsent.push(hit);
    if (count >= MAX_BATCH) this.flush();
    else if (count === 1) void inRootContext(() => nextTurn().then(() => this.flush()));
  }

  private flush(): void {
    if (this.unsent.length > 0) this.bus.emit(TOPIC, this.unsent, { to: 'others' });
    this.unsent = [];
  }
}
