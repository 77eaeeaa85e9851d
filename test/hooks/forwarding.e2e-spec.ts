/** Requests with `?target=` that take long, or whose response is not a small envelope. */
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import {
  clear,
  clientOf,
  notesOf,
  order,
  program,
  SHORT_TIMEOUT,
  untilNoted,
} from './hooked-member.js';

let cluster: DaemonCluster;
let c1: Daemon;
let c2: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.form(2, { program, env: SHORT_TIMEOUT });
  [c1, c2] = cluster.members;
});
afterEach(() => clear(c2));
afterAll(() => cluster.close());

function open(member: Daemon, method, path: string, options = {}) {
  return clientOf(member)
    .localClient()
    .raw(method, `/1.0/disks/${path}`, { timeoutMs: 0, ...options });
}

async function responseOf(member: Daemon, method: string, path: string) {
  const { status, headers, body } = await open(member, method, path, {
    headers: { range: 'bytes=0-1' },
  });
  const { date: _date, ...kept } = headers;
  return { status, headers: kept, body: await text(body) };
}

it.each([
  ['POST', 'format', 200, '"metadata":"c2"'],
  ['GET', 'file', 200, 'log of c2'],
  ['HEAD', 'manual', 206, ''],
  ['GET', 'raw', 200, '{"metadata":"c2"}'],
  ['GET', 'raw-error', 409, 'c2 is busy'],
  ['GET', 'manual', 206, 'range bytes=0-1'],
  ['GET', 'empty', 204, ''],
  ['GET', 'redirect', 307, ''],
  ['GET', 'wrapped', 200, '"metadata":{"data":"c2"}'],
])('%s %s has the status, headers and body of the target', async (method, path, status, body) => {
  const forwarded = await responseOf(c1, method, `${path}?target=c2`);

  expect(forwarded).toEqual(await responseOf(c2, method, path));
  expect(forwarded).toMatchObject({ status, body: expect.stringContaining(body) });
  expect(await c1.log()).not.toMatch(/ERROR/);
});

it('an error names the target, and keeps its headers and details', async () => {
  const options = { target: 'c2' };
  const request = clientOf(c1).withClient((client) =>
    client.request('GET', '/1.0/disks/error', options),
  );
  await expect(request).rejects.toMatchObject({
    status: 409,
    message: 'Failed to send request to target "c2": c2 is busy',
    details: { disk: 'sda' },
    retryAfterMs: 7_000,
  });
});

it('an event arrives while its stream stays open', async () => {
  const { headers, body } = await open(c1, 'GET', 'events?target=c2');
  let received = '';
  body.on('data', (chunk) => (received += chunk)).on('error', () => undefined);

  await expect.poll(() => received).toContain('data: c2\n');

  expect(headers['content-type']).toContain('text/event-stream');
  expect(body.readableEnded).toBe(false);
  body.destroy();
});

it('a download is read only as fast as the caller reads it, and ends with the caller', async () => {
  const { body } = await open(c1, 'GET', 'zeros?target=c2');
  // This is more than the client buffers of any other response.
  const wanted = 300 * 1024 * 1024;
  let bytes = 0;
  while (bytes < wanted) bytes += body.read()?.length ?? (await once(body, 'readable')).length;
  order(c2, 'format', 'wait');
  const delay = open(c1, 'POST', 'format?target=c2');
  await untilNoted(c2, 'format is slow');
  order(c2, 'format');
  await text((await delay).body);

  const sent = notesOf(c2).flatMap((note) => /^zeros (\d+)/.exec(note)?.[1] ?? []);
  expect(Number(sent.at(-1))).toBeLessThan(400);
  body.on('error', () => undefined).destroy();
  await untilNoted(c2, 'zeros closed');
  expect(await c1.log()).not.toMatch(/ERROR/);
});

it.each(['format?target=c2', 'ask?member=c2'])('%s outlasts the request timeout', async (path) => {
  order(c2, 'format', 'wait');
  const response = responseOf(c1, 'POST', path);
  await untilNoted(c2, 'format is slow');
  order(c2, 'format');

  expect(await response).toMatchObject({ status: 200, body: expect.stringContaining('"c2"') });
});

it('the target notices that the caller has left', async () => {
  const caller = new AbortController();
  order(c2, 'format', 'wait');
  const response = open(c1, 'POST', 'format?target=c2', { signal: caller.signal });
  await untilNoted(c2, 'format began');
  caller.abort();

  await expect(response).rejects.toThrow('aborted');
  await untilNoted(c2, 'format aborted');
  expect(await c1.log()).not.toMatch(/ERROR/);
});

it('all requests fail once the target stops responding without closing their connections', async () => {
  order(c2, 'format', 'wait');
  const requests = ['format?target=c2', 'ask?member=c2'].map((path) =>
    responseOf(c1, 'POST', path),
  );
  const download = await open(c1, 'GET', 'zeros?target=c2');
  await expect.poll(() => notesOf(c2).filter((note) => note === 'format began')).toHaveLength(2);

  c2.signal('SIGSTOP');

  for (const { status, headers, body } of await Promise.all(requests)) {
    expect(body).toContain(`${c2.address} has not responded for 5000 ms`);
    expect([status, headers['x-microcluster-error']]).toEqual([500, 'OUTCOME_UNKNOWN']);
  }
  await expect(once(download.body.resume(), 'end')).rejects.toThrow(Error);
  c2.signal('SIGCONT');
});
