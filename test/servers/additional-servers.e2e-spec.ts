/**
 * Opens, moves, closes, drains and restarts the additional servers of two real members. Each test continues from the
 * state of the previous one. `test/tour` covers the basic case.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { readFile } from 'node:fs/promises';
import { request as httpsRequest, Agent } from 'node:https';
import { IncomingMessage } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { overTls } from '../../scripts/demo/requests.mjs';
import { Members, requestServer, isClosed, presentedAt, type Member } from './members.js';

const DEDICATED = 'certificates/additional-api.crt';
const TIMEOUT_MS = 60_000;
/** The signal that lets slow requests finish. */
const RELEASE = 'SIGUSR2';

const at = (member: Member, name: string) => member.addresses[name] ?? '';

const put = ({ daemon }: Member, map: Readonly<Record<string, string>>) =>
  daemon.request(
    'PUT',
    '/core/1.0/daemon/servers',
    Object.fromEntries(Object.entries(map).map(([name, address]) => [name, { address }])),
  );

let members: Members;
let first: Member;
let second: Member;

beforeAll(async () => {
  const names = ['additional-api', 'metrics-api', 'setup-api', 'preInit', 'elsewhere'];
  members = await Members.prepare(2, names, (addresses) => ({
    'additional-api': addresses['additional-api'],
    'setup-api': addresses['setup-api'],
    preInit: addresses['preInit'],
    drain: TIMEOUT_MS,
  }));
  [first, second] = [members.member(1), members.member(2)];
  await Promise.all(members.all.map(({ daemon }) => daemon.start()));
});
afterAll(() => members[Symbol.asyncDispose]());

describe('the pre-init listener', () => {
  it('closes permanently at the bootstrap, without aborting requests in progress', async () => {
    const address = at(first, 'preInit');
    const tls = {
      ca: await first.daemon.file('server.crt'),
      servername: (await presentedAt(address)).names.split(',')[0]?.slice('DNS:'.length) ?? '',
    };
    const info = await overTls(address, tls, 'GET', '/core/1.0');
    expect(info.metadata).toMatchObject({ ready: false, address });
    expect((await overTls(address, tls, 'GET', '/core/1.0/daemon/servers')).error).toBe(
      'Database is not yet initialized',
    );
    expect((await overTls(address, tls, 'GET', '/core/internal/sql')).status).toBe(404);
    expect((await overTls(address, tls, 'GET', '/1.0/status')).status).toBe(404);
    const slow = await begun(first, () => overTls(address, tls, 'GET', '/1.0/greeting/slow'));
    const change = await overTls(address, tls, 'PUT', '/core/1.0/cluster/certificates/server', {});
    expect([change.status, change.error]).toEqual([403, 'not authorized']);

    await first.daemon.bootstrap();
    expect(await isClosed(address)).toBe(true);
    first.daemon.signal(RELEASE);
    expect((await slow.reply).metadata).toBe('done');
  });
});

describe('an additional server', () => {
  it('listens before initialization if it is tagged PreInit, and presents the cluster certificate afterwards', async () => {
    const address = at(second, 'setup-api');
    expect(await isClosed(at(second, 'additional-api'))).toBe(true);
    const before = await presentedAt(address);
    expect((await requestServer(second, address, 'server.crt', '/setup')).metadata).toBe(
      'setting up',
    );
    await second.daemon.join(await first.daemon.issueToken('c2'));
    const after = await presentedAt(address);
    expect(after.fingerprint).not.toBe(before.fingerprint);
    expect(after.fingerprint).toBe((await presentedAt(second.daemon.address)).fingerprint);
    expect((await requestServer(second, address, 'cluster.crt', '/setup')).metadata).toBe(
      'setting up',
    );
  });
});

describe('PUT /core/1.0/daemon/servers', () => {
  it('opens, moves and closes only the listed listeners, and persists across a restart', async () => {
    const [additional, metrics, elsewhere] = ['additional-api', 'metrics-api', 'elsewhere'].map(
      (name) => at(first, name),
    );
    if (!additional || !metrics || !elsewhere) throw new Error('an address is missing');
    const kept = await keptConnection(first, additional);

    expect(
      (await put(first, { 'additional-api': additional, 'metrics-api': metrics })).status,
    ).toBe(200);
    expect((await requestServer(first, metrics, 'cluster.crt', '/reports')).metadata).toEqual({
      up: 1,
    });
    expect(await kept.again()).toBe(true);

    expect((await put(first, { 'metrics-api': elsewhere })).status).toBe(200);
    expect(await isClosed(metrics)).toBe(true);
    expect(await isClosed(additional)).toBe(true);
    expect((await requestServer(first, elsewhere, 'cluster.crt', '/reports')).metadata).toEqual({
      up: 1,
    });
    const shown = await first.daemon.request('GET', '/core/1.0/daemon/servers');
    expect(shown.metadata).toEqual({ 'metrics-api': { address: elsewhere } });

    await first.daemon.kill();
    await first.daemon.start();
    expect((await requestServer(first, elsewhere, 'cluster.crt', '/reports')).metadata).toEqual({
      up: 1,
    });
    expect(await isClosed(additional)).toBe(true);
    // The pre-init listener never reopens.
    expect(await isClosed(at(first, 'preInit'))).toBe(true);
    kept.close();
  });

  it('lets two servers exchange their addresses', async () => {
    const [one, other] = [at(first, 'additional-api'), at(first, 'metrics-api')];
    expect((await put(first, { 'additional-api': one, 'metrics-api': other })).status).toBe(200);
    expect((await put(first, { 'additional-api': other, 'metrics-api': one })).status).toBe(200);
    expect((await requestServer(first, other, DEDICATED, '/reports')).metadata).toEqual(['report']);
    expect((await requestServer(first, one, 'cluster.crt', '/reports')).metadata).toEqual({
      up: 1,
    });
  });

  it('changes nothing if the request is invalid', async () => {
    const { daemon } = first;
    const [additional, metrics] = [at(first, 'additional-api'), at(first, 'metrics-api')];
    expect((await put(first, { 'additional-api': additional })).status).toBe(200);
    const before = await daemon.file('daemon.yaml');
    const rejected = async (map: Readonly<Record<string, string>>) => {
      const reply = await put(first, map);
      expect(await daemon.file('daemon.yaml')).toBe(before);
      expect((await requestServer(first, additional, DEDICATED, '/reports')).status).toBe(200);
      return [reply.status, reply.error];
    };
    expect(await rejected({ nobody: metrics })).toEqual([
      400,
      'No matching additional listener found for "nobody"',
    ]);
    expect(await rejected({ 'extend-core-api': metrics })).toEqual([
      400,
      'No matching additional listener found for "extend-core-api"',
    ]);
    expect(await rejected({ 'metrics-api': daemon.address })).toEqual([
      400,
      `Address "${daemon.address}" is already in use`,
    ]);
    expect(await rejected({ 'metrics-api': metrics, 'additional-api': metrics })).toEqual([
      400,
      `Address "${metrics}" is already in use`,
    ]);
    expect((await rejected({ 'metrics-api': 'localhost:1' }))[0]).toBe(400);

    const busy = createServer().listen(Number(metrics.split(':')[1]), '127.0.0.1');
    await once(busy, 'listening');
    expect(await rejected({ 'metrics-api': metrics })).toEqual([
      500,
      `"tcp" listener with address "${metrics}" is already running`,
    ]);
    busy.close();
  });

  it('notifies the other members, and is reflected in daemon/config', async () => {
    const metrics = at(first, 'metrics-api');
    expect((await put(first, { 'metrics-api': metrics })).status).toBe(200);
    const hooks = await readFile(`${members.directory}/c2.hooks`, 'utf8');
    expect(hooks.trim().split('\n').at(-1)).toBe(
      JSON.stringify({ 'metrics-api': { address: metrics } }),
    );

    const config = await first.daemon.request('GET', '/core/1.0/daemon/config');
    expect(config.metadata).toEqual({
      name: 'c1',
      address: first.daemon.address,
      servers: { 'metrics-api': { address: metrics } },
      'failure-domain': 0,
    });
    const patch = await second.daemon.request('PATCH', '/core/1.0/daemon/config', {
      'failure-domain': 3,
    });
    expect(patch.status).toBe(200);
    expect(await second.daemon.file('daemon.yaml')).toContain('failure-domain: 3');
    expect(await isClosed(at(second, 'additional-api'))).toBe(false);
    const rename = (method: string) =>
      second.daemon.request(method, '/core/1.0/daemon/config', {
        name: 'x',
        address: '127.0.0.1:9',
      });
    expect((await rename('PUT')).status).toBe(400);
    expect((await rename('PATCH')).status).toBe(200);
    expect((await second.daemon.request('GET', '/core/1.0/daemon/config')).metadata).toMatchObject({
      name: 'c2',
      address: second.daemon.address,
      'failure-domain': 3,
    });
  });

  it('restarts the database for a new failure domain on request', async () => {
    const { daemon } = first;
    const change = (query: string, domain: number) =>
      daemon.request('PATCH', `/core/1.0/daemon/config${query}`, { 'failure-domain': domain });

    expect(await change('?restart=soon', 4)).toMatchObject({ status: 400 });
    expect(await change('?restart=true', 5)).toMatchObject({ status: 200 });
    expect(await daemon.file('daemon.yaml')).toContain('failure-domain: 5');
    expect(await daemon.log()).toMatch(/database-restarted.*failureDomain\S*5/);
    expect((await daemon.request('GET', '/core/1.0/cluster')).status).toBe(200);

    expect(await change('', 6)).toMatchObject({ status: 200 });
    const shown = async (query: string) =>
      (await daemon.request('GET', `/core/1.0/daemon/config${query}`)).metadata;
    expect(await shown('')).toMatchObject({ 'failure-domain': 6 });
    expect(await shown('?in-force=true')).toMatchObject({ 'failure-domain': 5 });
  });
});

describe('draining', () => {
  it('lets a request finish within the drain timeout when the server closes', async () => {
    const address = at(first, 'additional-api');
    expect((await put(first, { 'additional-api': address })).status).toBe(200);
    const slow = await begun(first, () =>
      requestServer(first, address, DEDICATED, '/reports/slow'),
    );
    expect((await put(first, {})).status).toBe(200);
    expect(await isClosed(address)).toBe(true);
    first.daemon.signal(RELEASE);
    expect((await slow.reply).metadata).toBe('done');
  });

  it('aborts requests immediately without a drain timeout', async () => {
    const address = at(first, 'metrics-api');
    expect((await put(first, { 'metrics-api': address })).status).toBe(200);
    const slow = await begun(first, () =>
      requestServer(first, address, 'cluster.crt', '/reports/slow').then(
        () => 'responded',
        (error: unknown) => (error instanceof Error && 'code' in error ? error.code : 'failed'),
      ),
    );
    expect((await put(first, {})).status).toBe(200);
    expect(await slow.reply).toBe('ECONNRESET');
  });

  it('lets requests on every server finish before the process exits', async () => {
    const address = at(second, 'additional-api');
    const slow = await begun(second, () =>
      requestServer(second, address, DEDICATED, '/reports/slow'),
    );
    const exit = second.daemon.stop();
    await eventually('the server to close', TIMEOUT_MS, async () => {
      expect(await isClosed(address)).toBe(true);
    });
    second.daemon.signal(RELEASE);
    expect((await slow.reply).metadata).toBe('done');
    expect(await exit).toEqual({ code: 0, signal: null });
  });
});

describe('an offline member', () => {
  it('is named in the error of a server change, which is still applied', async () => {
    const metrics = at(first, 'metrics-api');
    for (const map of [{ 'metrics-api': metrics }, {}]) {
      const partial = await put(first, map);
      expect(partial.status).toBe(500);
      expect(partial.error).toContain('"c2"');
      expect(await isClosed(metrics)).toBe(!('metrics-api' in map));
    }
  });
});

/** Sends a slow request, and resolves when its handler is waiting for the signal. */
async function begun<T>(
  { daemon }: Member,
  send: () => Promise<T>,
): Promise<{ readonly reply: Promise<T> }> {
  const count = async () => (await daemon.log(10_000)).split('slow-request-began').length;
  const before = await count();
  const reply = send();
  await eventually('the slow request to begin', TIMEOUT_MS, async () => {
    if ((await count()) === before) throw new Error('it has not');
  });
  return { reply };
}

/** A connection that stays open between requests. */
async function keptConnection(member: Member, address: string) {
  const agent = new Agent({
    keepAlive: true,
    maxSockets: 1,
    ca: await member.daemon.file(DEDICATED),
    servername: 'additional-api',
  });
  const { hostname: host, port } = new URL(`https://${address}`);
  const get = async () => {
    const request = httpsRequest({ host, port, path: '/reports', agent }).end();
    const [response]: unknown[] = await once(request, 'response');
    if (!(response instanceof IncomingMessage)) throw new Error('no response');
    response.resume();
    await once(response, 'end');
    return request.reusedSocket;
  };
  await get();
  // The agent returns the connection to its pool shortly after the response.
  await eventually('the connection to be free', 60_000, () => {
    if (Object.keys(agent.freeSockets).length === 0) throw new Error('it is in use');
  });
  return { again: get, close: () => agent.destroy() };
}
