/** Samples how long this member's writers wait, and which of them holds the write lock. A write costs it nothing. */
import type { Writer } from '@microcluster/dqlite/internal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { performance } from '@microcluster/dqlite/internal/timers';
import type { OnApplicationShutdown, OnModuleInit } from '@nestjs/common';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { WriteLabels } from '../../database/application/write-labels.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import { isSafeMethod, routeLabel } from '../../http/listeners/request-observer.js';
import type { WriteLoadReport } from '../../protocol/write-load.js';
import type { LoadShedder } from './load-shedder.js';
import { summarizeSamples, WINDOW_MS, type Sample } from './summarize-samples.js';

const SAMPLE_INTERVAL_MS = 250;
/** A sample stands for at most this long, so that a process that was paused does not report an overload. */
const MAX_SAMPLE_MS = 2_000;
/** Labels are tracked once a writer has waited or run this long, and for a while after the last one. */
const SLOW_WRITER_MS = 500;
const TRACKING_MS = 60_000;
/** The search for the origin of a writer without a label visits every connection, so it is left out for a short one. */
const MIN_SEARCHED_MS = 50;
const MAX_CANDIDATES = 3;

const FRAMEWORK = "the framework and operators' commands";
const UNKNOWN = 'other code of the application';

export interface WriteMonitorDeps {
  readonly runtime: Pick<MemberRuntime, 'isOpen' | 'opened'>;
  readonly labels: WriteLabels;
  readonly listeners: Pick<ListenerSet, 'requests'>;
  readonly shedder: Pick<LoadShedder, 'rejected'>;
}

export class WriteMonitor implements OnModuleInit, OnApplicationShutdown {
  private readonly loop = new BackgroundLoop({ round: () => this.sample() });
  private samples: Sample[] = [];
  private previous = { at: performance.now(), rejected: 0 };
  private slowAt = -Infinity;

  constructor(private readonly deps: WriteMonitorDeps) {}

  get report(): WriteLoadReport | undefined {
    return summarizeSamples(this.samples);
  }

  onModuleInit(): void {
    this.loop.schedule({ intervalMs: SAMPLE_INTERVAL_MS });
  }

  async onApplicationShutdown(): Promise<void> {
    await this.loop.stop();
    this.deps.labels.stopTracking();
  }

  private sample(): void {
    const { runtime, labels, shedder } = this.deps;
    const { previous } = this;
    const at = performance.now();
    this.previous = { at, rejected: shedder.rejected };
    this.samples = this.samples.filter((sample) => at - sample.at < WINDOW_MS);
    if (labels.isTracking && at - this.slowAt > TRACKING_MS) labels.stopTracking();

    const load = runtime.isOpen ? runtime.opened.writeLoad() : undefined;
    // Writers wait without a leader too, but the doctor reports that as the cause.
    if (load === undefined || load.leaderConfirmedAt === -Infinity) return;
    const { waiting, oldestWaitMs } = load.backlog;
    const writers = load.writers();
    const rejected = shedder.rejected - previous.rejected;
    if (writers.length + waiting + rejected === 0) return;
    const longestMs = (some: readonly Writer[]): number =>
      Math.max(oldestWaitMs, ...some.map(({ calledAt }) => at - calledAt));
    this.samples.push({
      at,
      ms: Math.min(at - previous.at, MAX_SAMPLE_MS),
      waitMs: longestMs(writers.filter(({ isWaiting }) => isWaiting)),
      rejected,
      holders: writers.filter(({ isWaiting }) => !isWaiting).map((it) => this.nameOf(it, at)),
    });
    if (rejected === 0 && longestMs(writers) < SLOW_WRITER_MS) return;
    this.slowAt = at;
    labels.startTracking();
  }

  private nameOf({ label, hasPriority, calledAt }: Writer, now: number): string {
    if (label !== undefined) return label;
    if (hasPriority) return FRAMEWORK;
    return now - calledAt < MIN_SEARCHED_MS ? UNKNOWN : this.originOfCallAt(calledAt);
  }

  /** Such a call comes from a request or a task that has been running since then, and whose statements have no label. */
  private originOfCallAt(time: number): string {
    const { labels, listeners } = this.deps;
    const latest = Math.min(time, labels.trackedSince);
    const routes = listeners
      .requests()
      .filter(({ method, startedAt }) => startedAt <= latest && !isSafeMethod(method))
      .map(routeLabel);
    const tasks = [...labels.tasks].filter(({ startedAt }) => startedAt <= latest);
    const candidates = [...new Set([...routes, ...tasks.map(({ label }) => label)])].toSorted();
    const [first] = candidates;
    if (first === undefined || candidates.length > MAX_CANDIDATES) return UNKNOWN;
    // A task may be running all the time, and the call may come from a timer of the application.
    return candidates.length === 1 && tasks.length === 0
      ? first
      : `probably ${candidates.join(' or ')}`;
  }
}
