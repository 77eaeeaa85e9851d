/** `maxWriteWaitMs`, the doctor and the log on three daemons whose clients do not wait for each other. */
import { request as httpRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { raftTerm } from '../support/raft-term.js';

const SLOW = { timeout: 90_000, interval: 500 };

let cluster: DaemonCluster;
let c1: Daemon;

beforeAll(async () => {
  const program = testProgram('test/overload/application');
  // Use the default election timeout, with which a failover takes longer than the limit.
  cluster = await DaemonCluster.form(3, {
    program,
    env: { MICROCLUSTER_NETWORK_LATENCY: '200ms' },
  });
  c1 = cluster.member(1);
  await cluster.settled();
});
afterAll(() => cluster.close());
beforeEach(() => vi.waitUntil(async () => (await overloadFindings()).length === 0, SLOW));

function send(member: Daemon, method: string, path: string, server = 'web') {
  const socketPath = `${member.stateDir}.${server}`;
  const options = { socketPath, method, path, agent: false, signal: AbortSignal.timeout(90_000) };
  return new Promise((resolve, reject) => {
    httpRequest({ ...options, headers: { origin: 'https://shop.example' } }, (response) => {
      const { statusCode: status, headers } = response;
      text(response).then((body) => resolve({ status, headers, body }), reject);
    })
      .on('error', reject)
      .end();
  });
}

/** Sends orders at a fixed rate until `stop()`, which returns all responses. */
function offer(members: readonly Daemon[], perSecond: number, ms: number) {
  const [sent, responses] = [[], []];
  const timer = setInterval(() => {
    const member = members[sent.length % members.length];
    sent.push(send(member, 'POST', `/orders/${ms}`).then((response) => responses.push(response)));
  }, 1_000 / perSecond);
  const stop = async () => {
    clearInterval(timer);
    await Promise.all(sent);
    return responses;
  };
  onTestFinished(async () => void (await stop()));
  return { responses, stop };
}

const statusesOf = (responses) => [...new Set(responses.map(({ status }) => status))].toSorted();

async function counts() {
  const all = await Promise.all(cluster.members.map((it) => send(it, 'GET', '/counts')));
  const parsed = all.map(({ body }) => JSON.parse(body));
  return { started: parsed.reduce((sum, it) => sum + it.started, 0), stored: parsed[0].stored };
}

async function overloadFindings(name = 'overload') {
  const { metadata } = await c1.request('GET', '/core/1.0/overview');
  return metadata.problems.filter(({ check }) => check === name);
}

it('reports an exhausted pool, while its member stays ready and serves statements', async () => {
  const c2 = cluster.member(2);
  const findings = () => overloadFindings('connections');
  onTestFinished(async () => void (await send(c2, 'GET', '/release')));

  for (let i = 0; i < 8; i++) await send(c2, 'GET', '/hold');

  await expect
    .poll(findings, SLOW)
    .toMatchObject([{ severity: 'warning', problem: expect.stringMatching(/c2.*query runners/) }]);
  const ready = await c2.request('GET', '/core/1.0/readyz');
  expect(ready.status).toBe(200);
  expect(JSON.stringify(ready)).toContain('the pool is exhausted');
  expect((await send(c2, 'GET', '/counts')).status).toBe(200);
  await send(c2, 'GET', '/release');
  await expect.poll(findings, SLOW).toEqual([]);
});

it('rejects the excess before its handlers run, serves the rest, and says why', async () => {
  const [before, term] = [await counts(), raftTerm(c1.stateDir)];
  const load = offer(cluster.members, 40, 100);

  await expect
    .poll(() => overloadFindings(), SLOW)
    .toMatchObject([
      {
        severity: 'warning',
        problem: expect.stringMatching(
          /requests were rejected.*held longest by POST \/orders\/:ms/,
        ),
      },
    ]);
  const exempt = [
    ...['GET', 'HEAD'].map((method) => [method, '/counts']),
    ['OPTIONS', '/orders/0'],
    ['POST', '/search'],
    ['POST', '/tickets'],
    ['POST', '/missing'],
    ['POST', '/orders/0', 'patient'],
  ];
  const exempted = await Promise.all(
    exempt.flatMap((it) => [1, 2, 3, 4].map(() => send(c1, ...it))),
  );
  const ready = await Promise.all(
    cluster.members.map((it) => it.request('GET', '/core/1.0/readyz')),
  );
  const doctor = await c1.tryControl('doctor');
  const responses = await load.stop();

  expect(statusesOf(exempted)).not.toContain(503);
  expect(statusesOf(ready)).toEqual([200]);
  expect(doctor.out).toContain('Writers are waiting for the write lock');
  expect(raftTerm(c1.stateDir)).toBe(term);
  expect(statusesOf(responses)).toEqual([201, 503]);
  const rejected = responses.filter(({ status }) => status === 503);
  for (const { headers, body } of rejected) {
    expect(JSON.parse(body)).toMatchObject({ statusCode: 503, errorCode: 'OVERLOADED' });
    expect(Number(headers['retry-after'])).toBeGreaterThanOrEqual(2);
    expect(headers['access-control-allow-origin']).toBe('*');
  }
  const served = responses.length - rejected.length + 4;
  expect(await counts()).toEqual({
    started: before.started + served,
    stored: before.stored + served,
  });
  const lines = (await c1.log(1_000)).match(/requests-rejected/g);
  expect(lines.length).toBeLessThan(rejected.length / 30);
});

it('names a route that took the lock before any writer waited, and summarizes the timeouts', async () => {
  const before = await counts();
  const holder = send(cluster.member(2), 'POST', '/orders/18000');
  await expect.poll(async () => (await counts()).started).toBe(before.started + 1);

  const load = offer([c1], 2, 0);
  await expect.poll(() => statusesOf(load.responses)).toContain(503);
  const hurried = await Promise.all(
    Array.from({ length: 30 }, () => send(c1, 'POST', '/hurry', 'patient')),
  );
  await expect
    .poll(() => overloadFindings(), SLOW)
    .toMatchObject([{ problem: expect.stringContaining('held longest by POST /orders/:ms') }]);

  expect((await holder).status).toBe(201);
  expect(statusesOf(hurried)).toEqual([503]);
  await expect.poll(() => c1.log(1_000)).toContain('29 more requests failed with status 503');
  expect((await c1.log(1_000)).match(/POST \/hurry failed/g)).toHaveLength(1);
});

it('serves a burst that takes longer than the limit, and many writes of one request', async () => {
  const burst = await Promise.all(
    Array.from({ length: 30 }, () => send(c1, 'POST', '/orders/100')),
  );
  const before = await counts();
  const many = await send(c1, 'POST', '/many/5000');

  expect(statusesOf([...burst, many])).toEqual([201]);
  expect((await counts()).stored).toBe(before.stored + 5_000);
});

it('rejects nothing in a failover', async () => {
  const leader = await cluster.leader();
  const load = offer(
    cluster.members.filter((it) => it !== leader),
    4,
    100,
  );
  await expect.poll(() => load.responses.length).toBeGreaterThan(8);

  process.kill(-leader.pid, 'SIGSTOP');
  onTestFinished(() => void process.kill(-leader.pid, 'SIGCONT'));
  const before = load.responses.length;
  await expect.poll(() => load.responses.length).toBeGreaterThan(before + 40);

  expect((await load.stop()).filter(({ body }) => body.includes('OVERLOADED'))).toEqual([]);
});
