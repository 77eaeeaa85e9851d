/** Daemons with OpenTelemetry's SDK and its instrumentations of HTTP, undici and sockets. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { overTls, send } from '../../scripts/demo/requests.mjs';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { newTrace, spansOf } from './spans.js';

const TIMEOUT_MS = 60_000;
/** These take longer than the services' polls, at 500 ms each. */
const IDLE_HEARTBEATS = 14;

let cluster: DaemonCluster;
/** Only c3 lacks the instrumentation of undici. */
let c1: Daemon, c2: Daemon, c3: Daemon;

beforeAll(async () => {
  const program = join(import.meta.dirname, 'traced-application.mjs');
  cluster = await DaemonCluster.prepare(3, { program });
  [c1, c2, c3] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  for (const member of cluster.members) member.nextEnvironment['WEB_ADDRESS'] = await freeAddress();
  c3.nextEnvironment['INSTRUMENTATIONS'] = 'http,net';
  await Promise.all(cluster.members.map((member) => member.start()));
  await c1.bootstrap();
  for (const joiner of [c2, c3]) await cluster.join(joiner);
  await cluster.settled();
});
afterAll(() => cluster.close());

const get = ({ socketPath }: Daemon, path: string, headers = {}) =>
  send({ socketPath, agent: false, headers }, 'GET', path, undefined, TIMEOUT_MS);
const web = (path: string, init?: RequestInit) =>
  fetch(`http://${c1.nextEnvironment['WEB_ADDRESS']}${path}`, init);
const serverSpans = async (traceId?: string) =>
  (await spansOf(cluster.members, traceId)).filter(({ kind }) => kind === 'server');

describe('a request', () => {
  const asMember = async (path: string, headers: object) =>
    overTls(c1.address, { ...(await c1.tlsOptions(c2)), headers }, 'GET', path);

  it.each<[string, (headers: Record<string, string>) => Promise<{ status: number }>]>([
    ['a public server', (headers) => web('/ping', { headers })],
    ['the control socket', (headers) => get(c1, '/1.0/traces/read', headers)],
    ['/core on the control socket', (headers) => get(c1, '/core/1.0', headers)],
    ['the Core API port', (headers) => asMember('/1.0/traces/read', headers)],
    ['/core on the Core API port', (headers) => asMember('/core/1.0', headers)],
  ])('has one server span on %s', async (_listener, request) => {
    const { traceId, headers } = newTrace();
    expect(await request(headers)).toMatchObject({ status: 200 });
    expect(await serverSpans(traceId)).toHaveLength(1);
  });

  it('starts a trace under /core if it does not come from a member', async () => {
    const before = (await serverSpans()).length;
    await c1.requestTls(undefined, 'GET', '/core/1.0');
    await c1.control('waitready');
    expect((await serverSpans()).length).toBeGreaterThanOrEqual(before + 2);
  });

  it('is counted once', async () => {
    await web('/ping', { method: 'HEAD' });
    await expect.poll(async () => (await web('/count')).json()).toBe(1);
  });
});

describe.each([
  ['with', 1],
  ['without', 3],
])("%s undici's instrumentation, a trace continues", (_with, number) => {
  it.each(['/1.0/traces/read?target=c2', '/1.0/traces/ask'])('through %s', async (path) => {
    const { traceId, headers } = newTrace();
    const sender = cluster.member(number);
    const { metadata } = await get(sender, path, headers);
    const calls = (await spansOf([sender], traceId)).filter(({ name }) => name === 'GET');
    expect(calls.map(({ kind }) => kind)).toEqual(['server', 'client']);
    const [server, client] = calls;
    expect(client?.parent).toBe(server?.spanId);
    expect(client?.attributes['url.full']).toContain(`https://${c2.address}/1.0/traces/read`);
    expect(metadata).toEqual({
      traceId,
      traceparent: [`00-${traceId}-${client?.spanId}-01`],
      tracestate: ['vendor=value'],
    });
    expect(await spansOf([c2], traceId)).toMatchObject([
      { kind: 'server', parent: client?.spanId },
    ]);
  });

  it('through ?target= under /core', async () => {
    const { traceId, headers } = newTrace();
    const { socketPath } = cluster.member(number);
    const path = '/core/internal/hooks/on-daemon-config-update?target=c2';
    const body = { name: 'c1', address: c1.address };
    await send({ socketPath, agent: false, headers }, 'POST', path, body, TIMEOUT_MS);
    expect((await spansOf([c2], traceId))[0]).toMatchObject({ kind: 'server' });
  });
});

it('continues a trace in the hook of an operation, but not in one that starts background work', async () => {
  const spans = await spansOf([c1]);
  const parentOf = (hook: string) => spans.find(({ name }) => name === hook)?.parent;
  expect(spans.find(({ spanId }) => spanId === parentOf('postBootstrap'))?.name).toBe('POST');
  expect(spans).toContainEqual(expect.objectContaining({ name: 'databaseOpen' }));
  expect(parentOf('databaseOpen')).toBeUndefined();
});

it('emits no spans while the cluster is idle, or replaces a dead leader', async () => {
  const heartbeats = async () => {
    const logs = await Promise.all(cluster.members.map(({ logFile }) => readFile(logFile, 'utf8')));
    return logs.join().split('HEARTBEAT').length;
  };
  const spansWhileIdle = async (begin?: () => Promise<unknown>) => {
    const known = new Set((await spansOf(cluster.members)).map(({ spanId }) => spanId));
    await begin?.();
    const target = (await heartbeats()) + IDLE_HEARTBEATS;
    await expect.poll(heartbeats, { interval: 250 }).toBeGreaterThanOrEqual(target);
    return (await spansOf(cluster.members)).filter(({ spanId }) => !known.has(spanId));
  };
  const leader = await cluster.leader();
  expect(await spansWhileIdle()).toEqual([]);
  expect(await spansWhileIdle(() => leader.kill())).toEqual([]);
});
