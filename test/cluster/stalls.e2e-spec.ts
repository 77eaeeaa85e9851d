/** One frozen member or one endless statement must not stop the cluster, and the operator must learn of it. */
import { once } from 'node:events';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { lostWrites, Writer } from '../support/writer.js';
import { databaseProcess } from './processes.js';

const ENDLESS = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';

let written = 0;

/** How long a write through `member` takes, in milliseconds. */
async function timeWrite(member: Daemon): Promise<number> {
  const startedAt = performance.now();
  const reply = await member.request('POST', '/1.0/items', { name: `timed-${written++}` });
  expect(reply).toMatchObject({ status: 200 });
  return performance.now() - startedAt;
}

async function statusOf(member: Daemon, path: string): Promise<number> {
  return (await member.request('GET', path)).status;
}

async function metricsOf({ socketPath }: Daemon): Promise<string> {
  const [response] = await once(get({ socketPath, path: '/core/1.0/metrics' }), 'response');
  return text(response);
}

describe('a cluster of three', () => {
  let cluster: DaemonCluster;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(3);
    await cluster.settled();
  });
  afterAll(() => cluster.close());

  it('names its engine in the log, the metrics and the doctor', async () => {
    const member = cluster.member(1);

    expect(await member.log(500)).toMatch(
      /database-engine engine="libdqlite 1\.18\.\d+ \(pinned\)"/,
    );
    expect((await member.tryControl('doctor')).err).toMatch(
      /^Engine: libdqlite 1\.18\.\d+ \(pinned\) on c1, c2, c3$/m,
    );
    expect(await metricsOf(member)).toMatch(
      /^microcluster_engine_info\{library="libdqlite",version="1\.18\.\d+",pinned="true"\} 1$/m,
    );
  });

  it('keeps its leader through two endless statements', async () => {
    const leader = await cluster.leader();

    for (const member of [cluster.member(2), cluster.member(3)]) {
      expect(await member.tryControl('sql', '-t', '2', ENDLESS)).toMatchObject({ code: 1 });
      await timeWrite(member);
    }

    expect(await cluster.leader()).toBe(leader);
  });

  it('takes the write lock from a follower that freezes during a group commit', async () => {
    const leader = await cluster.leader();
    const follower = cluster.member(leader === cluster.member(2) ? 3 : 2);
    const writers = Array.from({ length: 16 }, (_, at) => new Writer(follower, `load-${at}`));
    onTestFinished(() => follower.signal('SIGCONT'));
    let longestMs = 0;

    // Only some of the freezes hit the part of a group commit that needs the client.
    for (let attempt = 0; attempt < 100 && longestMs < 2_000; attempt += 1) {
      await writers[0]?.progress(5);
      follower.signal('SIGSTOP');
      longestMs = await timeWrite(leader);
      follower.signal('SIGCONT');
    }
    await Promise.all(writers.map((writer) => writer.stop()));

    expect(longestMs).toBeGreaterThan(2_000);
    const acknowledged = writers.flatMap((writer) => writer.acknowledged);
    expect(await lostWrites(leader, acknowledged)).toEqual([]);
  });

  it('replaces a leader whose daemon is frozen sooner than one inside a transaction', async () => {
    const leader = await cluster.leader();
    const others = cluster.members.filter((member) => member !== leader);
    onTestFinished(() => leader.signal('SIGCONT'));

    const frozenAt = performance.now();
    leader.signal('SIGSTOP');
    await timeWrite(await cluster.leader(others));

    expect(performance.now() - frozenAt).toBeLessThan(10_000);
  });
});

it('makes the third voter the leader when the daemons of two are frozen', async () => {
  await using cluster = await DaemonCluster.form(3);
  await cluster.settled();
  const third = cluster.member(3);

  for (const member of [cluster.member(1), cluster.member(2)]) member.signal('SIGSTOP');

  await cluster.leader([third]);
  expect(await third.request('POST', '/1.0/items', { name: 'a' })).toMatchObject({ status: 200 });
});

it('reports a database process that does not respond, and restarts it', async () => {
  await using cluster = await DaemonCluster.form(1, { args: ['--stall-timeout', '30s'] });
  const member = cluster.member(1);
  const doctor = async () => (await member.tryControl('doctor', '-f', 'json')).out;
  const stopped = databaseProcess(member.pid);

  process.kill(stopped, 'SIGSTOP');

  // The report's queries now wait on open connections.
  expect(await doctor()).not.toContain('The local daemon does not respond');
  await expect.poll(() => statusOf(member, '/core/1.0/livez')).toBe(503);
  expect(await doctor()).toContain('The database process of c1 has not responded for');
  await expect.poll(() => statusOf(member, '/core/1.0/readyz')).toBe(200);
  expect(databaseProcess(member.pid)).not.toBe(stopped);
  expect(await statusOf(member, '/core/1.0/livez')).toBe(200);
  expect(await doctor()).toContain('because it did not respond');
  expect(await member.log(100)).toContain('database-process-restarting');
});
