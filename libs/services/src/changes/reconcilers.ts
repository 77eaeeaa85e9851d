/** Makes each `@Reconcile()` method a handler of the queue, and keeps adding its jobs. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { OnDatabaseOpen, type HookContext } from '@microcluster/nest';
import { Injectable, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import type { RunningJob } from '../queue/job-handler.js';
import { JobRunner } from '../queue/job-runner.js';
import { UNLIMITED_ATTEMPTS } from '../queue/queue-options.js';
import {
  BACKOFF,
  RECONCILERS,
  type ReconcileRequest,
  type ReconcileSettings,
} from './decorators.js';
import { jobPrefix, ReconcilerJobs, type KeyData } from './reconciler-jobs.js';
import { ReconcilerLoops } from './reconciler-loops.js';
import { foldName, type EntityKeys } from './row-keys.js';
import { useOf, type Use } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

@Injectable()
export class Reconcilers implements OnModuleInit {
  /** By the name of their jobs. */
  private readonly reconcilers = new Map<string, Running>();

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly dataSource: DqliteDataSource,
    private readonly tables: WatchedTables,
    private readonly jobs: ReconcilerJobs,
    private readonly runner: JobRunner,
    private readonly loops: ReconcilerLoops,
  ) {}

  get names(): string[] {
    return [...this.reconcilers.keys()];
  }

  onModuleInit(): void {
    for (const [name, method] of RECONCILERS.find(this.discovery, (it) => this.nameOf(it)))
      this.register(name, method);
  }

  @OnDatabaseOpen()
  async verify({ signal }: HookContext): Promise<void> {
    for (const reconciler of this.reconcilers.values()) await this.tableOf(reconciler, signal);
  }

  /** The name includes the table, so that a job never reaches a method that expects another table's key. */
  private nameOf({ label, options }: Method): string {
    const { entity } = useOf(this.dataSource, options.entities[0], `${label}()`);
    return jobPrefix(foldName(entity.tableName)) + (options.name ?? label);
  }

  private register(name: string, method: Method): void {
    const { entities, concurrency, resyncMs } = method.options;
    const use = useOf(this.dataSource, entities[0], `${method.label}()`);
    const reconciler: Running = { use };
    this.loops.add(foldName(use.entity.tableName), async () =>
      this.jobs.addDue({ name, table: await this.tableOf(reconciler), resyncMs }),
    );
    this.reconcilers.set(name, reconciler);
    this.runner.register({
      ...method,
      options: { name, concurrency, attempts: UNLIMITED_ATTEMPTS, ...BACKOFF },
      call: (job) => this.reconcile(reconciler, method, job),
    });
  }

  private async reconcile(reconciler: Running, { call }: Method, job: RunningJob): Promise<void> {
    const key = (await this.tableOf(reconciler)).toEntityKey((job.data as KeyData).key);
    const request: ReconcileRequest = {
      key,
      get signal() {
        return job.signal;
      },
      assertHeld: (manager) => job.assertHeld(manager),
    };
    await this.dataSource.withOptions({ maxStalenessMs: 0 }, () => call(request));
  }

  /** The queue may start a job before {@link verify} has run. */
  private async tableOf(reconciler: Running, signal?: AbortSignal): Promise<EntityKeys> {
    return (reconciler.table ??= await this.tables.require(reconciler.use, signal));
  }
}

type Method = DecoratedMethod<ReconcileSettings, ReconcileRequest>;

interface Running {
  readonly use: Use;
  table?: EntityKeys;
}
