/** Runs the code of "Run long operations" on two members. Scripts replace the programs that would touch a disk. */
import { existsSync } from 'node:fs';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Microcluster } from '@microcluster/nest/client';
import { overTls } from '../../scripts/demo/requests.mjs';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

/** Records its call and its termination, and runs until the test creates a file. */
const PROGRAM = `#!/bin/sh
name="$0.$MEMBER"
trap 'touch "$name.terminated"; exit 1' TERM
echo "$@" > "$name.began"
until [ -e "$name.done" ]; do sleep 0.05; done
`;

let sandbox: Sandbox;
let cluster: DaemonCluster;
let c1: Daemon;
let c2: Daemon;

const fileOf = (name: string) => join(sandbox.directory, 'bin', name);

beforeAll(async () => {
  sandbox = await Sandbox.create();
  for (const source of await blocksOf('docs/develop/long-operations.md', 'ts'))
    await sandbox.addSource(source);
  for (const name of ['blkdiscard', 'mkfs.ext4', 'badblocks'])
    await writeFile(fileOf(name), PROGRAM, { mode: 0o755 });
  const program = join(sandbox.directory, 'main.mjs');
  await copyFile(new URL('long-operations.fixture.mjs', import.meta.url), program);
  const { code, output } = await sandbox.run('npx tsc');
  if (code !== 0) throw new Error(output);
  const env = { SETUP_CODE: 'secret', PATH: `${fileOf('')}:${process.env['PATH']}` };
  cluster = await DaemonCluster.prepare(2, { program, env });
  [c1, c2] = cluster.members;
  for (const { name, address, nextEnvironment } of cluster.members) {
    Object.assign(nextEnvironment, { MEMBER: name, PRE_INIT: address });
  }
  await Promise.all(cluster.members.map((member) => member.start()));
});

afterAll(async () => {
  await cluster?.close();
  await sandbox[Symbol.asyncDispose]();
});

function setUp({ name, address }: Daemon, more = {}, code = 'secret') {
  const options = { rejectUnauthorized: false, headers: { 'x-setup-code': code } };
  return overTls(address, options, 'POST', '/1.0/setup', { name, address, ...more }, 120_000);
}

it('a setup tool bootstraps and joins, and retries after a failed hook', async () => {
  expect((await setUp(c1, {}, 'guess')).status).toBe(403);
  for (const wrong of [{ name: undefined }, { name: 'c 1' }, { token: 'x' }])
    expect((await setUp(c1, wrong)).status).toBe(400);
  expect((await setUp(c1)).status).toBe(200);
  const token = await c1.issueToken('c2');

  expect((await setUp(c2, { token, config: { disk: 'broken' } })).error).toBe('The disk is broken');
  expect((await setUp(c2, { token })).status).toBe(200);

  expect(await cluster.table()).toMatchObject([{ name: 'c1' }, { name: 'c2' }]);
  expect((await setUp(c1)).status).toBe(403);
});

it('a job runs on its member, and reports its progress and its result', async () => {
  const start = (member: string) => c1.request('POST', `/1.0/members/${member}/disks/sdb`);
  const { status, metadata } = await start('c2');
  const show = async () =>
    (await c1.request('GET', `/1.0/operations/${metadata.operation}`)).metadata;
  expect(status).toBe(202);
  await writeFile(fileOf('blkdiscard.c2.done'), '');

  await expect
    .poll(show)
    .toEqual({ member: 'c2', state: 'active', progress: { step: 'formatting' }, error: null });
  expect((await start('c2')).metadata).toEqual(metadata);
  await writeFile(fileOf('mkfs.ext4.c2.done'), '');

  await expect.poll(show).toMatchObject({ state: 'completed', result: '/dev/sdb is ready' });
  expect(await readFile(fileOf('mkfs.ext4.c2.began'), 'utf8')).toBe('/dev/sdb\n');
  expect(await start('c9')).toMatchObject({ status: 400, error: expect.stringContaining('c9') });
});

it('a forwarded request ends its program when the caller leaves', async () => {
  const caller = new AbortController();
  const options = { target: 'c2', body: {}, signal: caller.signal, timeoutMs: 0 };
  const request = new Microcluster(c1.stateDir).withClient((client) =>
    client.request('POST', '/1.0/diagnostics/disk-test', options),
  );
  await expect.poll(() => existsSync(fileOf('badblocks.c2.began'))).toBe(true);
  expect(existsSync(fileOf('badblocks.c2.terminated'))).toBe(false);

  caller.abort();

  await expect(request).rejects.toThrow('aborted');
  await expect.poll(() => existsSync(fileOf('badblocks.c2.terminated'))).toBe(true);
});
