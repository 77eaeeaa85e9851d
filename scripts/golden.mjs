/**
 * Writes the golden state directories and backups of a release, which every later version must be able to open:
 *
 *   node scripts/golden.mjs [--name FOLDER] [--checkout DIR] [--cluster]
 *
 * `--checkout` is a built checkout whose `microd` and `microctl` write the files; the default is this one. `--name` is
 * the new folder in test/golden; the default is the version of that checkout. `--cluster` writes a stopped cluster of three
 * to test/golden/clusters instead. test/golden/README.md lists the files.
 */
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { Member } from './demo/member.mjs';
import { waitFor } from './demo/wait.mjs';
import { CLUSTER_ADDRESSES, recordCluster } from './golden/cluster.mjs';
import {
  createApiToken,
  expectLock,
  SERVICE_QUERIES,
  SERVICE_SETTINGS,
  useServices,
} from './golden/services.mjs';
import { exitWithError } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { root } from './setup.mjs';
import { run } from '../libs/engine/support/run.mjs';

const TIMEOUT_MS = 60_000;
/** No other test uses these loopback addresses, so the test can open copies at them. */
const ADDRESSES = {
  dqlite: '127.87.65.1:18443',
  spare: '127.87.65.2:18443',
  sqlite: '127.87.65.3:18443',
};
const MANAGEMENT_PORT = 18_444;
const ITEMS = ['anvil', 'bellows', 'crucible'];
/** A new member takes its first snapshot after about 2,000 log entries. */
const MAX_WRITES = 10_000;
/** Every storage class of SQLite, with an index, a view and a trigger. */
const SAMPLES = `
  CREATE TABLE counter (value INTEGER NOT NULL);
  INSERT INTO counter VALUES (0);
  CREATE TABLE samples (label TEXT NOT NULL, value);
  CREATE INDEX samples_label ON samples (label);
  CREATE VIEW sample_labels AS SELECT label FROM samples;
  CREATE TRIGGER count_samples AFTER INSERT ON samples BEGIN UPDATE counter SET value = value + 1; END;
  INSERT INTO samples VALUES
    ('null', NULL), ('integer', 9223372036854775807), ('real', 1.5), ('text', 'Grüße 世界'), ('blob', x'00ff10')`;
/** Their results are recorded, and a later version must return the same. */
const QUERIES = {
  application: [
    'SELECT id, name FROM items ORDER BY id',
    'SELECT value FROM counter',
    'SELECT label, quote(value) FROM samples ORDER BY rowid',
    "SELECT type, name FROM sqlite_master WHERE name LIKE '%sample%' ORDER BY name",
    ...SERVICE_QUERIES.application,
  ],
  cluster: [
    'SELECT name, address FROM core_cluster_members ORDER BY name',
    ...SERVICE_QUERIES.cluster,
  ],
};

// Exiting also ends the daemons that are still running.
await main().catch((error) => exitWithError(error.message));

async function main() {
  const { values } = parseArgs({
    options: {
      name: { type: 'string' },
      checkout: { type: 'string', default: root },
      cluster: { type: 'boolean' },
    },
  });
  const checkout = resolve(values.checkout);
  if (!existsSync(join(checkout, 'dist/microd/main.js'))) {
    throw new Error(`${checkout} is not a built checkout. Run "npm run build" there.`);
  }
  const { version } = JSON.parse(await readFile(join(checkout, 'package.json'), 'utf8'));
  const name = values.name ?? version;
  if (!/^\w[\w.+-]*$/.test(name)) throw new Error(`"${name}" is not a valid folder name.`);
  const target = join(root, 'test/golden', values.cluster ? 'clusters' : '', name);
  if (existsSync(target)) {
    throw new Error(`${target} exists, and golden files never change. Pass another --name.`);
  }
  const { directory } = openScratch('golden');
  const output = join(directory, 'output');
  await mkdir(output);
  await (values.cluster ? generateCluster : generate)(checkout, directory, output);
  await publish(output, target);
}

async function generateCluster(checkout, directory, output) {
  const hasServices = existsSync(join(checkout, 'src/documents'));
  const members = Object.entries(CLUSTER_ADDRESSES).map(
    ([name, address]) =>
      new Member({
        name,
        address,
        stateDir: join(directory, name),
        logFile: join(directory, `${name}.log`),
        root: checkout,
        arguments: ['--heartbeat=1s', ...(hasServices ? ['--services'] : [])],
        env: { ...process.env, ...SERVICE_SETTINGS, NO_COLOR: '1' },
      }),
  );
  await recordCluster(members, hasServices);
  for (const { name } of members) await pack(directory, name, join(output, `${name}.tar.gz`));
}

async function generate(checkout, directory, output) {
  const member = (name, engine) =>
    new Member({
      name,
      address: ADDRESSES[name],
      stateDir: join(directory, name),
      logFile: join(directory, `${name}.log`),
      root: checkout,
      arguments: [
        '--heartbeat=1s',
        '--services',
        `--management-address=${ADDRESSES[name].replace(/\d+$/, MANAGEMENT_PORT)}`,
      ],
      env: { ...process.env, ...SERVICE_SETTINGS, NO_COLOR: '1', MICROCLUSTER_ENGINE: engine },
    });
  const dqlite = member('dqlite', 'dqlite');
  const spare = member('spare', 'dqlite');
  const sqlite = member('sqlite', 'sqlite');
  const founders = [dqlite, sqlite];

  for (const one of [dqlite, spare, sqlite]) await one.start();
  for (const founder of founders) {
    await founder.control('init', founder.name, founder.address, '--bootstrap');
    for (const name of ITEMS) await founder.overSocket('POST', '/1.0/items', { name });
    await sql(founder, SAMPLES);
  }
  await addSpareAndToken(dqlite, spare);
  await spare.control('shutdown');
  await spare.gone();
  const apiTokens = {};
  for (const founder of founders) {
    apiTokens[founder.name] = await createApiToken(founder);
    await useServices(founder);
  }
  await writeUntilSnapshot(dqlite);
  await writeGroupCommit(dqlite);

  const expected = {};
  for (const founder of founders) {
    // On dqlite, only the log after the snapshot has this row.
    await sql(founder, "INSERT INTO samples VALUES ('last', 'written last')");
    const commits = founder === dqlite ? ['SELECT count(*) > 0 FROM core_commits'] : [];
    expected[founder.name] = {
      application: await resultsOf(founder, QUERIES.application),
      cluster: await resultsOf(founder, [...QUERIES.cluster, ...commits]),
      apiToken: apiTokens[founder.name],
    };
    await founder.control('backup', join(output, `${founder.name}-online.mcb`));
  }
  await writeFile(join(output, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`);

  for (const founder of founders) {
    // A graceful shutdown would release the leases of the running job.
    await expectLock(founder);
    await founder.kill();
    await pack(directory, founder.name, join(output, `${founder.name}.tar.gz`));
    await founder.control('backup', join(output, `${founder.name}-offline.mcb`));
  }
}

/** In a cluster of two only one member votes, so its copy can start without the other. */
async function addSpareAndToken(founder, spare) {
  await spare.join((await founder.control('tokens', 'add', spare.name)).trim());
  // A token that expires would disappear from the copies one day.
  await founder.control('tokens', 'add', 'unspent', '--expire-after', '0');
  await waitFor('both members to have a role', TIMEOUT_MS, async () => {
    const rows = await founder.overSocket('GET', '/core/1.0/cluster');
    const roles = rows.map(({ name, role }) => `${name} ${role}`).sort();
    return roles.join() === 'dqlite voter,spare stand-by' ? true : undefined;
  });
}

/** Updates one row again and again, because log entries that are almost equal compress well. */
async function writeUntilSnapshot(member) {
  for (let writes = 0; writes < MAX_WRITES; writes += 1) {
    const names = await readdir(join(member.stateDir, 'database'));
    if (names.some((name) => /^snapshot-.*\.meta$/.test(name))) return;
    await sql(member, 'UPDATE counter SET value = value + 1');
  }
  throw new Error(`${member.name} took no snapshot in ${MAX_WRITES} writes.`);
}

/** Concurrent writes share a commit, which creates the table `core_commits`. */
async function writeGroupCommit(member) {
  await waitFor('a group commit', TIMEOUT_MS, async () => {
    const post = (_, at) => member.overSocket('POST', '/1.0/items', { name: `concurrent ${at}` });
    await Promise.all(Array.from({ length: 8 }, post));
    await sql(member, "DELETE FROM items WHERE name LIKE 'concurrent %'");
    const [[count]] = await sql(member, 'SELECT count(*) FROM core_commits');
    return count > 0 ? true : undefined;
  });
}

/** Returns the rows of the first statement. */
async function sql(member, query) {
  const { Results } = await member.overSocket('POST', '/core/internal/sql', { query });
  return Results[0].rows;
}

async function resultsOf(member, queries) {
  const results = {};
  for (const query of queries) {
    results[query] = await sql(member, query);
    if (!results[query]?.length) throw new Error(`${member.name} has no rows for: ${query}`);
  }
  return results;
}

async function pack(directory, name, file) {
  const { code, output } = await run(
    'tar',
    `--create --gzip --sort=name --owner=0 --group=0 --numeric-owner --exclude=*.socket`
      .split(' ')
      .concat('--file', file, '--directory', directory, name),
  );
  if (code !== 0) throw new Error(`tar failed: ${output}`);
}

/** The folder appears complete or not at all. The rename fails if another run has filled it in the meantime. */
async function publish(output, target) {
  const partial = join(root, 'test/golden', `.partial-${process.pid}`);
  try {
    await cp(output, partial, { recursive: true });
    await rename(partial, target);
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
  for (const name of await readdir(target)) {
    const { size } = await stat(join(target, name));
    console.log(`${join(target, name)}: ${Math.ceil(size / 1024)} KiB`);
  }
}
