/** Long tasks that run on one member at a time. */
import { ClusterEvents, ClusterState, LocalWrites } from '@microcluster/nest';
import { backoffDelay, inRootContext, performance } from '@microcluster/nest/timers';
import { Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { z } from 'zod';
import {
  MethodKind,
  type ContextDecorator,
  type DecoratedMethod,
} from '../common/decorated-methods.js';
import { describeFailure, stackOf } from '../common/service-error.js';
import { ServiceRuntime, type Session } from '../common/service-runtime.js';
import { aborted, pause } from '../common/signals.js';
import { parse } from '../common/validation.js';
import { Leases } from '../leases/leases.js';
import { lockKey, lockNameSchema, lockOptionsSchema } from './lock-options.js';
import { Locks, type HeldLock } from './locks.js';

const FIRST_RESTART_MS = 1_000;
const LAST_RESTART_MS = 30_000;

export interface SingletonOptions {
  /** The name of the task's lock. Default: `Class.method`. */
  readonly name?: string;
  /** How long it takes another member to take over after a crash, in milliseconds. Default: the module's `ttlMs`. */
  readonly ttlMs?: number;
}

const optionsSchema = z.strictObject({
  name: lockNameSchema.optional(),
  ttlMs: lockOptionsSchema.shape.ttlMs,
});

type Task = DecoratedMethod<z.output<typeof optionsSchema>, HeldLock>;

export const SINGLETONS = new MethodKind<Task['options'], HeldLock>(
  'Singleton',
  'ClusterLocksModule',
);

/**
 * Runs the method on one member. That member keeps the task until the method throws or its `signal` aborts, even if the
 * method returns earlier.
 *
 * @example
 * \@Singleton()
 * async poll({ signal }: HeldLock) {
 *   while (!signal.aborted) await readSensors(signal);
 * }
 */
export function Singleton(options: SingletonOptions = {}): ContextDecorator<HeldLock> {
  return SINGLETONS.declare(parse(optionsSchema, options, 'options of @Singleton()'));
}

@Injectable()
export class Singletons implements OnModuleInit {
  private readonly logger = new Logger('ClusterLocks');
  private tasks = new Map<string, Task>();
  /** The last error of each task that has failed on this member. */
  readonly failures = new Map<string, string>();

  constructor(
    private readonly locks: Locks,
    private readonly discovery: DiscoveryService,
    private readonly events: ClusterEvents,
    private readonly leases: Leases,
    private readonly writes: LocalWrites,
    runtime: ServiceRuntime,
    cluster: ClusterState,
  ) {
    if (cluster.isWitness) return;
    // `Locks` waits for the tasks at shutdown, with a timeout.
    runtime.register(async (session) => {
      for (const [name, task] of this.tasks) void this.supervise(name, task, session);
    });
  }

  onModuleInit(): void {
    this.tasks = SINGLETONS.find(this.discovery, ({ options, label }) => options.name ?? label);
    for (const name of this.tasks.keys()) this.leases.priorityKeys.add(lockKey(name));
  }

  private async supervise(
    name: string,
    { options: { ttlMs }, call }: Task,
    { stopping }: Session,
  ): Promise<void> {
    const options = { waitMs: Infinity, signal: stopping, ...(ttlMs !== undefined && { ttlMs }) };
    for (let restartMs = FIRST_RESTART_MS; !stopping.aborted;) {
      // An error of the database needs no log line here, because the lease expiry loop reports the outage.
      const failedAfterMs = await this.locks
        .withLock(name, options, (lock) => this.run(name, call, lock))
        .catch(() => undefined);
      if (failedAfterMs === undefined || failedAfterMs > LAST_RESTART_MS)
        restartMs = FIRST_RESTART_MS;
      await pause(restartMs, stopping);
      restartMs = backoffDelay(restartMs, LAST_RESTART_MS);
    }
  }

  /** @returns how long the task ran before it failed, or `undefined` if it was aborted */
  private async run(name: string, call: Task['call'], lock: HeldLock): Promise<number | undefined> {
    const startedAt = performance.now();
    try {
      await inRootContext(() => this.writes.label(`the singleton "${name}"`, () => call(lock)));
      await aborted(lock.signal);
    } catch (error) {
      if (lock.signal.aborted) return undefined;
      const reason = describeFailure(error);
      const message = `The singleton "${name}" failed, and is restarted: ${reason}`;
      this.failures.set(name, reason);
      this.logger.error(message, stackOf(error));
      this.events.publish({
        feature: 'locks',
        name: 'singleton-failed',
        message,
        data: { singleton: name },
      });
      return performance.now() - startedAt;
    }
    return undefined;
  }
}
