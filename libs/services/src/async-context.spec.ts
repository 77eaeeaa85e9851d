/** The async context in which the framework calls the application. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import {
  CliCommand,
  CliGroup,
  ClusterBus,
  ClusterEvents,
  ClusterState,
  DoctorCheck,
  LocalWrites,
  Metrics,
  MicroclusterModule,
  OnClusterMessage,
  OnDaemonConfigUpdate,
  OnDatabaseOpen,
  OnPostBootstrap,
  OnPreInit,
  OnStart,
  ReadinessCheck,
} from '@microcluster/nest';
import { BackgroundLoop, inRootContext } from '@microcluster/nest/timers';
import { Test } from '@microcluster/testing';
import { Injectable } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Gauge } from 'prom-client';
import { AbstractLogger } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Device, release } from './changes/changes.fixture.js';
import { ClusterChangesModule, OnChange, Reconcile } from './changes/index.js';
import { ClusterLocksModule, Locks, Singleton } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { accessTo, appModule } from './services.fixture.js';

const REQUEST_START = 'http.server.request.start';
const LEAK = 'set by an invocation';

const tenant = new AsyncLocalStorage<string>();
/** The tenant with which each invocation has started, by its kind. */
const seen: Record<string, (string | undefined)[]> = {};
/** The statements of the services that have run with an invocation's tenant. */
const leakedInto: string[] = [];

/** Sets the tenant both before and after an `await`, which reach different contexts. */
async function invoked(kind: string): Promise<void> {
  (seen[kind] ??= []).push(tenant.getStore());
  tenant.enterWith(LEAK);
  await Promise.resolve();
  tenant.enterWith(LEAK);
}

const enterRequest = () => tenant.enterWith('request');

class StatementLog extends AbstractLogger {
  override logQuery(sql: string): void {
    if (tenant.getStore() === LEAK && /cluster_(leases|schedule)|UPDATE cluster_jobs/.test(sql))
      leakedInto.push(sql);
  }

  protected writeLog(): void {}
}

@Injectable()
@CliGroup('test', 'Test')
class Application {
  onModuleInit() {
    tenant.enterWith('startup');
  }

  @JobHandler('job') job() {
    return invoked('job');
  }

  @Cron('0 0 1 1 *', { name: 'yearly' }) @OncePerCluster({ overlap: true }) scheduled() {
    return invoked('scheduled job');
  }

  /** The first run fails without a stack, which keeps the log short. */
  @Singleton() async singleton() {
    await invoked('singleton');
    if (seen['singleton']?.length === 1) throw 'Restart';
  }

  @OnChange(Device, { minIntervalMs: 0 }) change() {
    return invoked('change handler');
  }

  @Reconcile(Device) reconcile() {
    return invoked('reconciler');
  }

  @OnClusterMessage('topic') message() {
    return invoked('message handler');
  }

  @OnClusterMessage('topic') sameMessage() {
    return invoked('message handler');
  }

  @OnPreInit() @OnPostBootstrap() @OnDatabaseOpen() @OnStart() @OnDaemonConfigUpdate() hook() {
    return invoked('hook');
  }

  @DoctorCheck('first') @DoctorCheck('second') async doctor() {
    await invoked('doctor check');
    return [];
  }

  @ReadinessCheck('first') @ReadinessCheck('second') ready() {
    return invoked('readiness check');
  }

  @CliCommand('run', { description: 'Run' }) command() {
    return invoked('command');
  }
}

let member;
const addDevice = () => member.sql('INSERT INTO devices DEFAULT VALUES');
const publish = () =>
  member.get(ClusterEvents).publish({ feature: 'test', name: 'test', message: 'Test' });

/** Each kind of invocation, and what causes one. */
const TRIGGERS: Record<string, () => unknown> = {
  job: () => member.get(JobQueue).add('job'),
  'scheduled job': () => member.get(ClusterSchedule).runNow('yearly'),
  'change handler': addDevice,
  reconciler: addDevice,
  'message handler': () => member.get(ClusterBus).emit('topic'),
  'message listener': () => member.get(ClusterBus).emit('listened'),
  'callback of emit()': () =>
    member.get(ClusterBus).emit('none', 0, { onSettled: () => invoked('callback of emit()') }),
  'event listener': publish,
  'event subscriber': publish,
  hook: () =>
    member.request('POST', '/core/internal/hooks/on-daemon-config-update', {
      name: 'other',
      address: '127.0.0.1:1',
    }),
  'doctor check': () => member.findings(),
  'readiness check': () => member.request('GET', '/core/1.0/readyz').catch(() => undefined),
  'metric collector': () => member.metrics(),
  'listener of Metrics.onWrite()': addDevice,
  'round of a BackgroundLoop': () =>
    new BackgroundLoop({ round: () => invoked('round of a BackgroundLoop') }).wake(),
  'callback of inRootContext()': () => inRootContext(() => invoked('callback of inRootContext()')),
};

async function start() {
  const [metadata, daemon] = release({
    imports: [
      ScheduleModule.forRoot(),
      ClusterScheduleModule.forRoot(),
      ClusterLocksModule.forRoot(),
      ClusterQueueModule.forRoot(),
      ClusterChangesModule.forRoot(),
      ...['first', 'second'].map((name) =>
        MicroclusterModule.forFeature({
          name,
          migrations: [() => invoked('migration')],
          async beforeMigrations() {
            await invoked('migration');
            return () => invoked('migration');
          },
        }),
      ),
    ],
    providers: [Application],
    later: [() => invoked('migration'), () => invoked('migration')],
  });
  const module = await Test.createTestingModule(
    { imports: [appModule(metadata, { ...daemon, typeorm: { logger: new StatementLog() } })] },
    { bootstrap: true },
  ).compile();
  const app = await module.createNestApplication().init();
  const { get } = (member = accessTo((token) => app.get(token, { strict: false })));
  for (let count = 0; count < 2; count += 1) {
    get(ClusterBus).on('listened', () => invoked('message listener'));
    get(ClusterEvents).on('feature', () => invoked('event listener'));
    get(ClusterEvents).stream.subscribe(() => void invoked('event subscriber'));
    get(Metrics).onWrite(() => void invoked('listener of Metrics.onWrite()'));
  }
  const collect = () => invoked('metric collector');
  for (const name of ['first', 'second']) {
    get(Metrics).registry.registerMetric(new Gauge({ name, help: 'Test', registers: [], collect }));
  }
  return app;
}

let app;
beforeAll(async () => {
  subscribe(REQUEST_START, enterRequest);
  app = await tenant.run('startup', start);
});
afterAll(async () => {
  await app?.close();
  unsubscribe(REQUEST_START, enterRequest);
  tenant.disable();
});

describe('starts in an empty context', () => {
  it.each(Object.entries(TRIGGERS))('each %s', async (kind, trigger) => {
    const calls = () => seen[kind]?.length ?? 0;
    for (let round = 0; round < 2; round += 1) {
      const before = calls();
      // Repeat the trigger, because the daemon reuses a recent report.
      await expect
        .poll(async () => calls() > before || void (await tenant.run('caller', trigger)), {
          interval: 10,
        })
        .toBe(true);
    }
    expect(new Set(seen[kind])).toEqual(new Set([undefined]));
  });

  it('each run of a singleton', async () => {
    await expect.poll(() => seen['singleton']).toHaveLength(2);
    expect(seen['singleton']).toEqual([undefined, undefined]);
  });

  it('the work that the services do between invocations', () => {
    expect(leakedInto).toEqual([]);
  });
});

describe("keeps the caller's context", () => {
  const read = async () => tenant.getStore();

  it.each<[string, () => Promise<unknown>]>([
    ['withLock()', () => member.get(Locks).withLock('lock', read)],
    ['transaction()', () => member.db.transaction(read)],
    ['withOptions()', () => member.db.withOptions({ priority: true }, read)],
    ['LocalWrites.label()', () => member.get(LocalWrites).label('test', read)],
    ['askLeader()', () => member.get(ClusterState).askLeader(read)],
  ])('the callback of %s', async (_name, call) => {
    expect(await tenant.run('caller', call)).toBe('caller');
  });

  it('a command, as the handler of its request', async () => {
    await member.command('test run');
    await member.command('test run');
    expect(seen['command']).toEqual(['request', 'request']);
  });

  it("each listener of LocalWrites.onWrite(), without the other listeners' values", async () => {
    const listen = () => member.get(LocalWrites).onWrite(() => void invoked('write listener'));
    const subscriptions = [listen(), listen()];
    await tenant.run('caller', () => member.sql("INSERT INTO log VALUES ('a')"));
    for (const end of subscriptions) end();
    expect(seen['write listener']?.filter(Boolean)).toEqual(['caller', 'caller']);
  });

  it("each migration and its hooks, without the others' values", () => {
    expect(seen['migration']).toHaveLength(8);
    expect(seen['migration']).not.toContain(LEAK);
  });
});
