/** Before Node 24, one enabled `AsyncLocalStorage` slows down every request. None may stay enabled after its use. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

/** These make Node 24 use promise hooks too. */
const FLAGS = ['--no-async-context-frame'].filter((flag) =>
  process.allowedNodeEnvironmentFlags.has(flag),
);
const PROBE = new URL('async-context-probe.mjs', import.meta.url);
/** A write that takes 500 ms, as it can on a busy machine, enables `WriteLabels` for 60 s. */
const timeout = 150_000;
const env = { NODE_OPTIONS: [...FLAGS, `--import=${PROBE.href}`].join(' ') };

/** The state of the promise hooks during a request. Poll it, because background work enables them briefly. */
async function promiseHooks(member: Daemon, path: string): Promise<string | undefined> {
  const id = randomUUID();
  expect(await member.request('GET', `${path}?probe=${id}`)).toMatchObject({ status: 200 });
  await expect.poll(() => member.log()).toContain(`probe ${id}`);
  return new RegExp(`probe ${id}: promise hooks (\\w+)`).exec(await member.log())?.[1];
}

it('serves a plain request without promise hooks after each feature that needs them', async () => {
  const program = join(import.meta.dirname, 'async-context-application.mjs');
  await using cluster = await DaemonCluster.form(1, { program, env });
  const member = cluster.member(1);

  for (const feature of [
    'plain',
    'save',
    'transaction',
    'rollback',
    'consistency',
    'heartbeat',
    'subscriber',
  ]) {
    expect(await member.request('GET', `/${feature}`)).toMatchObject({ status: 200 });
    await expect
      .poll(() => promiseHooks(member, '/plain'), { message: feature, timeout })
      .toBe('off');
  }

  // Proves that the probe works on this version of Node.
  await member.request('GET', '/endlessScope');
  expect(await promiseHooks(member, '/plain')).toBe('on');
});

it('serves the example without promise hooks while a job holds a lock and a live list is open', async () => {
  await using cluster = await DaemonCluster.form(2, { args: ['--services'], env });
  const first = cluster.member(1);
  const send = async (method: string, path: string, body?: string): Promise<void> => {
    const headers = { 'content-type': 'text/plain' };
    const outgoing = request({ socketPath: first.socketPath, method, path, headers });
    onTestFinished(() => void outgoing.destroy());
    const [response] = await once(outgoing.on('error', () => undefined).end(body), 'response');
    expect(response.resume().statusCode).toBe(200);
  };

  await send('GET', '/1.0/documents/live');
  await send('PUT', '/1.0/documents/files/counted.txt', 'one two');
  await send('GET', '/1.0/documents/files/counted.txt');
  await expect
    .poll(async () => (await first.request('GET', '/1.0/documents/summaries')).metadata)
    .toContainEqual(expect.objectContaining({ words: 2 }));
  await send('PUT', '/1.0/documents/files/stalled.txt?stallMs=600000', 'three');
  await expect.poll(() => first.control('locks', 'list')).toContain('stalled.txt');

  for (const member of cluster.members) {
    await expect.poll(() => promiseHooks(member, '/1.0/items'), { timeout }).toBe('off');
  }
});
