/** Checks that this version opens the state directories of every release with all their data. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { CLUSTER_ADDRESSES } from '../../scripts/golden/cluster.mjs';
import { expectEqualCopies, untilHealthy } from '../disk/members.js';
import { REPOSITORY, runFile } from '../support/programs.js';
import { Daemon, type DaemonOptions } from '../support/daemon.js';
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
const daemons: Daemon[] = [];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'microcluster-golden-'));
});
afterEach(async () => {
  await Promise.all(daemons.splice(0).map((daemon) => daemon.destroy()));
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
});

async function unpack(
  folder: string,
  name: string,
  options: Pick<DaemonOptions, 'address' | 'engine' | 'args'>,
): Promise<Daemon> {
  const archive = join(import.meta.dirname, folder, `${name}.tar.gz`);
  await runFile('tar', ['--extract', '--file', archive, '--directory', directory]);
  const daemon = new Daemon({
    name,
    stateDir: join(directory, name),
    logFile: join(directory, `${name}.log`),
    ...options,
  });
  daemons.push(daemon);
  return daemon;
}

async function open(version: string, engine: Engine, ...args: string[]): Promise<Daemon> {
  const options = { address: ADDRESSES[engine], engine, args: [...argsFor(version), ...args] };
  const member = await unpack(version, engine, options);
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

async function expectDocuments(members: readonly Daemon[]): Promise<void> {
  await expect
    .poll(async () => (await members[2].request('GET', '/1.0/documents')).metadata)
    .toMatchObject(members.map(({ name }) => ({ name: `${name}.txt`, words: 3 })));
}

it.each(versions)('three stopped members of version %s start upgraded', async (version) => {
  const members = await Promise.all(
    Object.entries(CLUSTER_ADDRESSES).map(([name, address]) =>
      unpack(`clusters/${version}`, name, { address, args: argsFor(version) }),
    ),
  );
  await Promise.all(members.map((member) => member.start()));
  await untilHealthy(members);

  const items = ['c1', 'c2', 'c3', 'last'];
  for (const member of members) {
    expect(namesOf((await member.request('GET', '/1.0/items')).metadata)).toEqual(items);
    const name = `new on ${member.name}`;
    expect(await member.request('POST', '/1.0/items', { name })).toMatchObject({ status: 200 });
    items.push(name);
  }
  if (withServices.includes(version)) await expectDocuments(members);
  await expectResults(members[0], {});
  await expectEqualCopies(members[0]);
});

it('the generator does not overwrite a folder', async () => {
  const script = join(REPOSITORY, 'scripts/golden.mjs');
  await expect(runFile(process.execPath, [script, '--name', '0.1.0'])).rejects.toThrow(
    'exists, and golden files never change',
  );
});
