/** Real nodes on variants of the engine. */
import { cp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { runOrThrow } from './support/run.mjs';
import { DqliteClient } from '../dqlite/src/client/index.js';
import { BOOTSTRAP_ID } from '../dqlite/src/native/node-id.js';
import { freeAddress } from '../dqlite/src/native/node.fixture.js';
import { DqliteProcess } from '../dqlite/src/process/dqlite-process.js';
import { dialTcp } from '../dqlite/src/transport/dial.js';
import { engineFolderOf } from './cache.mjs';
import { findDependencies } from './dependencies.mjs';
import { prepareTree } from './recipe.mjs';
import { obtainSource } from './source.mjs';

async function startNode(variables) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const node = { id: BOOTSTRAP_ID, address: await freeAddress(), role: 'voter' };
  const directory = await temporaryFolder();
  const host = new DqliteProcess({ stallTimeoutMs: 4_000 });
  const client = new DqliteClient({ dial: dialTcp, servers: () => [node], database: 'test' });
  onTestFinished(async () => {
    await client.close();
    await host.stop();
    vi.unstubAllEnvs();
  });
  await host.start({ ...node, directory, transport: { kind: 'tcp' } });
  return { host, client };
}

async function buildWithWritableQueries() {
  const [scratch, cwd] = [await temporaryFolder(), await temporaryFolder()];
  const [source, { env }] = [await obtainSource(scratch), await findDependencies(scratch)];
  await prepareTree(source, cwd);
  // Disables the patch read-only-statements. Later patches have its lines as their context.
  await runOrThrow('sed', ['-i', '/microcluster_set_read_only/d', 'src/leader.c'], { cwd });
  await runOrThrow('make', ['-sj2', '-f', 'microcluster/Makefile'], { cwd, env });
  await cp(join(engineFolderOf(root), 'lib'), cwd, { recursive: true, force: false });
  return join(cwd, 'libdqlite.so.0');
}

it('restarts a leader that cannot apply a committed entry', async () => {
  const library = await buildWithWritableQueries();
  const { host, client } = await startNode({ MICROCLUSTER_LIBDQLITE: library });
  await client.exec('CREATE VIRTUAL TABLE docs USING fts4 (body)');
  for (const word of ['a', 'b']) await client.exec('INSERT INTO docs VALUES (?)', [word]);

  client.query('SELECT optimize(docs) FROM docs LIMIT 1').catch(() => undefined);

  await expect.poll(() => host.stalls.notApplyingMs).toBeGreaterThan(0);
  await expect.poll(() => host.stalls.restarts).toBe(1);
  await expect.poll(() => host.status).toBe('running');
  await client.exec("INSERT INTO docs VALUES ('c')", [], { idempotent: true });
  expect((await client.query('SELECT count(*) FROM docs')).rows).toEqual([[3]]);
});

it('writes without the backup thread if MICROCLUSTER_ENGINE_LOOP_THREAD is off', async () => {
  const countThreads = async (setting) => {
    const { host, client } = await startNode({ MICROCLUSTER_ENGINE_LOOP_THREAD: setting });
    await client.exec('CREATE TABLE t AS SELECT 1 AS a');
    expect((await client.query('SELECT a FROM t')).rows).toEqual([[1]]);
    return (await readdir(`/proc/${host.pid}/task`)).length;
  };

  expect(await countThreads('off')).toBe((await countThreads('')) - 1);
});
