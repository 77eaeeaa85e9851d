/** Watches and handlers on real members that restart, die and are cut off. */
import { expand } from '@microcluster/nest';
import { expect, it } from 'vitest';
import { captureLog, of } from '../services.fixture.js';
import {
  CREATE_DEVICES,
  currentCursor,
  Device,
  ids,
  insertDevices,
  provider,
  startReleases,
  statements,
  watch,
} from './changes.fixture.js';
import { OnChange, Reconcile } from './index.js';

/** Handlers that record what they read. */
function recorders() {
  const [reconciled, rendered] = [new Map(), new Map()];
  const providers = [
    provider(Reconcile(Device), async ({ key }, { db }) => {
      reconciled.set(key.id, (await db.manager.findOneBy(Device, key))?.status);
    }),
    provider(
      OnChange([Device]),
      async (_, { db, cluster }) => {
        const devices = await db.manager.find(Device);
        rendered.set(cluster.name, devices.map(({ status }) => status).join());
      },
      'Renderer',
    ),
  ];
  return { providers, reconciled, files: () => [...rendered.values()] };
}

const setStatus = ({ db }, status) => db.manager.save(Device, { id: 1, status });

it('sees every change with local reads as the default', async () => {
  const { providers, reconciled, files } = recorders();
  const typeorm = { consistency: 'local', maxStalenessMs: Infinity };
  const { cluster } = await startReleases({ providers, typeorm }, { network: true });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader);
  const next = watch(of(follower));
  await next();

  for (let round = 0; round < 20; round += 1) {
    const status = `v${round}`;
    const pending = next();
    await setStatus(of(leader), status);

    expect(await of(follower).db.manager.findBy(Device, (await pending).keys)).toMatchObject([
      { status },
    ]);
    await expect
      .poll(() => [reconciled.get(1), ...files()], { interval: 5 })
      .toEqual([status, status, status, status]);
  }
});

it('continues through a failover, fails in a partition, and converges after it', async () => {
  captureLog();
  const { providers, reconciled, files } = recorders();
  const daemon = { timeouts: { statement: 10_000 } };
  const { cluster } = await startReleases({ providers }, { network: true, daemon });
  const leader = await cluster.leader();
  const [one, other] = cluster.members.filter((member) => member !== leader);
  const [isolated, surviving] = [watch(of(leader)), watch(of(one))];
  const { cursor } = await isolated();
  await surviving();
  const [failure, batch] = [isolated().catch((error) => error), surviving()];

  cluster.partition([leader.number], [one.number, other.number]);
  await of(other).db.retrying(() => setStatus(of(other), 'new'), { idempotent: true });

  expect(ids(await batch)).toEqual([1]);
  expect(await failure).toMatchObject({ driverError: { name: 'DqliteError' } });
  expect(ids(await watch(of(other), { after: cursor })())).toEqual([1]);
  await expect.poll(() => reconciled.get(1)).toBe('new');
  // The partition outlasts the log.
  await of(other).sql(insertDevices(2, 2));
  await of(other).db.transaction(async (manager) => {
    await manager.query(
      `INSERT INTO cluster_changes SELECT max(revision) + 100000, '', NULL FROM cluster_changes`,
    );
    await manager.query('DELETE FROM devices WHERE id = 2');
  });
  cluster.heal();
  await expect.poll(files).toEqual(['new', 'new', 'new']);
  expect(ids(await watch(of(leader), { after: cursor })())).toBe('reset');
}, 120_000);

it('is added in an online upgrade, and sees the writes of members without it', async () => {
  const old = { imports: [], migrations: [CREATE_DEVICES] };
  const { providers, reconciled } = recorders();
  const { cluster, restart } = await startReleases(old);
  const oldMember = of(cluster.member(3));
  await setStatus(oldMember, 'before');

  const upgraded = await restart(1, { providers });
  await expect.poll(() => reconciled.get(1)).toBe('before');
  const next = watch(upgraded);
  await next();
  await setStatus(oldMember, 'during');

  expect(ids(await next())).toEqual([1]);
  await expect.poll(() => reconciled.get(1)).toBe('during');
  const after = await currentCursor(upgraded);
  const later = [expand(statements('ALTER TABLE devices ADD COLUMN owner'))];
  const newest = await restart(2, { providers, later });
  await oldMember.sql(`UPDATE devices SET owner = 'ann'`);
  expect(ids(await watch(newest, { after })())).toEqual([1]);
  await setStatus(await restart(1, old), 'rolled back');
  await expect.poll(() => reconciled.get(1)).toBe('rolled back');
}, 120_000);

it('rejects an upgrade whose handler has no watched table, before it migrates', async () => {
  const old = { imports: [], migrations: [CREATE_DEVICES] };
  const { cluster, restart } = await startReleases(old, { members: 2 });
  const migrations = [CREATE_DEVICES, statements('DROP TABLE log')];

  await expect(restart(1, { providers: recorders().providers, migrations })).rejects.toThrow(
    /nothing was changed.*expand\(watchTable\('devices', { columns/,
  );

  const { sql } = await restart(1, old);
  expect(await sql('SELECT * FROM log')).toEqual([]);
  expect(cluster.running).toHaveLength(2);
}, 120_000);

it('keeps a bounded log while no member runs the module, and delivers its deletes later', async () => {
  const { providers, reconciled } = recorders();
  const { restart } = await startReleases({}, { members: 1 });
  for (const id of [2, 3]) {
    const { sql } = await restart(1, { imports: [] });
    await sql(insertDevices(1, id));
    await sql('DELETE FROM devices');
    await restart(1, { providers });
    await expect.poll(() => reconciled.has(id)).toBe(true);
  }

  const { sql } = await restart(1, { imports: [] });
  await sql(insertDevices(1, 100_500));

  expect(await sql('SELECT count(*) AS n FROM cluster_changes')).toEqual([{ n: 100_000 }]);
}, 120_000);

it('resumes after a restart, and resets after a recovery', async () => {
  const { providers, reconciled } = recorders();
  const { restart, first } = await startReleases({ providers }, { members: 1 });
  const [after, admin] = [await currentCursor(first), first.admin()];
  await setStatus(first, 'a');
  await expect.poll(() => reconciled.get(1)).toBe('a');
  expect(ids(await watch(await restart(1, { providers }), { after })())).toEqual([1]);

  const recovered = await restart(1, { providers }, async () => {
    reconciled.clear();
    await admin.recoverFromQuorumLoss(await admin.getDqliteClusterMembers());
  });

  expect(ids(await watch(recovered, { after })())).toBe('reset');
  await expect.poll(() => reconciled.get(1)).toBe('a');
}, 120_000);

it('watches the tables of a backup from before the upgrade', async () => {
  const { providers, reconciled } = recorders();
  const old = { imports: [], migrations: [CREATE_DEVICES] };
  const { restart, first } = await startReleases(old, { members: 1 });
  await setStatus(first, 'backed up');
  const backup = await first.backUp();
  const member = await restart(1, { providers });
  await setStatus(member, 'newer');
  await expect.poll(() => reconciled.get(1)).toBe('newer');

  await member.admin().restore(backup);

  await expect.poll(() => reconciled.get(1)).toBe('backed up');
  const next = watch(member);
  await next();
  await member.sql('UPDATE devices SET status = status');
  await member.sql(insertDevices(2, 2));
  expect(ids(await next())).toEqual([2]);
  expect(await member.findings()).toEqual([]);
}, 120_000);
