/** The reconcilers run for the rows that a restore removes. */
import { expect, it, vi } from 'vitest';
import { captureLog, deferred, of } from '../services.fixture.js';
import {
  CREATE_DEVICES,
  Device,
  insertDevices,
  provider,
  start,
  startReleases,
  statements,
} from './changes.fixture.js';
import { ClusterChangesModule, Reconcile, watchTable } from './index.js';
import { ReconcilerJobs } from './reconciler-jobs.js';

const NAME = 'reconcile:devices:Handler.run';

function recorder() {
  const seen = new Set();
  const providers = [provider(Reconcile(Device), ({ key }) => void seen.add(key.id))];
  return { seen, providers };
}

const logged = (member) =>
  member.sql('SELECT source, row_key FROM cluster_changes WHERE row_key IS NOT NULL ORDER BY 1, 2');
const untilStarted = (member) =>
  expect.poll(() => member.sql('SELECT name FROM cluster_reconcilers')).toHaveLength(1);

/** Keeps the reconciler from reading the log until the result is resolved. */
function holdLog(member) {
  const held = deferred();
  const jobs = member.get(ReconcilerJobs);
  const addDue = jobs.addDue.bind(jobs);
  vi.spyOn(jobs, 'addDue').mockImplementation((...args) => held.then(() => addDue(...args)));
  return held;
}

it('runs for removed rows, and for deleted rows whose job or log entry was pending', async () => {
  const { seen, providers } = recorder();
  const member = await start({ providers });
  const unfinished = () => member.sql('SELECT id FROM cluster_jobs WHERE finished_at IS NULL');
  await member.sql(insertDevices(1, 1));
  const backup = await member.backUp();
  await member.sql(insertDevices(2, 5));
  await member.sql('DELETE FROM devices WHERE id = 5');
  await expect.poll(() => seen.size).toBe(5);
  await expect.poll(unfinished).toEqual([]);
  await member.command('queue pause', NAME);
  await member.sql('DELETE FROM devices WHERE id = 3');
  await expect.poll(unfinished).toHaveLength(1);
  const held = holdLog(member);
  await member.sql('DELETE FROM devices WHERE id = 4');
  seen.clear();

  await member.admin().restore(backup);
  await member.admin().restore(backup);
  held.resolve();

  expect((await logged(member)).map(({ row_key: key }) => key)).toEqual(['2', '3', '4']);
  await member.command('queue resume', NAME);
  await expect.poll(() => [...seen].toSorted()).toEqual([1, 2, 3, 4]);
});

it('runs for all former rows if the backup predates the table and the module', async () => {
  const { seen, providers } = recorder();
  const first = statements('CREATE TABLE other (a)');
  const old = { imports: [], entities: [], migrations: [first] };
  const { cluster, restart } = await startReleases(old, { members: 1 });
  const backup = await of(cluster.member(1)).backUp();
  const migrations = [first, CREATE_DEVICES, watchTable('devices')];
  const imports = [ClusterChangesModule.forRoot()];
  const member = await restart(1, { imports, providers, migrations });
  await member.sql(insertDevices(1, 2));
  await expect.poll(() => seen.size).toBe(2);
  seen.clear();

  await member.admin().restore(backup);

  await expect.poll(() => [...seen].toSorted()).toEqual([1, 2]);
});

it('logs composite keys, and none of a table that is gone or has another key', async () => {
  const tables = ['kept', 'gone', 'rekeyed'];
  const later = tables.flatMap((name) => [
    statements(`CREATE TABLE ${name} (a TEXT, b BLOB, PRIMARY KEY (b, a)) WITHOUT ROWID`),
    watchTable(name),
  ]);
  const member = await start({ later });
  const original = await member.backUp();
  for (const event of ['insert', 'update', 'key', 'delete'])
    await member.sql(`DROP TRIGGER cluster_changes_gone_${event}`);
  await member.sql('ALTER TABLE rekeyed RENAME a TO c');
  await member.sql('DROP TRIGGER cluster_changes_rekeyed_insert');
  const backup = await member.backUp();
  await member.admin().restore(original);
  for (const name of tables) await member.sql(`INSERT INTO ${name} VALUES ('it''s', x'00')`);

  await member.admin().restore(backup);

  expect(await logged(member)).toEqual([{ source: 'kept', row_key: "X'00','it''s'" }]);
});

it('warns if the keys do not fit in the log, and prefers those of reconciled tables', async () => {
  const log = captureLog();
  const later = [statements('CREATE TABLE alerts (id INTEGER PRIMARY KEY)'), watchTable('alerts')];
  const member = await start({ providers: recorder().providers, later });
  await untilStarted(member);
  const backup = await member.backUp();
  const held = holdLog(member);
  await member.sql('INSERT INTO alerts VALUES (1)');
  await member.sql(insertDevices(1, 110_000));

  await member.admin().restore(backup);
  held.resolve();

  expect(
    await member.sql('SELECT source, count(*) AS count FROM cluster_changes GROUP BY source'),
  ).toEqual([{ source: 'devices', count: 90_000 }]);
  expect(log).toContainEqual(expect.stringContaining('removes 110000 reconciled rows'));
});

it("runs for this cluster's member IDs, and logs none of the backup's", async () => {
  const { seen, providers } = recorder();
  const create = statements(
    'CREATE TABLE devices (id INTEGER PRIMARY KEY REFERENCES core_cluster_members, firmware TEXT, status TEXT)',
  );
  const migrations = [create, watchTable('devices')];
  const { first: lost } = await startReleases({ migrations }, { members: 2 });
  await lost.sql('INSERT INTO devices (id, status) SELECT id, name FROM core_cluster_members');
  const backup = await lost.backUp();
  const { cluster } = await startReleases({ migrations, providers }, { members: 2, form: false });
  await cluster.bootstrap(2);
  const spare = of(cluster.member(2));

  const { orphanedRows } = await spare.admin().restore(backup);

  expect(orphanedRows).toEqual([expect.stringContaining('delete 1 row of "devices" (id=1)')]);
  expect(await logged(spare)).toEqual([]);
  await expect.poll(() => [...seen]).toEqual([1]);
});
