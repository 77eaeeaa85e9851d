/** Runs the `@OnChange()` methods of this member. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { OnDatabaseOpen, type HookContext } from '@microcluster/nest';
import { inRootContext, performance } from '@microcluster/nest/timers';
import { Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import {
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type BackgroundLoop,
} from '../common/background-loop.js';
import { RunningTasks } from '../common/running-tasks.js';
import { describeFailure, stackOf } from '../common/service-error.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { SHUTDOWN_GRACE_MS } from '../common/validation.js';
import { retryDelayMs } from '../queue/job-handler.js';
import { ChangeLog, type Position } from './change-log.js';
import { ChangeNotices } from './change-notices.js';
import { BACKOFF, CHANGE_HANDLERS, type ChangeContext } from './decorators.js';
import { foldName } from './row-keys.js';
import { usesOf, type Use } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

/** The runs of a method that have failed in a row. */
export interface Failure {
  readonly label: string;
  readonly count: number;
  readonly error: string;
  /** On the monotonic clock. */
  readonly retryAt: number;
}

interface Handler {
  readonly label: string;
  readonly call: (context: ChangeContext) => Promise<unknown>;
  readonly uses: readonly Use[];
  readonly sources: readonly string[];
  readonly loop: BackgroundLoop;
  /** The log's head before the last run. */
  position: Position | undefined;
  failure: Failure | undefined;
}

@Injectable()
export class ChangeHandlers implements OnModuleInit {
  private readonly logger = new Logger('ClusterChanges');
  private readonly handlers: Handler[] = [];
  private readonly tasks = new RunningTasks();

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly dataSource: DqliteDataSource,
    private readonly log: ChangeLog,
    private readonly tables: WatchedTables,
    private readonly loops: BackgroundLoops,
    private readonly runtime: ServiceRuntime,
    notices: ChangeNotices,
  ) {
    notices.on(({ concerns }) => {
      for (const { sources, loop } of this.handlers) if (sources.some(concerns)) loop.wake();
    });
    runtime.register(async (session) => {
      for (const handler of this.handlers) {
        handler.position = undefined;
        // A method that ignores its signal must not delay the shutdown, so this waits only for the tasks.
        void handler.loop.run(session.stopping);
      }
      await this.tasks.drain(session, SHUTDOWN_GRACE_MS);
    });
  }

  get failures(): Failure[] {
    return this.handlers.flatMap(({ failure }) => failure ?? []);
  }

  onModuleInit(): void {
    for (const method of CHANGE_HANDLERS.find(this.discovery, ({ label }) => label).values()) {
      const uses = usesOf(this.dataSource, method);
      const handler: Handler = {
        ...method,
        uses,
        sources: uses.map(({ entity }) => foldName(entity.tableName)),
        loop: this.loops.create(() => this.step(handler)),
        position: undefined,
        failure: undefined,
      };
      this.handlers.push(handler);
    }
  }

  @OnDatabaseOpen()
  async verify({ signal }: HookContext): Promise<void> {
    for (const use of this.handlers.flatMap(({ uses }) => uses))
      await this.tables.require(use, signal);
  }

  private async step(handler: Handler): Promise<number> {
    // The loop starts before `verify()` has run.
    if (handler.position === undefined)
      for (const use of handler.uses) await this.tables.require(use);
    const untilRetryMs = (): number => (handler.failure?.retryAt ?? Infinity) - performance.now();
    const { hasGap, hasReset, keys, head } = await this.log.read(
      handler.sources,
      handler.position,
      1,
    );
    handler.position = head;
    const isDue = hasGap || hasReset || keys.length > 0 || untilRetryMs() <= 0;
    // The root context frees the method from the deadline of this step.
    if (isDue && this.runtime.session !== undefined) await inRootContext(() => this.run(handler));
    return Math.min(untilRetryMs(), POLL_INTERVAL_MS);
  }

  private async run(handler: Handler): Promise<void> {
    const { label, call } = handler;
    try {
      await this.tasks.run([], (signal) =>
        this.dataSource.withOptions({ maxStalenessMs: 0 }, () => call({ signal })),
      );
      handler.failure = undefined;
    } catch (thrown) {
      if (this.runtime.session === undefined) return;
      const count = (handler.failure?.count ?? 0) + 1;
      const error = describeFailure(thrown);
      const retryAt = performance.now() + retryDelayMs(BACKOFF, count, Math.random());
      handler.failure = { label, count, error, retryAt };
      this.logger.error(`${label}() has failed, and is retried: ${error}`, stackOf(thrown));
    }
  }
}
