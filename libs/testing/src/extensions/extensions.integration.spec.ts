import { DqliteDataSource } from '@microcluster/dqlite';
import {
  ClusterBus,
  ClusterEvents,
  ClusterState,
  DATABASE_EPOCH_SQL,
  Metrics,
} from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { expect, it } from 'vitest';
import { TestCluster } from '../index.js';
import { Audit, AUDIT_MIGRATIONS, auditApplication } from './audit.fixture.js';

const release = (migrations) =>
  auditApplication(migrations === undefined ? [] : [{ name: 'audit', migrations }]);
const [V1, V2] = [AUDIT_MIGRATIONS.slice(0, 1), AUDIT_MIGRATIONS];
const sql = (member, text) => member.get(DqliteDataSource).query(text);
const diagnose = async (member, wanted = 'versions') =>
  (await new Microcluster(member.stateDir).diagnose()).findings.filter(
    ({ check }) => check === wanted,
  );

it('upgrades the tables of a feature only when no member has the old version', async () => {
  const installed = { n1: V1, n2: V1, n3: undefined, n4: V2 };
  await using cluster = await TestCluster.create(({ name }) => release(installed[name]), {
    members: 4,
    form: false,
  });
  const restart = async (number, migrations) => {
    installed[`n${number}`] = migrations;
    await cluster.stop(number);
    await cluster.start(number);
  };
  await cluster.bootstrap(1);
  await cluster.join(2);
  await cluster.join(3);
  await expect(cluster.join(4)).rejects.toThrow('newer version of a feature than n1, n2');
  await expect
    .poll(() => diagnose(cluster.member(1)))
    .toMatchObject([{ problem: 'n3 lacks features that other members have: audit' }]);

  // The dry run finds a faulty migration while the others still serve.
  const faulty = [...V1, (executor) => executor.execute('DROP TABLE missing')];
  await expect(restart(2, faulty)).rejects.toThrow('no such table: missing');

  const waiting = restart(2, V2);
  await expect
    .poll(() => diagnose(cluster.member(1)))
    .toMatchObject([
      {
        problem: "The upgrade is waiting for n1, which has an older version of a library's tables",
      },
    ]);
  expect((await cluster.member(2).client.clusterMembers()).map(({ status }) => status)).toEqual([
    'NEEDS UPGRADE',
    'UPGRADING',
    'UPGRADING',
  ]);
  await sql(cluster.member(1), `INSERT INTO audit VALUES ('during the upgrade')`);
  await restart(1, V2);
  await waiting;
  expect(await sql(cluster.member(3), 'SELECT * FROM audit')).toEqual([
    { entry: 'during the upgrade', actor: 'unknown' },
  ]);
  await expect(restart(3, V1)).rejects.toThrow(
    'The database has version 2 of the feature "audit", but this release has only version 1',
  );
});

it('advances the epoch once after a recovery', async () => {
  await using cluster = await TestCluster.create(release(V1), { members: 1 });
  const member = cluster.member(1);
  const epochAfterRestart = async (whileStopped = () => undefined) => {
    await cluster.stop(1);
    await whileStopped(new Microcluster(member.stateDir));
    await cluster.start(1);
    return (await sql(member, `SELECT ${DATABASE_EPOCH_SQL} AS epoch`))[0].epoch;
  };
  const epoch = await epochAfterRestart(async (admin) =>
    admin.recoverFromQuorumLoss(await admin.getDqliteClusterMembers()),
  );
  expect(epoch).toBeGreaterThanOrEqual(3_600);
  expect(await epochAfterRestart()).toBe(epoch);
});

it('delivers messages in order, reports every loss, and bounds its queues', async () => {
  await using cluster = await TestCluster.create(release(V1), { network: true });
  const [first, second, third] = cluster.members;
  const bus = first.get(ClusterBus);
  const received = (member) => member.get(Audit).received.map(([, data]) => data);

  const numbers = Array.from({ length: 2_000 }, (_, at) => at);
  for (const number of numbers) bus.emit('audit.entry', number);
  bus.emit('audit.entry', 'private', { to: { member: 'n2' } });
  bus.emit('audit.entry', 'last');
  await expect
    .poll(() => cluster.members.map((member) => received(member).at(-1)))
    .toEqual(['last', 'last', 'last']);
  expect(received(second)).toEqual([...numbers, 'private', 'last']);
  expect(received(third)).toEqual([...numbers, 'last']);
  expect(cluster.members.flatMap((member) => member.get(Audit).gaps)).toEqual([]);

  const events = [];
  third.get(ClusterEvents).on('feature', (event) => events.push(event));
  first
    .get(ClusterEvents)
    .publish({ feature: 'audit', name: 'rotated', message: 'The log was rotated' });
  await expect
    .poll(() => events)
    .toMatchObject([{ member: 'n1', feature: 'audit', name: 'rotated', data: {} }]);
  const reply = await first
    .get(ClusterState)
    .askMember('n2', (client) => client.request('POST', '/core/features/audit/entries/1'));
  expect(reply).toMatchObject({ member: 'n1' });
  for (const member of cluster.members)
    member.get(Audit).findings = () => [
      { severity: 'info', scope: 'cluster', problem: member.name, repair: '' },
    ];
  expect(await diagnose(first, 'audit')).toMatchObject([{ member: '' }]);

  // Nothing is sent within one turn of the event loop, so these overflow the queue. No later message reveals the loss.
  for (let at = 0; at < 24; at += 1)
    bus.emit('audit.entry', Buffer.alloc(3 * 1024 * 1024), { to: { member: 'n2' } });
  await expect.poll(() => second.get(Audit).gaps).toEqual(['n1']);
  expect(received(second).filter(Buffer.isBuffer)).toHaveLength(21);
  expect(await first.get(Metrics).text()).toContain(
    'microcluster_bus_messages_total{event="dropped"} 3',
  );

  await cluster.stop(3);
  await expect.poll(() => bus.unreachableMembers).toEqual(['n3']);
  const droppedFor = (member) =>
    new Promise((onSettled) => bus.emit('audit.entry', 'lost', { to: { member }, onSettled }));
  expect(await Promise.all(['n1', 'n2', 'n3', 'typo'].map(droppedFor))).toEqual([
    [],
    [],
    ['n3'],
    ['typo'],
  ]);
  await expect.poll(() => first.get(Metrics).text()).toContain('{event="dropped"} 5');
  await cluster.start(3);
  await expect.poll(() => third.get(Audit).gaps).toEqual(['n1']);
  expect(received(third)).toEqual([]);

  // A removed member neither sends nor receives.
  third.get(ClusterBus).emit('audit.entry', 'from n3', { to: 'others' });
  await expect.poll(() => received(first).at(-1)).toBe('from n3');
  await first.client.removeMember('n3');
  await expect
    .poll(() => third.get(ClusterState).databaseStatus.text)
    .toContain('not yet initialized');
  await expect
    .poll(() => first.get(Metrics).text())
    .not.toContain('microcluster_bus_connected{member="n3"}');
  third.get(ClusterBus).emit('audit.entry', 'after the removal', { to: 'others' });
  second.get(ClusterBus).emit('audit.entry', 'from n2', { to: 'others' });
  await expect.poll(() => received(first).slice(-2)).toEqual(['from n3', 'from n2']);
  expect(received(third)).toEqual([]);
});
