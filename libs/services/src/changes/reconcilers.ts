/** Makes each `@Reconcile()` and `@ExternalKeys()` method a handler of the queue. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { OnDatabaseOpen, type HookContext } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import { ServiceError } from '../common/service-error.js';
import type { RunningJob } from '../queue/job-handler.js';
import { JobRunner } from '../queue/job-runner.js';
import { UNLIMITED_ATTEMPTS } from '../queue/job-schema.js';
import { CleanupHolds } from './cleanup-holds.js';
import {
  BACKOFF,
  EXTERNAL_KEYS,
  RECONCILERS,
  type ChangeContext,
  type ExternalKeysSettings,
  type ReconcileRequest,
  type ReconcileSettings,
} from './decorators.js';
import { OrphanedKeys } from './orphaned-keys.js';
import { jobPrefix, ReconcilerJobs, type KeyData, type Reconciler } from './reconciler-jobs.js';
import { ReconcilerLoops } from './reconciler-loops.js';
import { foldName, type EntityKeys } from './row-keys.js';
import { SelfTriggers } from './self-triggers.js';
import { useOf, type Use } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

type Settings = ExternalKeysSettings & Partial<ReconcileSettings>;
type Declaration = Pick<DecoratedMethod<Settings, never>, 'label' | 'method' | 'options'>;

export interface RegisteredMethod {
  readonly kind: 'reconciler' | 'key-lister';
  /** The name of its jobs. */
  readonly name: string;
  readonly label: string;
  readonly options: Settings;
  readonly use: Use;
  readonly source: string;
  /** Its runs on this member, oldest first, with their start on the monotonic clock. */
  readonly runs: Map<RunningJob, number>;
  table?: EntityKeys;
}

@Injectable()
export class Reconcilers implements OnModuleInit {
  readonly all: RegisteredMethod[] = [];

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly dataSource: DqliteDataSource,
    private readonly tables: WatchedTables,
    private readonly jobs: ReconcilerJobs,
    private readonly runner: JobRunner,
    private readonly loops: ReconcilerLoops,
    private readonly selfTriggers: SelfTriggers,
    private readonly orphans: OrphanedKeys,
    private readonly holds: CleanupHolds,
  ) {}

  onModuleInit(): void {
    for (const method of RECONCILERS.find(this.discovery, (it) => this.nameOf(it)).values()) {
      const reconciler = this.register('reconciler', method, (job) =>
        this.reconcile(reconciler, method, job),
      );
      this.loops.add(reconciler.source, reconciler.name, async () =>
        this.jobs.addDue(await this.reconcilerOf(reconciler)),
      );
    }
    for (const method of EXTERNAL_KEYS.find(this.discovery, (it) => this.nameOf(it)).values()) {
      const lister = this.register('key-lister', method, (job) =>
        this.addOrphans(lister, method, job),
      );
      if (this.ofTable(lister, 'reconciler').length > 0) continue;
      throw new ServiceError(
        'MISUSE',
        `${lister.label}() lists the external keys of ${lister.use.entity.name}, which has no reconciler to clean them up. Add a @Reconcile() method`,
      );
    }
  }

  @OnDatabaseOpen()
  async verify({ signal }: HookContext): Promise<void> {
    for (const method of this.all) await this.tableOf(method, signal);
    await this.holds.countSeededRows(this.listedSources(), signal);
  }

  /** @throws ServiceError `NOT_FOUND` if the table has no `@ExternalKeys()` method */
  async confirmCleanup(table: string): Promise<void> {
    const source = foldName(table);
    if (!this.listedSources().includes(source)) {
      throw new ServiceError(
        'NOT_FOUND',
        `This member has no @ExternalKeys() method for the table "${table}". Use the name that the doctor reports`,
      );
    }
    await this.holds.release(source);
  }

  async reconcilerOf(method: RegisteredMethod): Promise<Reconciler> {
    return {
      name: method.name,
      table: await this.tableOf(method),
      resyncMs: method.options.resyncMs,
      group: this.ofTable(method, 'reconciler').map(({ name, options: { resyncMs } }) => ({
        name,
        resyncMs,
      })),
      keyListers: this.ofTable(method, 'key-lister').map(({ name }) => name),
    };
  }

  /** The name includes the table, so that a job never reaches a method that expects another table's key. */
  private nameOf({ label, options }: Declaration): string {
    const { entity } = useOf(this.dataSource, options.entities[0], `${label}()`);
    return jobPrefix(foldName(entity.tableName)) + (options.name ?? label);
  }

  private register(
    kind: RegisteredMethod['kind'],
    declaration: Declaration,
    run: (job: RunningJob) => Promise<void>,
  ): RegisteredMethod {
    const { label, options } = declaration;
    const { entities, concurrency = 1, timeoutMs } = options;
    const name = this.nameOf(declaration);
    const use = useOf(this.dataSource, entities[0], `${label}()`);
    const runs = new Map<RunningJob, number>();
    this.runner.register({
      ...declaration,
      options: { name, concurrency, timeoutMs, attempts: UNLIMITED_ATTEMPTS, ...BACKOFF },
      call: (job) => {
        runs.set(job, performance.now());
        return run(job).finally(() => runs.delete(job));
      },
    });
    const method = {
      kind,
      name,
      label,
      options,
      use,
      source: foldName(use.entity.tableName),
      runs,
    };
    this.all.push(method);
    return method;
  }

  private async reconcile(
    method: RegisteredMethod,
    { call }: DecoratedMethod<Settings, ReconcileRequest>,
    job: RunningJob,
  ): Promise<void> {
    const reconciler = await this.reconcilerOf(method);
    const data = job.data as KeyData;
    const request: ReconcileRequest = {
      key: reconciler.table.toEntityKey(data.key),
      get signal() {
        return job.signal;
      },
      assertHeld: (manager) => job.assertHeld(manager),
    };
    await this.selfTriggers.observe(reconciler, data, () =>
      this.dataSource.withOptions({ maxStalenessMs: 0 }, () => call(request)),
    );
  }

  private async addOrphans(
    lister: RegisteredMethod,
    { call }: DecoratedMethod<Settings, ChangeContext>,
    { signal }: RunningJob,
  ): Promise<void> {
    const table = await this.tableOf(lister);
    const hold = await this.holds.beginListing(lister.source);
    const pages = this.orphans.find(table, await call({ signal }), lister.label, signal);
    if (hold !== undefined) {
      const listers = this.ofTable(lister, 'key-lister').map(({ name }) => name);
      return this.holds.storeListing(hold, lister.name, listers, pages);
    }
    for await (const keys of pages) {
      if (keys.length === 0) continue;
      for (const { name } of this.ofTable(lister, 'reconciler'))
        await this.jobs.addKeys(name, table, keys);
    }
  }

  private listedSources(): string[] {
    return this.all.filter(({ kind }) => kind === 'key-lister').map(({ source }) => source);
  }

  private ofTable(
    { source }: RegisteredMethod,
    kind: RegisteredMethod['kind'],
  ): RegisteredMethod[] {
    return this.all.filter((it) => it.source === source && it.kind === kind);
  }

  /** The queue may start a job before {@link verify} has run. */
  private async tableOf(method: RegisteredMethod, signal?: AbortSignal): Promise<EntityKeys> {
    return (method.table ??= await this.tables.require(method.use, signal));
  }
}
