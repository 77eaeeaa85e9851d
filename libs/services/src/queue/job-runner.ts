/** Calls the handler for one attempt, and reports how the attempt ended. */
import { ClusterEvents } from '@microcluster/nest';
import { clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { Counter } from 'prom-client';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import { describeFailure, isServiceError, ServiceError, stackOf } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { forwardAbort } from '../common/signals.js';
import type { Lease } from '../leases/lease.js';
import { Leases } from '../leases/leases.js';
import type { ClaimedJob, FailedAttempt } from './job-claims.js';
import { parseData } from './job-data.js';
import { JOB_HANDLERS, retryDelayMs, UnrecoverableError, type Job } from './job-handler.js';
import type { HandlerSettings } from './queue-options.js';

export type Handler = DecoratedMethod<HandlerSettings, Job>;

/** `interrupted` means that the shutdown has aborted the attempt, which does not count against the job. */
export type AttemptResult = 'completed' | 'interrupted' | FailedAttempt;

@Injectable()
export class JobRunner implements OnModuleInit {
  handlers: ReadonlyMap<string, Handler> = new Map();
  private readonly logger = new Logger('ClusterQueue');
  private readonly attempts: Counter<'name' | 'outcome'>;

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly leases: Leases,
    private readonly events: ClusterEvents,
    metrics: ServiceMetrics,
  ) {
    this.attempts = metrics.counter({
      name: 'microcluster_queue_attempts_total',
      help: 'Attempts at jobs on this member, by outcome: completed, retried, failed or interrupted.',
      labelNames: ['name', 'outcome'],
    });
  }

  get names(): string[] {
    return [...this.handlers.keys()];
  }

  onModuleInit(): void {
    this.handlers = JOB_HANDLERS.find(this.discovery, ({ options }) => options.name);
  }

  /** Never rejects. */
  async run(
    handler: Handler,
    job: ClaimedJob,
    lease: Lease,
    signal: AbortSignal,
  ): Promise<AttemptResult> {
    const { id, name, attempt, maxAttempts } = job;
    try {
      await this.call(handler, job, lease, signal);
      this.attempts.inc({ name, outcome: 'completed' });
      return 'completed';
    } catch (thrown) {
      if (isServiceError(signal.reason, 'SHUTTING_DOWN')) {
        this.attempts.inc({ name, outcome: 'interrupted' });
        return 'interrupted';
      }
      const error = describeFailure(thrown);
      if (attempt < maxAttempts && !(thrown instanceof UnrecoverableError)) {
        const retryInMs = retryDelayMs(handler.options, attempt, Math.random());
        this.attempts.inc({ name, outcome: 'retried' });
        this.logger.warn(
          `Attempt ${attempt} of ${maxAttempts} at the job "${name}" (${id}) failed: ${error}`,
        );
        return { error, retryInMs };
      }
      const message = `The job "${name}" (${id}) has failed in attempt ${attempt}, and is not retried: ${error}`;
      this.attempts.inc({ name, outcome: 'failed' });
      this.logger.error(message, stackOf(thrown));
      this.events.publish({
        feature: 'queue',
        name: 'job-failed',
        message,
        data: { queue: name, id },
      });
      return { error, retryInMs: undefined };
    }
  }

  /** Rejects at the timeout even if the handler ignores its signal, so that a hanging job frees its slot. */
  private async call(
    { call, options }: Handler,
    job: ClaimedJob,
    lease: Lease,
    outer: AbortSignal,
  ): Promise<void> {
    const { id, name, attempt } = job;
    const controller = new AbortController();
    const { signal } = controller;
    const unlink = forwardAbort(controller, outer);
    const assertHeld: Job['assertHeld'] = async (manager) => {
      await this.leases.assertHeld(lease, manager);
      signal.throwIfAborted();
    };
    let timer: NodeJS.Timeout | undefined;
    try {
      await new Promise((resolve, reject) => {
        const { timeoutMs } = options;
        if (timeoutMs !== undefined) {
          timer = setTimeout(() => {
            const error = new ServiceError(
              'JOB_TIMEOUT',
              `The attempt took longer than ${timeoutMs} ms`,
            );
            controller.abort(error);
            reject(error);
          }, timeoutMs);
        }
        call({ id, name, attempt, data: parseData(job.data), signal, assertHeld }).then(
          resolve,
          reject,
        );
      });
    } finally {
      clearTimeout(timer);
      unlink();
    }
  }
}
