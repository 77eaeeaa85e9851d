/** Tests that a canceled or failed bootstrap leaves the daemon as it was, ready for a retry. */
import { mkdir, mkdtemp, readdir, readFile, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { TestApplication } from '../../module/application.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { onCurve, opensslKeyPair } from '../certificates/certificate.fixture.js';
import type { LifecycleHooks } from '../hooks/lifecycle-hooks.js';
import { Daemon } from '../member/daemon.js';

let directory: string;
let application: TestApplication | undefined;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'initialise-'));
});
afterEach(async () => {
  await application?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

async function start(hooks: LifecycleHooks): Promise<MicroclusterClient> {
  application = await TestApplication.start({ stateDir: directory, hooks });
  return new MicroclusterClient({ socketPath: application.socketPath });
}

const bootstrap = {
  bootstrap: true,
  join_token: '',
  name: 'c1',
  address: '127.0.0.1:0',
  config: {},
};

/** Rejects when `signal` aborts, like a hook that honors its signal. */
function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
}

it.each<[string, (began: () => void) => LifecycleHooks]>([
  ['preInit', (began) => ({ preInit: ({ signal }) => (began(), aborted(signal)) })],
  ['postBootstrap', (began) => ({ postBootstrap: ({ signal }) => (began(), aborted(signal)) })],
  [
    'a hook that succeeds nevertheless',
    (began) => ({
      postBootstrap: ({ signal }) => (began(), aborted(signal).catch(() => undefined)),
    }),
  ],
])('rolls back a bootstrap whose client disconnects during %s', async (_step, hooks) => {
  const began = vi.fn<() => void>();
  const client = await start(hooks(began));
  const interrupted = new AbortController();
  const request = client.control(bootstrap, { signal: interrupted.signal });
  request.catch(() => undefined);
  await expect.poll(() => began.mock.calls).not.toEqual([]);
  interrupted.abort();
  await expect(request).rejects.toMatchObject({ code: 'ABORTED' });
  await expect
    .poll(() => client.clusterMembers().catch(String))
    .toContain('Database is not yet initialized');
  expect(await readdir(path.join(directory, 'database'))).toEqual([]);
  expect(await readdir(path.join(directory, 'truststore'))).toEqual([]);
  expect(await readdir(directory)).not.toContain('cluster.crt');
  await client.close();
});

it('runs preRemove to undo the hooks that ran before the client disconnected', async () => {
  const began = vi.fn<() => void>();
  const undone = vi.fn<(force: boolean) => void>();
  const client = await start({
    postBootstrap: ({ signal }) => (began(), aborted(signal)),
    preRemove: (_context, { force }) => undone(force),
  });
  const interrupted = new AbortController();
  const request = client.control(bootstrap, { signal: interrupted.signal });
  request.catch(() => undefined);
  await expect.poll(() => began.mock.calls).not.toEqual([]);
  interrupted.abort();
  await expect.poll(() => client.clusterMembers().catch(String)).toContain('not yet initialized');
  expect(undone.mock.calls).toEqual([[true]]);
  await client.close();
});

it.each<[string, (signal: AbortSignal) => Promise<void>]>([
  ['rejects with the reason of its signal', aborted],
  ['returns without finishing its check', (signal) => aborted(signal).catch(() => undefined)],
])('runs no preRemove if an interrupted preInit %s', async (_, check) => {
  const began = vi.fn<() => void>();
  const preRemove = vi.fn<() => void>();
  const client = await start({ preInit: ({ signal }) => (began(), check(signal)), preRemove });
  const interrupted = new AbortController();
  client.control(bootstrap, { signal: interrupted.signal }).catch(() => undefined);
  await expect.poll(() => began.mock.calls).not.toEqual([]);
  interrupted.abort();
  await expect.poll(() => client.clusterMembers().catch(String)).toContain('not yet initialized');
  expect(preRemove).not.toHaveBeenCalled();
  await client.close();
});

/** Starts a daemon that finds this journal, and returns how often its rollback has run `preRemove`. */
async function cleanupsAfterCrash(journal: string): Promise<number> {
  await writeFile(path.join(directory, 'initialising.json'), journal);
  const preRemove = vi.fn<() => void>();
  const client = await start({ preRemove });
  await expect.poll(() => readdir(directory)).not.toContain('initialising.json');
  await client.close();
  return preRemove.mock.calls.length;
}

it.each([
  ['preInit', 0],
  ['postBootstrap', 1],
])('after a crash during %s, runs preRemove %i times', async (hook, cleanups) => {
  let journal = '';
  const client = await start({
    async [hook]() {
      journal = await readFile(path.join(directory, 'initialising.json'), 'utf8');
      throw new Error('not today');
    },
  });
  await expect(client.control(bootstrap)).rejects.toThrow('not today');
  await client.close();
  await application?.[Symbol.asyncDispose]();

  expect(await cleanupsAfterCrash(journal)).toBe(cleanups);
});

it.each([
  ['of version 0.4', '{"operation":"bootstrap","name":"c1"}'],
  [
    'of version 0.5',
    '{"operation":"join","name":"c1","address":"127.0.0.1:1","cleanupAttempts":3}',
  ],
  ['that is unreadable', '{"opera'],
])('runs no preRemove for a journal %s, if preInit may not have returned', async (_, journal) => {
  expect(await cleanupsAfterCrash(journal)).toBe(0);
});

it('exits if the state cannot be wiped, and finishes the rollback at the next start', async () => {
  const client = await start({
    preInit: async () => {
      // A directory at the path of the wipe journal makes the wipe fail.
      await mkdir(path.join(directory, '.wipe'));
      throw new Error('not today');
    },
  });
  const exits: unknown[] = [];
  application?.app.get(Daemon).onExitRequest((failure) => exits.push(failure));

  await expect(client.control(bootstrap)).rejects.toThrow('not today');

  expect(exits).toEqual([
    expect.objectContaining({ message: expect.stringContaining('Failed to reset this member') }),
  ]);
  await expect(client.control(bootstrap)).rejects.toThrow('Unable to initialize cluster');
  await client.close();
  await application?.[Symbol.asyncDispose]();
  await rmdir(path.join(directory, '.wipe'));
  const again = await start({});
  await expect(again.clusterMembers()).rejects.toThrow('Database is not yet initialized');
  expect(await readdir(directory)).not.toContain('initialising.json');
  await again.close();
});

it("keeps the operator's key pairs when a bootstrap fails", async () => {
  const client = await start({
    postBootstrap: () => {
      throw new Error('not today');
    },
  });
  const { certificate, privateKey } = await generateKeyPair({
    commonName: 'c1',
    subject: { organization: 'Operator', commonName: 'c1' },
  });
  const files = {
    'certificates/web.crt': certificate,
    'certificates/web.key': privateKey,
    // A key whose certificate has not been issued yet.
    'certificates/later.key': privateKey,
    'cluster.crt': certificate,
    'cluster.key': privateKey,
  };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(path.join(directory, name), text);
  }

  await expect(client.control(bootstrap)).rejects.toThrow('not today');

  for (const [name, text] of Object.entries(files)) {
    expect(await readFile(path.join(directory, name), 'utf8')).toBe(text);
  }
  expect(await readdir(directory)).not.toContain('.found-keys');
  await client.close();
});

it('rejects an unusable cluster certificate, and keeps its files', async () => {
  const { certificate, privateKey } = await opensslKeyPair(...onCurve('secp256k1'));
  const client = await start({});
  await writeFile(path.join(directory, 'cluster.crt'), certificate);
  await writeFile(path.join(directory, 'cluster.key'), privateKey);
  await expect(client.control(bootstrap)).rejects.toThrow(
    `TLS 1.3 does not support this key type; use P-256, P-384 or RSA (files cluster.crt and cluster.key in ${directory})`,
  );
  expect(await readFile(path.join(directory, 'cluster.key'), 'utf8')).toBe(privateKey);
  await client.close();
});
