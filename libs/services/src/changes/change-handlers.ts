/** Runs the `@OnChange()` methods of this member. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState, LocalWrites, OnDatabaseOpen, type HookContext } from '@microcluster/nest';
import { Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { Counter } from 'prom-client';
import { BackgroundLoops, type ServiceLoop } from '../common/background-loops.js';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import { RunningTasks } from '../common/running-tasks.js';
import { describeFailure, stackOf } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { pause } from '../common/signals.js';
import { inNewTrace } from '../common/traces.js';
import { SHUTDOWN_GRACE_MS } from '../common/validation.js';
import { ChangeHandler } from './change-handler.js';
import { ChangeLog, type Position } from './change-log.js';
import { ChangeNotices } from './change-notices.js';
import { CHANGE_HANDLERS, type ChangeContext, type OnChangeSettings } from './decorators.js';
import { foldName } from './row-keys.js';
import { usesOf, type Use } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

export interface RegisteredHandler {
  /** `Class.method`. */
  readonly label: string;
  readonly options: OnChangeSettings;
  readonly uses: readonly Use[];
  readonly sources: readonly string[];
  readonly handler: ChangeHandler;
  readonly loop: ServiceLoop;
}

export interface HandlerError {
  readonly handler: string;
  readonly error: string;
}

@Injectable()
export class ChangeHandlers implements OnModuleInit {
  readonly all: RegisteredHandler[] = [];
  private readonly logger = new Logger('ClusterChanges');
  private readonly tasks = new RunningTasks();
  private readonly runs: Counter<'handler' | 'outcome'>;
  /** Aborts at the next progress of any handler. */
  private progress = new AbortController();

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly dataSource: DqliteDataSource,
    private readonly log: ChangeLog,
    private readonly tables: WatchedTables,
    private readonly loops: BackgroundLoops,
    private readonly runtime: ServiceRuntime,
    private readonly cluster: ClusterState,
    private readonly writes: LocalWrites,
    notices: ChangeNotices,
    metrics: ServiceMetrics,
  ) {
    this.runs = metrics.counter({
      name: 'microcluster_change_runs_total',
      help: 'Runs of @OnChange() methods on this member, by outcome: succeeded or failed.',
      labelNames: ['handler', 'outcome'],
    });
    notices.on(({ concerns }) => {
      for (const { sources, loop } of this.all) if (sources.some(concerns)) loop.wake();
    });
    runtime.register(async (session) => {
      for (const { handler, loop } of this.all) {
        handler.reset();
        // A method that ignores its signal must not delay the shutdown, so this waits only for the tasks.
        void loop.run(session.stopping);
      }
      await this.tasks.drain(session, SHUTDOWN_GRACE_MS);
    });
  }

  onModuleInit(): void {
    if (this.cluster.isWitness) return;
    for (const method of CHANGE_HANDLERS.find(this.discovery, ({ label }) => label).values())
      this.register(method);
  }

  @OnDatabaseOpen()
  async verify({ signal }: HookContext): Promise<void> {
    for (const use of this.all.flatMap(({ uses }) => uses)) await this.tables.require(use, signal);
  }

  /**
   * Waits until the methods for the tables `sources` have run for the changes up to `position`.
   *
   * @returns the methods that have failed, or `undefined` if `signal` aborts first
   */
  async waitFor(
    sources: readonly string[],
    position: Position,
    signal: AbortSignal,
  ): Promise<HandlerError[] | undefined> {
    const concerned = this.all.filter((it) =>
      it.sources.some((source) => sources.includes(source)),
    );
    const pending = () => concerned.filter(({ handler }) => !handler.outcomeAt(position));
    // Wake the loops, because a change of another table moves the log's head without a notice for these methods.
    for (const { loop } of pending()) loop.wake();
    while (pending().length > 0) {
      if (signal.aborted) return undefined;
      await pause(Infinity, this.progress.signal, signal);
    }
    return concerned.flatMap(({ label, handler }) => {
      const error = handler.outcomeAt(position)?.error;
      return error === undefined ? [] : [{ handler: label, error }];
    });
  }

  private register(method: DecoratedMethod<OnChangeSettings, ChangeContext>): void {
    const { label, options, call } = method;
    const uses = usesOf(this.dataSource, method);
    const sources = uses.map(({ entity }) => foldName(entity.tableName));
    const handler = new ChangeHandler({
      options,
      read: async (after) => {
        // The loop starts before `verify()` has run.
        if (after === undefined) for (const use of uses) await this.tables.require(use);
        return this.log.read(sources, after, 1);
      },
      call: (timeout) =>
        this.tasks.run([timeout], (signal) =>
          inNewTrace(`change ${label}`, {}, () =>
            // Give the method priority, because the member's readiness depends on it. It runs one call at a time.
            this.dataSource.withOptions({ maxStalenessMs: 0, priority: true }, () =>
              this.writes.label(`${label}()`, () => call({ signal })),
            ),
          ),
        ),
      isStopping: () => this.runtime.session === undefined,
      onSuccess: () => this.runs.inc({ handler: label, outcome: 'succeeded' }),
      onFailure: (error) => {
        this.runs.inc({ handler: label, outcome: 'failed' });
        this.logger.error(
          `${label}() has failed, and is retried: ${describeFailure(error)}`,
          stackOf(error),
        );
      },
      onProgress: () => {
        this.progress.abort(null);
        this.progress = new AbortController();
      },
    });
    const loop = this.loops.create(() => handler.step());
    this.all.push({ label, options, uses, sources, handler, loop });
  }
}
