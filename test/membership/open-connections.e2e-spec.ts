/** Connections that are open when their certificate stops being trusted. The cases run in order, on one cluster. */
import { once } from 'node:events';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import {
  dialSecure,
  exchange,
  requestText,
} from '../../libs/microcluster/src/http/listeners/raw-client.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { overTls } from '../../scripts/demo/requests.mjs';

const ROTATE = '/core/1.0/cluster/certificates/cluster?generate=1';
const WEB_SOCKET = {
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Version': '13',
  'Sec-WebSocket-Key': Buffer.alloc(16).toString('base64'),
};

let cluster: DaemonCluster;
let c1: Daemon;
let c2: Daemon;
let c3: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.form(3, { args: ['--services'] });
  [c1, c2, c3] = cluster.members;
  await cluster.settled();
});
afterAll(() => cluster.close());

const at = ({ address }: Daemon) => ({ host: address.split(':')[0], port: +address.split(':')[1] });
const keyPairOf = async (member: Daemon, name: string) => ({
  cert: await member.file(`${name}.crt`),
  key: await member.file(`${name}.key`),
});

/** The sockets of the daemon `from` that are connected to `to`. */
async function connections(from: Daemon, to: Daemon): Promise<string[]> {
  const folder = `/proc/${from.pid}/fd`;
  const open = await Promise.all(
    (await readdir(folder)).map((fd) => readlink(`${folder}/${fd}`).catch(() => '')),
  );
  const rows = (await readFile('/proc/net/tcp', 'utf8')).trim().split('\n').slice(1);
  return rows
    .map((row) => row.trim().split(/\s+/))
    .filter((row) => Number.parseInt(row[2].split(':')[1], 16) === at(to).port)
    .map((row) => `socket:[${row[9]}]`)
    .filter((socket) => open.includes(socket));
}

/** Sends the headers of a request to c1 with the key of `member`, and waits for the first response. */
async function openAs(member: Daemon, method: string, path: string, headers = {}) {
  const socket = await dialSecure({ ...at(c1), ...(await keyPairOf(member, 'server')) });
  onTestFinished(() => void socket.destroy());
  const head = requestText(method, path, { Host: c1.address, Connection: '', ...headers });
  expect(await exchange(socket, head, /\r\n\r\n/), path).toMatch(/^HTTP\/1.1 [12]0/);
  return socket.resume();
}

it('replaces the connections of the old cluster certificate, without failing a transaction', async () => {
  await c2.issueToken('before');
  const before = await connections(c2, c1);
  expect(before).not.toEqual([]);
  const done = new AbortController();
  const writers = Promise.allSettled(
    [1, 2, 3].map(async (writer) => {
      for (let n = 0; !done.signal.aborted; n += 1) await c2.issueToken(`t${writer}-${n}`);
    }),
  );
  onTestFinished(() => done.abort());

  expect((await c2.request('PUT', ROTATE)).metadata).toEqual({});

  await expect
    .poll(async () => (await connections(c2, c1)).filter((socket) => before.includes(socket)))
    .toEqual([]);
  await expect.poll(() => c2.log(1000)).toContain('certificate-overlap-ended');
  done.abort();
  expect((await writers).filter(({ status }) => status === 'rejected')).toEqual([]);
});

it("sends no key to a holder of the old cluster key at an offline member's address", async () => {
  await c3.kill();
  const requests: string[] = [];
  let forwardsWith = await keyPairOf(c1, 'cluster');
  // It imitates a Go member, which has no proof endpoint, and reports success for everything else.
  const server = createServer(await keyPairOf(c1, 'cluster'), async (request, response) => {
    const body = await text(request).catch(() => '');
    requests.push(`${request.url} ${body}`);
    if (request.url?.endsWith('?target=c1')) {
      const tls = { ...forwardsWith, rejectUnauthorized: false };
      await overTls(c1.address, tls, 'POST', request.url, JSON.parse(body));
    }
    if (request.method === 'GET')
      response.writeHead(404).end('{"type":"error","error":"not found"}');
    else response.end('{"type":"sync","metadata":{}}');
  });
  const stop = () => server.close().closeAllConnections();
  onTestFinished(stop);
  await once(server.listen(at(c3)), 'listening');

  const { out, err } = await c1.tryControl('certificates', 'renew', '--cluster');

  expect(out).toContain('except on c3');
  expect(err).toContain('did not prove');
  // After the overlap, it gets no heartbeats and no database connections either. Members ask any peer for evidence of a
  // recovery, and send nothing with that request.
  const harmless = /^\S*(key-proof|split-evidence $)/;
  await expect
    .poll(() => requests.length > 20 && requests.slice(-20).every((it) => harmless.test(it)))
    .toBe(true);
  expect(requests.join()).not.toContain('PRIVATE KEY');

  forwardsWith = await keyPairOf(c3, 'server');
  await expect.poll(() => requests.join()).toContain('PRIVATE KEY');

  stop();
  await c3.start();
  expect(await c3.file('cluster.key')).toBe(await c1.file('cluster.key'));
});

it('closes the requests and streams of a removed member, and the connections to it', async () => {
  await cluster.settled();
  const withBody = {
    Expect: '100-continue',
    'Content-Type': 'application/json',
    'Content-Length': '99',
  };
  const kept = await openAs(c2, 'GET', '/core/1.0/events');
  const sockets = await Promise.all([
    openAs(c3, 'GET', '/core/1.0/events'),
    openAs(c3, 'GET', '/core/1.0/events', WEB_SOCKET),
    openAs(c3, 'GET', '/1.0/documents/live'),
    openAs(c3, 'GET', '/1.0/extended', WEB_SOCKET),
    openAs(c3, 'POST', '/1.0/items', withBody),
    openAs(c3, 'POST', '/core/1.0/api-tokens', withBody),
    openAs(c3, 'DELETE', '/core/1.0/cluster/c2', withBody),
    openAs(c2, 'GET', '/1.0/extended?target=c3', WEB_SOCKET),
  ]);
  // A stopped process closes no connection by itself.
  c3.signal('SIGSTOP');

  expect((await c1.request('DELETE', '/core/1.0/cluster/c3?force=1')).error).toBe('');

  await expect.poll(() => sockets.map((it) => it.destroyed)).toEqual(sockets.map(() => true));
  expect(kept.destroyed).toBe(false);
});

it('responds to a member that removes itself, but not to the request behind it', async () => {
  const socket = await dialSecure({ ...at(c1), ...(await keyPairOf(c2, 'server')) });
  const headers = { Host: c1.address, Connection: '' };

  const responses = await exchange(
    socket,
    requestText('DELETE', '/core/1.0/cluster/c2', headers) +
      requestText('GET', '/core/1.0/events', headers),
  );

  expect(responses.match(/HTTP\/1.1 200/g)).toHaveLength(1);
  expect(await cluster.table()).toMatchObject([{ name: 'c1' }]);
});
