/** Calls the handler for one attempt, and decides how the attempt has ended. */
import { ClusterState, LocalWrites } from '@microcluster/nest';
import { clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { Inject, Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { SpanKind, type SpanOptions } from '@opentelemetry/api';
import type { EntityManager } from 'typeorm';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import {
  describeFailure,
  isServiceError,
  ServiceError,
  stackOf,
  storableText,
} from '../common/service-error.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { inNewTrace, linksTo } from '../common/traces.js';
import { Leases } from '../leases/leases.js';
import type { Attempt } from './attempt.js';
import { COMPLETED, JobClaims, type ClaimedJob, type Outcome } from './job-claims.js';
import { parseData, serialize } from './job-data.js';
import {
  CANCELED,
  JOB_HANDLERS,
  retryDelayMs,
  UnrecoverableError,
  type RunningJob,
} from './job-handler.js';
import { DEFAULT_ATTEMPTS, UNLIMITED_ATTEMPTS } from './job-schema.js';
import { QUEUE_SETTINGS, type HandlerSettings, type QueueSettings } from './queue-options.js';

export type Handler = DecoratedMethod<HandlerSettings, RunningJob>;

const MAX_PROGRESS_BYTES = 4 * 1024;
const MAX_STACK_LENGTH = 4_000;
const NO_ATTEMPT_LEFT =
  'The job has no attempt left, because it may have run before a restore or a crash. Check whether it has done its work before you retry it';

@Injectable()
export class JobRunner implements OnModuleInit {
  private readonly byName = new Map<string, Handler>();
  private readonly logger = new Logger('ClusterQueue');
  private readonly namesWithLostResults = new Set<string>();

  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly discovery: DiscoveryService,
    private readonly leases: Leases,
    private readonly claims: JobClaims,
    private readonly runtime: ServiceRuntime,
    private readonly cluster: ClusterState,
    private readonly writes: LocalWrites,
  ) {}

  /** The handlers that this member runs. */
  get handlers(): ReadonlyMap<string, Handler> {
    return this.cluster.isWitness ? new Map() : this.byName;
  }

  /** The names that this release has handlers for, even on a witness. */
  get names(): string[] {
    return [...this.byName.keys()];
  }

  onModuleInit(): void {
    for (const handler of JOB_HANDLERS.find(this.discovery, ({ options }) => options.name).values())
      this.register(handler);
  }

  /** Call this in `onModuleInit`. @throws ServiceError `MISUSE` if the name is taken */
  register(handler: Handler): void {
    const { name } = handler.options;
    const other = this.byName.get(name);
    if (other !== undefined) {
      throw new ServiceError(
        'MISUSE',
        `${other.label}() and ${handler.label}() both handle the jobs "${name}". Rename one`,
      );
    }
    this.byName.set(name, handler);
  }

  /**
   * Never rejects.
   *
   * @param onReturn called when the handler has returned, which can be long after a timeout
   */
  async run(
    handler: Handler,
    attempt: Attempt,
    onReturn: () => void,
  ): Promise<Outcome | 'interrupted'> {
    const { job } = attempt;
    const call = (): Promise<unknown> => this.call(handler, attempt, onReturn);
    const outcome = await inNewTrace(`process ${job.name}`, spanOptionsOf(job), call).then(
      (value) => this.completion(handler, value),
      (thrown: unknown) => this.failure(handler, attempt, thrown),
    );
    const { isCanceled, progress } = attempt;
    if (isCanceled) return { kind: 'canceled', error: CANCELED, progress };
    return outcome === 'interrupted' || progress === null ? outcome : { ...outcome, progress };
  }

  /**
   * Rejects at the timeout even if the handler ignores its signal. A reconciler's attempt fails only when the handler has
   * returned, so that the job's unique key keeps the runs for one row apart.
   */
  private call(
    { call, options: { name, timeoutMs, attempts } }: Handler,
    attempt: Attempt,
    onReturn: () => void,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (attempt.isCanceled) throw attempt.signal.reason;
      if (attempt.job.attempt > attempt.job.maxAttempts)
        throw new UnrecoverableError(NO_ATTEMPT_LEFT);
      const job = this.jobOf(attempt);
      let timeout: ServiceError | undefined;
      const timeOut = (): void => {
        const error = new ServiceError(
          'JOB_TIMEOUT',
          `The attempt took longer than ${timeoutMs} ms`,
        );
        attempt.abort(error);
        if (attempts !== UNLIMITED_ATTEMPTS) return reject(error);
        timeout = error;
      };
      const timer = timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs);
      attempt.isHandlerRunning = true;
      void this.writes
        .label(`the job "${name}"`, () => call(job))
        .finally(() => {
          if (timeout) throw timeout;
        })
        .then(resolve, reject)
        .finally(() => {
          clearTimeout(timer);
          attempt.isHandlerRunning = false;
          onReturn();
        });
    });
  }

  private jobOf(attempt: Attempt): RunningJob {
    const { id, name, data } = attempt.job;
    return {
      id,
      name,
      attempt: attempt.job.attempt,
      data: parseData(data),
      // Create the signal on first use, because that costs more than the rest of a short job.
      get signal() {
        return attempt.signal;
      },
      assertHeld: (manager) => this.assertHeld(attempt, manager),
      progress: (value: unknown): void => {
        attempt.progress = serialize(
          `The progress of the job "${name}"`,
          value,
          MAX_PROGRESS_BYTES,
        );
      },
    };
  }

  /** The first check takes the write lock, so the job's row cannot change before the commit. */
  private async assertHeld(attempt: Attempt, manager?: EntityManager): Promise<void> {
    await this.leases.assertHeld(attempt.lease, manager);
    const current = await this.claims.current(attempt.job, manager);
    if (current === undefined) {
      attempt.abort(
        new ServiceError('LEASE_LOST', 'This attempt has ended, or a restore has replaced its job'),
      );
    } else if (current.canceled) {
      attempt.cancel();
    }
    attempt.signal.throwIfAborted();
  }

  /** The work is done even if its result cannot be stored, so the job must neither fail nor run again. */
  private completion({ options: { name } }: Handler, value: unknown): Outcome {
    if (value === undefined) return COMPLETED;
    try {
      return {
        kind: 'completed',
        result: serialize(`The result of the job "${name}"`, value, this.settings.maxResultBytes),
      };
    } catch (error) {
      const { code, message } = error as ServiceError;
      if (!this.namesWithLostResults.has(name))
        this.logger.warn(`${message}. Such jobs complete without a result`);
      this.namesWithLostResults.add(name);
      return { kind: 'completed', resultError: JSON.stringify({ code, message }) };
    }
  }

  /** The outcome of an attempt whose handler has thrown, or has outlasted a shutdown. */
  failure(
    { options }: Handler,
    { job, lease, signal }: Attempt,
    thrown: unknown,
  ): Outcome | 'interrupted' {
    const isShutdown =
      this.runtime.session === undefined &&
      isServiceError(signal.reason ?? thrown, 'SHUTTING_DOWN');
    // Another job may have blocked the renewals, so a lost lease is recovered like a crash.
    if ((isShutdown && !countsShutdowns(options, job)) || !lease.isHeld) return 'interrupted';
    const stack = stackOf(thrown);
    const details = {
      error: describeFailure(thrown),
      stack: stack && storableText(stack, MAX_STACK_LENGTH),
    };
    return job.attempt < job.maxAttempts && !(thrown instanceof UnrecoverableError)
      ? {
          kind: 'retried',
          retryInMs: retryDelayMs(options, job.attempt, Math.random()),
          ...details,
        }
      : { kind: 'failed', ...details };
  }
}

/** Only the application's own limit does. A rolling restart would otherwise fail a long job with the default options. */
function countsShutdowns({ attempts }: HandlerSettings, job: ClaimedJob): boolean {
  if (job.maxAttempts === UNLIMITED_ATTEMPTS) return false;
  return attempts !== undefined || job.hasOwnAttempts === 1 || job.maxAttempts !== DEFAULT_ATTEMPTS;
}

/** Links to the request instead of continuing its trace, because a job can start days later, and many times. */
function spanOptionsOf({ id, name, attempt, traceparent }: ClaimedJob): SpanOptions {
  return {
    kind: SpanKind.CONSUMER,
    links: linksTo(traceparent),
    attributes: {
      'messaging.system': 'microcluster',
      'messaging.operation.name': 'process',
      'messaging.operation.type': 'process',
      'messaging.destination.name': name,
      'messaging.message.id': id,
      'microcluster.job.attempt': attempt,
    },
  };
}
