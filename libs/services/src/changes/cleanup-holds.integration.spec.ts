/** A new cluster keeps the external resources that it finds, until it has evidence that they are orphans. */
import { MicroclusterModule, OnPostBootstrap } from '@microcluster/nest';
import { describe, expect, it } from 'vitest';
import { captureLog, deferred, of } from '../services.fixture.js';
import {
  CREATE_DEVICES,
  Device,
  insertDevices,
  NAME,
  provider,
  start,
  startReleases,
  withDevices,
} from './changes.fixture.js';
import { CHANGES_FEATURE } from './changes.module.js';
import { ChangeFeed, ExternalKeys, Reconcile } from './index.js';
import { RESTART_LISTINGS } from './reconciler-jobs.js';

/** An external system that has the resources `ids`, with the providers that manage it. */
function system(...ids: number[]) {
  const resources = new Set(ids);
  const keys = () => [...resources].map((id) => ({ id }));
  const sync = async ({ key }, { db }) =>
    (await db.manager.existsBy(Device, key)) ? resources.add(key.id) : resources.delete(key.id);
  const reconciler = (name?) => provider(Reconcile(Device), sync, name);
  const lister = (list = keys, name = 'Lister') => provider(ExternalKeys(Device), list, name);
  /** The resources once the reconcilers are idle. */
  const settled = async (member) => {
    await expect
      .poll(() => member.get(ChangeFeed).waitForReconcilers(Device), { timeout: 60_000 })
      .toEqual({ failed: [], timedOut: false });
    return [...resources].toSorted((a, b) => a - b);
  };
  const resynced = (member) => member.sql(RESTART_LISTINGS).then(() => settled(member));
  const providers = [reconciler(), lister()];
  return { resources, keys, reconciler, lister, providers, settled, resynced };
}

const seed = provider(OnPostBootstrap(), (_, { db }) => db.query(insertDevices(1, 1)), 'Seed');
const WITHOUT_MODULE = { imports: [], migrations: [CREATE_DEVICES] };

/** A backup of another cluster, which has the devices 7 and 8. */
async function backupOf(application) {
  const member = await start(application);
  await member.sql(insertDevices(7, 8));
  if (application.providers) await member.get(ChangeFeed).waitForReconcilers(Device);
  return member.backUp();
}

describe('a new cluster that finds resources', () => {
  it.each([
    ['a migration', withDevices(1), []],
    ['a hook', {}, [seed]],
  ])('keeps them although %s has seeded a row, until the confirmation', async (_, app, seeds) => {
    const { providers, settled, resynced } = system(7, 8);
    const member = await start({ ...app, providers: [...providers, ...seeds] });
    expect(await settled(member)).toEqual([1, 7, 8]);
    await member.sql(insertDevices(2, 3));
    await member.sql('DELETE FROM devices WHERE id = 1');
    expect(await resynced(member)).toEqual([2, 3, 7, 8]);
    expect(await member.findings()).toMatchObject([
      {
        severity: 'warning',
        problem: expect.stringMatching(/"devices".*: 7; 8$/),
        repair: expect.stringContaining('microctl reconcilers confirm-cleanup devices'),
      },
    ]);
    await expect(member.command('reconcilers confirm-cleanup', 'log')).rejects.toThrow(
      'no @ExternalKeys() method for the table "log"',
    );

    await member.command('reconcilers confirm-cleanup', 'Devices');

    expect(await settled(member)).toEqual([2, 3]);
    expect(await member.findings()).toEqual([]);
  });

  it('keeps them through failovers and an upgrade that renames the methods', async () => {
    const { providers, reconciler, lister, keys, settled } = system(7);
    const { cluster, first, restart } = await startReleases({ providers });
    expect(await settled(first)).toEqual([7]);
    const next = { version: '2.0.0', providers: [reconciler('Sync'), lister(keys, 'List')] };
    for (const number of [1, 2, 3]) await restart(number, next);
    const member = of(cluster.member(1));
    expect(await settled(member)).toEqual([7]);
    expect(await member.findings()).toHaveLength(1);
  });

  it('keeps them through a recovery', async () => {
    const { providers, settled } = system(7);
    const { first, restart } = await startReleases({ providers }, { members: 1 });
    const admin = first.admin();
    await settled(first);
    const member = await restart(1, { providers }, async () => {
      await admin.recoverFromQuorumLoss(await admin.getDqliteClusterMembers());
    });
    expect(await member.sql('SELECT 1 FROM core_database_epoch WHERE epoch > 0')).toHaveLength(1);
    expect(await settled(member)).toEqual([7]);
  });

  it('keeps them if their listing fails at first, while another method finds nothing', async () => {
    captureLog();
    const { reconciler, lister, keys, settled } = system(7);
    let isDown = true;
    const list = () => (isDown ? Promise.reject(new Error('Offline')) : keys());
    const providers = [reconciler(), lister(list), lister(() => [], 'Other')];
    const member = await start({ providers });
    expect((await member.get(ChangeFeed).waitForReconcilers(Device)).failed).toHaveLength(1);
    await member.sql(insertDevices(1, 1));
    isDown = false;
    expect(await settled(member)).toEqual([1, 7]);
  });

  it('keeps them if a later listing misses them', async () => {
    const { providers, resources, settled, resynced } = system(7);
    const member = await start({ providers });
    await settled(member);
    resources.clear();
    await resynced(member);
    expect(await member.findings()).toEqual([]);
    resources.add(7);
    expect(await resynced(member)).toEqual([7]);
  });

  it('keeps them after a restore of its own backup', async () => {
    const { providers, settled } = system(7);
    const member = await start({ providers });
    await member.admin().restore(await member.backUp());
    expect(await settled(member)).toEqual([7]);
  });

  it.each([
    ['with the method', { providers: system().providers }],
    ['without the method', {}],
    ['without the module', WITHOUT_MODULE],
  ])('cleans up after a restore from a cluster %s', async (_, application) => {
    const backup = await backupOf(application);
    const { providers, settled } = system(7, 8, 9);
    const member = await start({ providers });
    expect(await settled(member)).toEqual([7, 8, 9]);
    await member.admin().restore(backup);
    expect(await settled(member)).toEqual([7, 8]);
    expect(await member.findings()).toEqual([]);
  });

  it('cleans up only after an import that fills the table', async () => {
    const file = await backupOf(WITHOUT_MODULE);
    const empty = await (await start(WITHOUT_MODULE)).backUp();
    const { providers, settled, resynced } = system(7, 8, 9);
    const member = await start({ providers });
    await member.admin().importDatabase(empty);
    await member.sql(insertDevices(7, 7));
    await member.admin().importDatabase(file, { exclude: ['devices'] });
    await member.admin().importDatabase(await member.backUp(), { replace: true });
    expect(await resynced(member)).toEqual([7, 8, 9]);
    await member.admin().importDatabase(file, { replace: true });
    expect(await settled(member)).toEqual([7, 8]);
  });

  it.each([
    ['the method', { providers: [seed] }, [1, 7]],
    ['the module', WITHOUT_MODULE, [7]],
    ['the table', { imports: [], entities: [], migrations: [] }, [7]],
  ])('keeps them at an upgrade that adds %s', async (_, old, expected) => {
    const { providers, settled } = system(7);
    const { restart } = await startReleases(old, { members: 1 });
    expect(await settled(await restart(1, { version: '2.0.0', providers }))).toEqual(expected);
  });
});

describe('a new cluster that finds nothing', () => {
  it('cleans up later orphans', async () => {
    const { providers, resources, settled, resynced } = system();
    const member = await start({ providers });
    await settled(member);
    resources.add(7);
    expect(await resynced(member)).toEqual([]);
  });

  it('does not report the resource of a row that it has deleted', async () => {
    const { reconciler, lister, keys, resources, settled, resynced } = system();
    const isUp = deferred();
    const member = await start({ providers: [reconciler(), lister(() => isUp.then(keys))] });
    await member.sql(insertDevices(1, 1));
    await expect.poll(keys).toHaveLength(1);
    await member.command('queue pause', NAME);
    await member.sql('DELETE FROM devices');
    isUp.resolve();
    await expect
      .poll(() =>
        member.sql(
          `SELECT 1 FROM cluster_jobs WHERE name LIKE '%Lister.run' AND finished_at IS NULL`,
        ),
      )
      .toEqual([]);
    await member.command('queue resume', NAME);
    await settled(member);
    expect(await member.findings()).toEqual([]);
    resources.add(7);
    expect(await resynced(member)).toEqual([]);
  });
});

describe('a cluster that is in use', () => {
  it.each([
    ['the method', {}],
    ['the module', WITHOUT_MODULE],
  ])('cleans up after an upgrade that adds %s', async (_, old) => {
    const { providers, settled } = system(7);
    const { first, restart } = await startReleases(old, { members: 1 });
    await first.sql(insertDevices(1, 1));
    await restart(1, old);
    expect(await settled(await restart(1, { version: '2.0.0', providers }))).toEqual([1]);
  });

  it('cleans up with the schema and the backups of version 0.3, even if the table is empty', async () => {
    const { providers, settled } = system(7);
    const migrations = CHANGES_FEATURE.migrations.slice(0, 3);
    const old = { imports: [MicroclusterModule.forFeature({ ...CHANGES_FEATURE, migrations })] };
    const { first, restart } = await startReleases(old);
    const backup = await first.backUp();
    expect(await settled(await restart(1, { providers }))).toEqual([]);

    const rebuilt = system(7);
    const member = await start({ providers: rebuilt.providers });
    await member.admin().restore(backup);
    expect(await rebuilt.settled(member)).toEqual([]);
  });
});
