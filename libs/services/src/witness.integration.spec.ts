/** Two members and a witness run an application that records its work. The cases share the cluster, and run in order. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  CliCommand,
  CliGroup,
  ClusterBus,
  ClusterState,
  CoreApi,
  DoctorCheck,
  Health,
  MemberRoute,
  Metrics,
  OnClusterMessage,
  OnDatabaseClose,
  OnDatabaseOpen,
  OnNewMember,
  OnPostBootstrap,
  OnPostJoin,
  OnPreRemove,
  OnStart,
  ReadinessCheck,
  RunsOnWitness,
  ServeUnix,
} from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Interval, ScheduleModule } from '@nestjs/schedule';
import { WebSocketGateway } from '@nestjs/websockets';
import { Gauge } from 'prom-client';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Device, release } from './changes/changes.fixture.js';
import { ChangeFeed, ClusterChangesModule, OnChange, Reconcile } from './changes/index.js';
import { ClusterLocksModule, Singleton } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { appModule, of, startMember } from './services.fixture.js';
import { ClusterIoAdapter, ClusterSocketIoModule } from './socket-io/index.js';
import { ClusterSocketIo } from './socket-io/cluster-socket-io.js';

const REJECTION = 'This member is a witness, and does not serve the application';

/** What has run, by the member's state directory, because a member has no name before it joins. */
const records = new Map<string, Set<string>>();
const witnesses = new Set([3]);
const versions = ['1', '1', '1'];
let cluster: TestCluster;
let webAddresses: string[];

const ranOn = (number: number) => [...(records.get(cluster.member(number).stateDir) ?? [])];

@Injectable()
class Recorder {
  constructor(readonly state: ClusterState) {}

  record(what: string): void {
    const { root } = this.state.paths;
    records.set(root, (records.get(root) ?? new Set()).add(what));
  }
}

@Injectable()
@CliGroup('work', 'The application')
class Work extends Recorder {
  private device?: { temperature: number };

  constructor(state: ClusterState, { registry }: Metrics) {
    super(state);
    const collect = () => gauge.set(this.device.temperature);
    const gauge = new Gauge({
      name: 'temperature',
      help: 'Needs the device',
      registers: [registry],
      collect,
    });
  }

  onModuleInit() {
    this.device = { temperature: 20 };
    this.record('onModuleInit');
  }
  onApplicationBootstrap() {
    this.record('onApplicationBootstrap');
  }
  onModuleDestroy() {
    this.record('onModuleDestroy');
  }
  onApplicationShutdown() {
    this.record('onApplicationShutdown');
  }
  @OnStart() start() {
    this.record('start');
  }
  @OnPostJoin() joined() {
    this.record('postJoin');
  }
  @OnNewMember() greet() {
    this.record('newMember');
  }
  @OnPreRemove() leave() {
    this.record('preRemove');
  }
  @OnDatabaseOpen() open() {
    this.record('databaseOpen');
  }
  @OnDatabaseClose() close() {
    this.record('databaseClose');
  }
  @Interval(50) tick() {
    this.record('timer');
  }
  @OncePerCluster({ name: 'report' }) @Interval(1_000) report() {
    this.record('schedule');
  }
  @Singleton() lead() {
    this.record('singleton');
  }
  @JobHandler('mail') mail() {
    this.record('job');
  }
  @Reconcile(Device) reconcile({ key }) {
    this.record(`reconcile ${key.id} with ${this.state.version}`);
  }
  @OnChange(Device) reload() {
    this.record('change');
  }
  @OnClusterMessage('ping') receive() {
    this.record('message');
  }
  @ReadinessCheck('device') ready() {
    this.record(`readiness ${this.device.temperature}`);
  }
  @DoctorCheck('device') diagnose() {
    this.record(`doctor ${this.device.temperature}`);
    return [];
  }
  @MemberRoute('GET', 'work') route() {
    this.record('member route');
    return this.state.name;
  }
  @CliCommand('name', { description: 'Print the name' }) name() {
    return this.state.name;
  }
}

@Injectable()
@RunsOnWitness()
class Monitor {
  readonly calls: string[] = [];
  onModuleInit() {
    this.calls.push('onModuleInit');
  }
  @OnDatabaseOpen() open() {
    this.calls.push('databaseOpen');
  }
  @OnClusterMessage('ping') receive() {
    this.calls.push('message');
  }
  @MemberRoute('GET', 'monitor/{id}') route() {}
}

@Controller('1.0/name')
@CoreApi()
@ServeUnix()
class NameController {
  constructor(private readonly recorder: Recorder) {}

  @Get() name() {
    this.recorder.record('route');
    return this.recorder.state.name;
  }
}

@WebSocketGateway()
class Gateway {
  constructor(private readonly recorder: Recorder) {}

  afterInit() {
    this.recorder.record('gateway');
  }
}

beforeAll(async () => {
  webAddresses = [await freeAddress(), await freeAddress(), await freeAddress()];
  const services = [
    ClusterChangesModule,
    ClusterLocksModule,
    ClusterQueueModule,
    ClusterScheduleModule,
    ClusterSocketIoModule,
    ScheduleModule,
  ];
  const [metadata, daemon] = release({
    imports: services.map((module) => module.forRoot()),
    providers: [Recorder, Work, Monitor, Gateway],
    servers: { web: { public: true, tls: false } },
    hooks: { start: ({ state }) => new Recorder(state).record('hook function') },
  });
  cluster = await TestCluster.create(
    ({ number }) =>
      appModule(
        { ...metadata, controllers: [NameController] },
        { ...daemon, version: versions[number - 1], witness: witnesses.has(number) },
      ),
    {
      daemon: ({ number }) => ({
        servers: { web: { serverConfig: { address: webAddresses[number - 1] } } },
      }),
      configure: (app) => void app.useWebSocketAdapter(new ClusterIoAdapter(app)),
    },
  );
}, 180_000);

afterAll(() => cluster?.close());

async function restart(number: number): Promise<void> {
  await cluster.stop(number);
  records.delete(cluster.member(number).stateDir);
  await cluster.start(number);
  await cluster.until(
    async () => (await cluster.member(number).get(Health).ready()).status === 'ok',
  );
}

/** The members in the result. By default, the request has no timeout. */
async function askOthers(from: number, path: string, timeoutMs = 0): Promise<string[]> {
  const replies = await cluster
    .member(from)
    .get(ClusterState)
    .askOthers((client) => client.request('GET', path, { timeoutMs }));
  return replies.map((it) => `${it.member.name}${'error' in it ? ' failed' : ''}`).toSorted();
}

const untilRun = (what: string, ...numbers: number[]) =>
  cluster.until(() => numbers.some((number) => ranOn(number).includes(what)));

it("leaves the application's work to the other members, even if it causes that work", async () => {
  const witness = of(cluster.member(3));
  await witness.get(JobQueue).add('mail', {});
  await witness.sql('INSERT INTO devices (id) VALUES (1)');
  witness.get(ClusterBus).emit('ping');
  expect(await witness.get(ChangeFeed).waitForReconcilers(Device)).toEqual({
    failed: [],
    timedOut: false,
  });
  for (const what of ['job', 'schedule', 'singleton', 'reconcile 1 with 1'])
    await untilRun(what, 1, 2);
  for (const what of [
    'hook function',
    'onModuleInit',
    'postJoin',
    'gateway',
    'timer',
    'change',
    'message',
  ])
    await untilRun(what, 2);
  expect(witness.get(Monitor).calls).toEqual(['onModuleInit', 'databaseOpen', 'message']);
  expect(ranOn(3)).toEqual([]);
});

it('serves no route of the application', async () => {
  const witness = cluster.member(3);
  await expect(witness.client.request('GET', '/1.0/name')).rejects.toMatchObject({
    status: 503,
    message: REJECTION,
  });
  await expect(witness.inject({ method: 'GET', url: '/', listener: 'web' })).resolves.toMatchObject(
    { statusCode: 503 },
  );
  await expect(fetch(`http://${webAddresses[2]}`)).rejects.toMatchObject({
    cause: { code: 'ECONNREFUSED' },
  });
  await expect(fetch(`http://${webAddresses[1]}`)).resolves.toMatchObject({ status: 404 });
});

it.each([
  ['/1.0/name', ['n2']],
  ['/core/features/work', ['n2']],
  ['/core/features/monitor/1', ['n2', 'n3']],
  ['/core/1.0/ready', ['n2', 'n3']],
])('causes no error in a request for %s to all other members', async (path, names) => {
  expect(await askOthers(1, path)).toEqual(names);
});

it('is ready, and has its metrics and commands', async () => {
  const witness = of(cluster.member(3));
  expect(await witness.get(Health).ready()).toMatchObject({ status: 'ok' });
  expect(await witness.findings()).toEqual([]);
  expect(await witness.metrics()).toMatch(/^microcluster_is_leader \d$/m);
  expect(await witness.metrics()).not.toContain('temperature');
  expect(JSON.stringify(await witness.command('work name'))).toContain('n3');
  expect(await witness.get(JobQueue).summaries()).toContainEqual(
    expect.objectContaining({ name: 'mail' }),
  );
  expect(await witness.get(ClusterSchedule).list()).toMatchObject([
    { name: 'report', state: 'active' },
  ]);
  await expect(witness.command('jobs run', 'report')).rejects.toThrow(
    'start "report" on another member',
  );
  expect(ranOn(3)).toEqual([]);
});

it('delays neither the reconcilers nor the Socket.IO clients of an upgraded member', async () => {
  for (const number of [1, 2]) {
    versions[number - 1] = '2';
    await restart(number);
  }
  await untilRun('reconcile 1 with 2', 1, 2);
  await cluster.until(() => cluster.member(2).get(ClusterSocketIo).witnesses.has('n3'));
  expect(ranOn(3)).toEqual([]);
});

it('runs no shutdown hook, and is not among the members that handlers are awaited on', async () => {
  await cluster.stop(3);
  expect(ranOn(3)).toEqual([]);
  expect(await cluster.member(1).get(ClusterState).witnesses()).toMatchObject([{ name: 'n3' }]);
  const results = await cluster.member(1).get(ChangeFeed).waitForHandlers(Device);
  expect(results).toEqual({ applied: ['n1', 'n2'], failed: [], timedOut: [], offline: [] });
});

it.each(['refuses connections', 'is silent'])(
  'is omitted only from requests for the application while it %s',
  async (fault) => {
    if (fault === 'is silent') {
      await restart(2);
      const [host, port] = cluster.member(3).address.split(':');
      const server = createServer((socket) => socket.on('error', () => undefined).resume());
      const closing = new AbortController();
      server.on('connection', (socket) => addAbortSignal(closing.signal, socket));
      onTestFinished(() => closing.abort());
      await once(server.listen({ host, port: Number(port), signal: closing.signal }), 'listening');
    }
    for (const path of ['/1.0/name', '/core/features/work'])
      expect(await askOthers(2, path)).toEqual(['n1']);
    for (const path of ['/core/1.0/ready', '/core/features/monitor/1'])
      expect(await askOthers(2, path, 1_000)).toContain('n3 failed');
    const { client } = cluster.member(2);
    await client.updateDaemonServers(await client.daemonServers());
  },
);

it('becomes a member again at a restart, and takes over from members that become witnesses', async () => {
  witnesses.delete(3);
  versions[2] = '2';
  await restart(3);
  await cluster.stop(3);
  expect(await askOthers(2, '/1.0/name')).toEqual(['n1', 'n3 failed']);
  await cluster.start(3);
  for (const number of [1, 2]) {
    witnesses.add(number);
    await restart(number);
  }
  await cluster.member(1).get(JobQueue).add('mail', {});
  for (const what of ['onModuleInit', 'job', 'schedule', 'singleton']) await untilRun(what, 3);
  await cluster.until(async () => {
    const { applied } = await cluster.member(1).get(ChangeFeed).waitForHandlers(Device);
    return applied.join() === 'n3';
  });
  expect([...ranOn(1), ...ranOn(2)]).toEqual([]);
});

it('is backed up, restored and removed like any member', async () => {
  const witness = of(cluster.member(2));
  await witness.admin().restore(await witness.backUp());
  await cluster.member(3).client.removeMember('n2');
  await cluster.until(() => cluster.member(3).get(ClusterState).trustedMembers.length === 2);
  expect([...ranOn(1), ...ranOn(2)]).toEqual([]);
});

it('runs only the bootstrap hook if an operator bootstraps it', async () => {
  @Injectable()
  class Seed extends Recorder {
    @OnStart() start() {
      this.record('start');
    }
    @OnPostBootstrap() seed() {
      this.record('postBootstrap');
    }
  }
  const { get } = await startMember({ providers: [Seed] }, {}, { witness: true });
  expect([...records.get(get(ClusterState).paths.root)]).toEqual(['postBootstrap']);
});
