/** Applies `maxWriteWaitMs` to the requests of this member's public servers. */
import type { ServerResponse } from 'node:http';
import { performance } from '@microcluster/dqlite/internal/timers';
import type { OnApplicationShutdown } from '@nestjs/common';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { EventLogger } from '../../errors/log-events.js';
import { LogSummaries } from '../../logging/log-summaries.js';
import { WriteAdmission } from './write-admission.js';

const LOG_INTERVAL_MS = 10_000;

export interface LoadShedderDeps {
  readonly runtime: Pick<MemberRuntime, 'isOpen' | 'opened'>;
  readonly logger: EventLogger;
}

export class LoadShedder implements OnApplicationShutdown {
  /** The number of requests that this member has rejected. */
  rejected = 0;
  /** By the limit, in milliseconds. */
  private readonly admissions = new Map<number, WriteAdmission>();
  private readonly log = new LogSummaries(LOG_INTERVAL_MS);
  /** The requests that were accepted while writers were waiting, oldest first, and when that was. */
  private readonly running = new Map<ServerResponse, number>();

  constructor(private readonly deps: LoadShedderDeps) {}

  /** @returns how many milliseconds a new writer would wait, if the request must be rejected */
  check(server: string, limitMs: number, response: ServerResponse): number | undefined {
    const { runtime, logger } = this.deps;
    if (!runtime.isOpen) return undefined;
    const load = runtime.opened.writeLoad();
    if (load.backlog.waiting === 0) return undefined;
    const now = performance.now();
    const admission = this.admissions.get(limitMs) ?? new WriteAdmission(limitMs);
    this.admissions.set(limitMs, admission);
    const waitMs = admission.excessWaitMs(load, this.countRunningSince(now - 2 * limitMs), now);
    if (waitMs === undefined) {
      this.running.set(response, now);
      response.on('close', () => this.running.delete(response));
    } else {
      this.rejected += 1;
      this.log.add(server, (count) => logger.warn({ event: 'requests-rejected', server, count }));
    }
    return waitMs;
  }

  onApplicationShutdown(): void {
    this.log.flush();
  }

  /** Forgets the older requests. They wait for something else, such as an upload. */
  private countRunningSince(since: number): number {
    for (const [response, acceptedAt] of this.running) {
      if (acceptedAt >= since) break;
      this.running.delete(response);
    }
    return this.running.size;
  }
}
