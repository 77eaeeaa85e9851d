/** Checks that this version opens the state directories of every release with all their data. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { REPOSITORY, runFile } from '../support/programs.js';
import { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import {
  argsFor,
  ENGINES,
  expectResults,
  expectServicesToContinue,
  recordedBy,
  TIMEOUT_MS,
  versions,
  withServices,
  type Engine,
} from './recorded-data.js';

/** The golden members have fixed addresses. Listening on this port is the lock for using them. */
const TURN = { host: '127.87.65.1', port: 18_442 };

const ADDRESSES = { dqlite: '127.87.65.1:18443', sqlite: '127.87.65.3:18443' };
const ITEMS = ['anvil', 'bellows', 'crucible'];

const named = z.array(z.object({ name: z.string() }));
const namesOf = (metadata: unknown) => named.parse(metadata).map(({ name }) => name);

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
    const entries = [];
    for (let before = ''; typeof before === 'string';) {
      const audit = await fetch(`${url}/core/1.0/audit?limit=1000&before=${before}`, {
        headers: { authorization: `Bearer ${apiToken}` },
      });
      const { metadata } = await audit.json();
      entries.push(...metadata.entries);
      before = metadata.next;
    }
    expect(entries).toContainEqual(
      expect.objectContaining({
        action: 'api-token.create',
        target: 'golden',
        outcome: 'succeeded',
      }),
    );
  });
});

it('the generator does not overwrite a folder', async () => {
  const script = join(REPOSITORY, 'scripts/golden.mjs');
  await expect(runFile(process.execPath, [script, '--name', '0.1.0'])).rejects.toThrow(
    'exists, and golden files never change',
  );
});
