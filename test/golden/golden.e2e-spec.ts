/**
 * Checks that this version opens the state directories of every release with all their data, and restores their
 * backups.
 */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { TestCluster } from '../support/cluster.js';
import { REPOSITORY, runFile } from '../support/programs.js';
import { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 60_000;
/** The golden members have fixed addresses. Listening on this port is the lock for using them. */
const TURN = { host: '127.87.65.1', port: 18_442 };

const versions = (await readdir(import.meta.dirname, { withFileTypes: true }))
  .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'))
  .map(({ name }) => name);
const ADDRESSES = { dqlite: '127.87.65.1:18443', sqlite: '127.87.65.3:18443' };
const ITEMS = ['anvil', 'bellows', 'crucible'];

const named = z.array(z.object({ name: z.string() }));
const namesOf = (metadata: unknown) => named.parse(metadata).map(({ name }) => name);

const ENGINES = ['dqlite', 'sqlite'] as const;
type Engine = (typeof ENGINES)[number];

/** Rows by query. */
const results = z.record(z.string(), z.unknown());
const recorded = z.record(z.enum(ENGINES), z.object({ application: results, cluster: results }));
const sqlBatch = z.object({ Results: z.tuple([z.object({ rows: z.unknown() })]) });

/** The query results that the release recorded for its own data. The first release recorded none. */
async function recordedBy(version: string, engine: Engine) {
  if (version === '0.1.0') return { application: {}, cluster: {} };
  const text = await readFile(join(import.meta.dirname, version, 'expected.json'), 'utf8');
  return recorded.parse(JSON.parse(text))[engine];
}

async function expectResults(daemon: Daemon, expected: Record<string, unknown>): Promise<void> {
  const all = { ...expected, 'SELECT * FROM pragma_integrity_check': [['ok']] };
  for (const [query, rows] of Object.entries(all)) {
    const { error, metadata } = await daemon.request('POST', '/core/internal/sql', { query });
    expect(sqlBatch.safeParse(metadata).data?.Results[0].rows, `${query} ${error}`).toEqual(rows);
  }
}

let turn: Server;
beforeAll(async () => {
  turn = await eventually('other runs of this test to end', 5 * TIMEOUT_MS, async () => {
    const server = createServer();
    server.listen(TURN);
    await once(server, 'listening');
    return server;
  });
}, 6 * TIMEOUT_MS);
afterAll(() => {
  turn.close();
});

let directory: string;
let member: Daemon | undefined;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'microcluster-golden-'));
});
afterEach(async () => {
  await member?.destroy();
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
});

async function open(version: string, engine: Engine): Promise<Daemon> {
  const archive = join(import.meta.dirname, version, `${engine}.tar.gz`);
  await runFile('tar', ['--extract', '--file', archive, '--directory', directory]);
  member = new Daemon({
    name: engine,
    address: ADDRESSES[engine],
    stateDir: join(directory, engine),
    logFile: join(directory, `${engine}.log`),
    engine,
  });
  await member.start();
  return member;
}

describe.each(versions)('a member of version %s', (version) => {
  it.each([
    { engine: 'dqlite' as const, members: ['dqlite', 'spare'], tokens: ['unspent'] },
    { engine: 'sqlite' as const, members: ['sqlite'], tokens: [] },
  ])(
    'on $engine starts with its rows, members and tokens, and accepts writes',
    async ({ engine, members, tokens }) => {
      const opened = await open(version, engine);
      const items = await opened.request('GET', '/1.0/items');
      expect(namesOf(items.metadata)).toEqual(ITEMS);
      const table = await opened.request('GET', '/core/1.0/cluster');
      expect(namesOf(table.metadata)).toEqual(members);
      const issued = await opened.request('GET', '/core/control/tokens');
      expect(namesOf(issued.metadata ?? [])).toEqual(tokens);
      const { application, cluster } = await recordedBy(version, engine);
      await expectResults(opened, { ...application, ...cluster });

      const added = await opened.request('POST', '/1.0/items', { name: 'new' });
      expect(added.status).toBe(200);
      expect(await opened.stop()).toEqual({ code: 0, signal: null });
    },
    3 * TIMEOUT_MS,
  );
});

const backups = versions.flatMap((version) =>
  readdirSync(join(import.meta.dirname, version))
    .filter((name) => name.endsWith('.mcb'))
    .map((name) => ({ version, name, source: z.enum(ENGINES).parse(name.split('-')[0]) })),
);

describe.each(ENGINES)('a new cluster on %s', (engine) => {
  it.each(backups)(
    'restores $name of version $version',
    async ({ version, name, source }) => {
      await using cluster = await TestCluster.form(1, { engine });
      const target = cluster.member(1);
      await target.control('restore', join(import.meta.dirname, version, name), '--yes');
      await expectResults(target, (await recordedBy(version, source)).application);
      expect((await target.request('POST', '/1.0/items', { name: 'new' })).status).toBe(200);
    },
    3 * TIMEOUT_MS,
  );
});

it('the generator does not overwrite a folder', async () => {
  const script = join(REPOSITORY, 'scripts/golden.mjs');
  await expect(runFile(process.execPath, [script, '--name', '0.1.0'])).rejects.toThrow(
    'exists, and golden files never change',
  );
});
