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
import { HitWindow, type HitRecord, type KeyState } from './hit-window.js';

export interface ClusterThrottlerOptions {
  /** How many pairs of a client and a route are tracked. The least recently used one is forgotten. Default 100,000. */
  readonly maxKeys?: number;
}

export const THROTTLER_SETTINGS = 'the options of ClusterThrottlerModule';

const HITS = 'services.throttler-hits';
/** Rejected requests that have started a period. They do not count as hits. */
const PERIODS = 'services.throttler-periods';
/** Keeps a message well below the size limit of the bus. */
const MAX_BATCH = 1_000;
/** Longer keys are hashed, because a custom `generateKey` may include text from the client. */
const MAX_KEY_LENGTH = 200;

/** `id` identifies the throttler and the key. */
type Hit = readonly [id: string, ttlMs: number, blockMs: number, key: string];

@Injectable()
export class ClusterThrottlerStorage implements ThrottlerStorage {
  private readonly windows: LRUCache<string, HitWindow>;
  private readonly states: LRUCache<string, KeyState>;
  private readonly requests: Counter<'outcome'>;
  private readonly unsent = { [HITS]: [] as Hit[], [PERIODS]: [] as Hit[] };

  /** @internal */
  constructor(
    @Inject(THROTTLER_SETTINGS) { maxKeys }: Required<ClusterThrottlerOptions>,
    private readonly bus: ClusterBus,
    private readonly findings: BusFindings,
    metrics: ServiceMetrics,
  ) {
    this.windows = new LRUCache({ maxSize: maxKeys, sizeCalculation: () => 1 });
    this.states = new LRUCache({ maxSize: maxKeys, sizeCalculation: () => 1 });
    bus.on<Hit[]>(HITS, (hits) => {
      for (const [id, ttlMs, blockMs, key] of hits)
        this.windowOf(id, key).addRemote(ttlMs, blockMs, now());
    });
    bus.on<Hit[]>(PERIODS, (hits) => {
      for (const [id, ttlMs, , key] of hits) this.windowOf(id, key).state.startPeriod(ttlMs, now());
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
    const [id, shortKey] = [shorten(`${throttlerName}\n${key}`), shorten(String(key))];
    const ttlMs = duration(ttl);
    const { record, change } = this.windowOf(id, shortKey).hit(
      { ttlMs, limit: Number(limit), blockMs: duration(blockDuration) },
      now(),
    );
    this.requests.inc({ outcome: record.isBlocked ? 'blocked' : 'allowed' });
    const hit: Hit = [id, ttlMs, change.blockMs, shortKey];
    if (change.isCounted) this.send(HITS, hit);
    // A flood of rejected requests causes only one message per TTL.
    else if (change.startsPeriod && ttlMs > 0) this.send(PERIODS, hit);
    return record;
  }

  /** @internal */
  @DoctorCheck('throttler')
  check(): CheckFinding[] {
    return this.findings.describe('rate limits are counted separately there');
  }

  private windowOf(id: string, key: string): HitWindow {
    let window = this.windows.get(id);
    if (window === undefined) this.windows.set(id, (window = new HitWindow()));
    const shared = this.states.get(key);
    if (shared === undefined) this.states.set(key, window.state);
    else window.state = shared;
    return window;
  }

  /** The hits of one turn of the event loop share a message. */
  private send(topic: typeof HITS | typeof PERIODS, hit: Hit): void {
    const batch = this.unsent[topic];
    const flush = (): void => {
      if (batch.length > 0) this.bus.emit(topic, batch.splice(0), { to: 'others' });
    };
    const count = batch.push(hit);
    if (count >= MAX_BATCH) flush();
    else if (count === 1) void inRootContext(() => nextTurn().then(flush));
  }
}

function shorten(key: string): string {
  return key.length > MAX_KEY_LENGTH ? createHash('sha256').update(key).digest('base64') : key;
}

/** Older guards and custom guards pass on text from an environment variable. `NaN` would never expire. */
function duration(ms: number | string): number {
  return Number(ms) || 0;
}

/** In whole milliseconds, because a rounding error in `now + ttl - now` would add a second to a header. */
function now(): number {
  return Math.floor(performance.now());
}
