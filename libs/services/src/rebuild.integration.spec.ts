/** A cluster that awaits a restore, with an application that records its work. */
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  CliCommand,
  CliGroup,
  ClusterState,
  CoreApi,
  Health,
  OnDatabaseOpen,
  OnHeartbeat,
  OnPostBootstrap,
  OnPostJoin,
  OnStart,
  ReadinessCheck,
  ServeUnix,
  type HookContext,
} from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { TestCluster, type TestMember } from '@microcluster/testing';
import { Controller, Get, Injectable } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { expect, it, onTestFinished } from 'vitest';
import { Device, release } from './changes/changes.fixture.js';
import { ClusterChangesModule, OnChange } from './changes/index.js';
import { ClusterLocksModule, Singleton } from './locks/index.js';
import { appModule } from './services.fixture.js';

const AWAITED = { status: 503, reason: 'RESTORE_AWAITED' };
const POLL = { timeout: 30_000 };

@Injectable()
@CliGroup('work', 'The application')
class Work {
  readonly ran = new Set<string>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly database: DataSource,
    private readonly state: ClusterState,
  ) {}

  async onModuleInit() {
    this.timer = setInterval(() => void this.count('timer').catch(() => undefined), 100);
    await this.count('onModuleInit');
  }
  async onModuleDestroy() {
    clearInterval(this.timer);
    await this.count('onModuleDestroy').catch(() => undefined);
  }
  @OnPostBootstrap() @OnPostJoin() async setUp({ state }: HookContext) {
    await this.count(state.awaitsRestore ? 'setup for a restore' : 'setup');
  }
  @OnStart() async start() {
    if (this.state.databaseStatus.open) await this.count('start');
  }
  @OnDatabaseOpen() open() {
    return this.count('databaseOpen');
  }
  @OnChange(Device) reload() {
    return this.count('change');
  }
  @OnHeartbeat() beat() {
    this.ran.add('heartbeat');
  }
  @Singleton() lead() {
    this.ran.add('singleton');
  }
  @ReadinessCheck('device') check() {
    this.ran.add('readiness');
  }
  @CliCommand('run', { description: 'Run' }) run() {
    this.ran.add('command');
  }

  private async count(what: string): Promise<void> {
    this.ran.add(`${what} saw ${await this.database.manager.count(Device)}`);
  }
}

@Controller('1.0/name')
@CoreApi()
@ServeUnix()
class NameController {
  @Get() name() {
    return 'served';
  }
}

async function startMachines(members: number, settings = {}): Promise<TestCluster> {
  const [metadata, daemon] = release({
    imports: [ClusterChangesModule.forRoot(), ClusterLocksModule.forRoot()],
    providers: [Work],
  });
  const application = () => appModule({ ...metadata, controllers: [NameController] }, daemon);
  const cluster = await TestCluster.create(application, { members, form: false, daemon: settings });
  onTestFinished(() => cluster.close());
  return cluster;
}

const control = ({ stateDir }: TestMember) => new Microcluster(stateDir);
const rebuild = (member: TestMember) => control(member).rebuildCluster(member.name, member.address);
const ranOn = (member: TestMember) => [...member.get(Work).ran];
const route = ({ client }: TestMember) => client.request('GET', '/1.0/name');
const startEmpty = ({ client }: TestMember) =>
  client.request('POST', '/core/1.0/rebuild/start-empty');

it('runs no work until a restore, and then starts every member on the restored data', async () => {
  const lost = await startMachines(1);
  await lost.bootstrap(1);
  await lost.member(1).get(DataSource).manager.insert(Device, { id: 1 });
  const cluster = await startMachines(3);
  const [n1, n2, n3] = cluster.members;
  const backup = join(cluster.directory, 'last.mcb');
  await control(lost.member(1)).backUp(backup);
  await lost.close();

  await rebuild(n1);
  await cluster.join(2);
  await cluster.join(3);
  const stopped = n3.get(Work);
  await cluster.stop(2);
  await cluster.start(2);
  await cluster.stop(3);
  await expect(
    n1.client.request('POST', '/core/control/restore', { body: Buffer.from('not a backup') }),
  ).rejects.toMatchObject({ status: 400 });

  for (const member of [n1, n2]) {
    await member.client.ready();
    await expect(route(member)).rejects.toMatchObject(AWAITED);
    await expect(
      member.client.request('POST', '/core/control/commands/work/run', {
        body: { args: [], options: {} },
      }),
    ).rejects.toMatchObject(AWAITED);
    const { checks } = await member.get(Health).ready();
    expect(checks.filter(({ status }) => status !== 'ok')).toMatchObject([{ name: 'rebuild' }]);
  }
  expect(await n2.client.request('GET', '/core/1.0/overview')).toMatchObject({
    awaits_restore: true,
  });
  const { findings } = await control(n1).diagnose();
  expect(findings.filter(({ problem }) => problem.includes('restore'))).toMatchObject([
    { check: 'rebuild', member: '' },
  ]);
  expect(ranOn(n1)).toEqual(['setup for a restore saw 0']);
  expect(ranOn(n2)).toEqual([]);
  expect([...stopped.ran]).toEqual(['setup for a restore saw 0']);

  // The bootstrap hook of n1 has seen the empty database, whereas n2 has restarted since its join.
  expect(await control(n1).restore(backup)).toMatchObject({ restartMembers: [n1.name] });
  await cluster.start(3);

  await expect
    .poll(() => n1.get(DataSource).query('SELECT member_id FROM core_pending_restores'), POLL)
    .toEqual([{ member_id: 1 }]);
  const started = ['onModuleInit', 'timer', 'databaseOpen', 'change'].map((it) => `${it} saw 1`);
  for (const member of cluster.members) {
    const expected = member === n1 ? started : [...started, 'start saw 1'];
    await expect.poll(() => ranOn(member), POLL).toEqual(expect.arrayContaining(expected));
    await control(member).ready();
    expect(await route(member)).toBe('served');
    expect(ranOn(member).filter((it) => /^(?!setup).* saw 0/.test(it))).toEqual([]);
  }
  await expect.poll(() => cluster.members.flatMap(ranOn), POLL).toContain('singleton');
  await expect(startEmpty(n1)).rejects.toMatchObject({ status: 409 });
}, 180_000);

it('rejects a joiner of an earlier release until an administrator starts empty', async () => {
  const cluster = await startMachines(2);
  const [n1, n2] = cluster.members;
  await rebuild(n1);
  // Before a join, the certificate has the host's name.
  const { name, serverCertificate } = n2.get(ClusterState);
  const token = await n1.client.issueToken({ name, expire_after: 0n });
  const [row] = await n1.client.clusterMembers();
  const joiner = {
    ...row,
    name,
    address: n2.address,
    certificate: serverCertificate,
    secret: JSON.parse(Buffer.from(token, 'base64').toString()).secret,
  };

  await expect(n1.client.addMember(joiner)).rejects.toThrow('upgrade that machine');
  expect(await n1.client.clusterMembers()).toHaveLength(1);

  await startEmpty(n1);
  await control(n1).ready();

  expect(await route(n1)).toBe('served');
  expect(ranOn(n1)).toContain('onModuleInit saw 0');
  await n1.client.addMember(joiner);
}, 120_000);

it('lets keepalived take the virtual address only after the wait', async () => {
  const address = await freeAddress();
  const [n1] = (await startMachines(1, { metrics: { address } })).members;
  const holderCheck = async () => (await fetch(`http://${address}/livez?virtual-address`)).status;

  await rebuild(n1);
  expect(await holderCheck()).toBe(503);

  await startEmpty(n1);
  expect(await holderCheck()).toBe(200);
}, 120_000);

it('forgets the wait when the member is reset', async () => {
  const cluster = await startMachines(1);
  const [n1] = cluster.members;
  await rebuild(n1);

  await n1.client.request('POST', '/core/control/reset', { body: { name: n1.name, force: false } });
  await cluster.until(() => n1.get(ClusterState).databaseStatus.text.includes('not yet init'));
  await cluster.bootstrap(1);

  expect(await route(n1)).toBe('served');
  expect(ranOn(n1)).toEqual(expect.arrayContaining(['setup saw 0', 'onModuleInit saw 0']));
}, 120_000);
