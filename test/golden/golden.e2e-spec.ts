/**
 * Checks that this version opens the state directories of every release with all their data, and restores their
 * backups.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { DaemonCluster } from '../support/cluster.js';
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
/** These releases had neither the services nor the management server. */
const WITHOUT_SERVICES = ['0.1.0', '0.1.0-5f95f7c'];
const withServices = versions.filter((version) => !WITHOUT_SERVICES.includes(version));
const argsFor = (version: string) => (withServices.includes(version) ? ['--services'] : []);

const named = z.array(z.object({ name: z.string() }));
const namesOf = (metadata: unknown) => named.parse(metadata).map(({ name }) => name);

const ENGINES = ['dqlite', 'sqlite'] as const;
type Engine = (typeof ENGINES)[number];

/** Rows by query. */
const results = z.record(z.string(), z.unknown());
const recorded = z.record(
  z.enum(ENGINES),
  z.object({ application: results, cluster: results, apiToken: z.string().optional() }),
);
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

/** The files have their content, and the jobs that were running or waiting complete once the queue is resumed. */
async function expectServicesToContinue(daemon: Daemon): Promise<void> {
  const query = 'SELECT key, sha256 FROM cluster_files';
  const { metadata } = await daemon.request('POST', '/core/internal/sql', { query });
  const files = z.array(z.array(z.string())).parse(sqlBatch.parse(metadata).Results[0].rows);
  for (const [key, sha256] of files) {
    const { text } = await daemon.request('GET', `/1.0/documents/files/${key}`);
    expect(createHash('sha256').update(text).digest('hex'), key).toBe(sha256);
  }
  await daemon.control('queue', 'resume', 'count-words');
  await eventually('the unfinished jobs to complete', 2 * TIMEOUT_MS, async () => {
    expect((await daemon.request('GET', '/1.0/documents')).metadata).toMatchObject([
      { name: 'binary.txt', words: null },
      { name: 'long.txt', words: 35_000 },
      { name: 'running.txt', words: 2 },
      { name: 'waiting.txt', words: 3 },
    ]);
  });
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

async function open(version: string, engine: Engine, ...args: string[]): Promise<Daemon> {
  const archive = join(import.meta.dirname, version, `${engine}.tar.gz`);
  await runFile('tar', ['--extract', '--file', archive, '--directory', directory]);
  member = new Daemon({
    name: engine,
    address: ADDRESSES[engine],
    stateDir: join(directory, engine),
    logFile: join(directory, `${engine}.log`),
    engine,
    args: [...argsFor(version), ...args],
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

describe.each(withServices)('a member of version %s with the services', (version) => {
  it.each(ENGINES)('on %s continues its jobs, and accepts its API token', async (engine) => {
    const url = `http://${await freeAddress()}`;
    const opened = await open(version, engine, '--management-address', url);
    await expectServicesToContinue(opened);

    const { apiToken } = await recordedBy(version, engine);
    const audit = await fetch(`${url}/core/1.0/audit?limit=1000`, {
      headers: { authorization: `Bearer ${apiToken}` },
    });
    const creation = { action: 'api-token.create', target: 'golden', outcome: 'succeeded' };
    expect(await audit.json()).toMatchObject({
      metadata: { entries: expect.arrayContaining([expect.objectContaining(creation)]) },
    });
  });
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
      await using cluster = await DaemonCluster.form(1, { engine, args: argsFor(version) });
      const target = cluster.member(1);
      await target.control('restore', join(import.meta.dirname, version, name), '--yes');
      await expectResults(target, (await recordedBy(version, source)).application);
      expect((await target.request('POST', '/1.0/items', { name: 'new' })).status).toBe(200);
      if (withServices.includes(version)) await expectServicesToContinue(target);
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
