/**
 * Stops a bootstrap and a join with an error, SIGTERM and SIGKILL. The application's hooks create a file and a row, and
 * either of them would fail the next attempt.
 *
 * Tests a few failpoints per operation. `ALL_FAILPOINTS=1` tests all of them.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FAILPOINTS_BY_OPERATION } from '@microcluster/nest/testing-seam';
import { pointsOf } from '../failpoints/points.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import {
  cleanupsOf,
  clear,
  clientOf,
  disksAt,
  isMember,
  notesOf,
  order,
  program,
  serviceDataOf,
  SHORT_TIMEOUT,
  untilNoted,
  untilUninitialized,
  type Order,
} from './hooked-member.js';

const ORDERS = ['error', 'SIGTERM', 'SIGKILL'] as const;
const withEachOrder = (steps: readonly string[]) =>
  steps.flatMap((step) => ORDERS.map((what) => [step, what] as const));

/** Runs an operation that `step` ends, and starts the daemon again if it has exited. */
async function interrupt(
  member: Daemon,
  step: string,
  what: Order,
  operation: () => Promise<void>,
) {
  order(member, step, what);
  await expect(operation()).rejects.toThrow(what === 'error' ? `${step} failed` : Error);
  order(member, step);
  if (what === 'error') return;
  await member.exit();
  await member.gone();
  await member.start();
}

/** Kills the daemon in its last hook, and does not start it again. */
async function crash(member: Daemon, hook: string, operation: () => Promise<void>) {
  order(member, hook, 'SIGKILL');
  await expect(operation()).rejects.toThrow(Error);
  order(member, hook);
  await member.kill();
}

async function startOne(env: Record<string, string> = {}) {
  const cluster = await DaemonCluster.prepare(1, { program, env });
  await cluster.member(1).start();
  return Object.assign(cluster, { c1: cluster.member(1) });
}

describe('a bootstrap', () => {
  const points = pointsOf(
    FAILPOINTS_BY_OPERATION.bootstrap,
    'bootstrap:pre-init-hook-run',
    'bootstrap:hook-run',
  );

  it.each(withEachOrder(points))('that stops at %s with %s succeeds on retry', async (at, what) => {
    await using cluster = await startOne();
    const { c1 } = cluster;

    await interrupt(c1, at, what, () => c1.bootstrap());

    const isComplete = what !== 'error' && /note-removed|completed/.test(at);
    expect(await isMember(c1)).toBe(isComplete);
    const hasHookRun = !isComplete && at !== 'bootstrap:noted';
    expect(cleanupsOf(c1)).toEqual(hasHookRun ? ['preRemove of c1, force true'] : []);
    if (!isComplete) await c1.bootstrap();
    expect(await disksAt(c1)).toEqual(['c1']);
  });

  it('shows the requested name and address to preInit, and runs no cleanup at a restart', async () => {
    await using cluster = await startOne();
    const { c1 } = cluster;
    await c1.bootstrap();
    await c1.kill();
    await c1.start();

    expect(readFileSync(serviceDataOf(c1), 'utf8')).toBe(`c1 ${c1.address}`);
    expect(cleanupsOf(c1)).toEqual([]);
  });

  it('keeps the data for which preInit has vetoed, even if the rollback is interrupted', async () => {
    await using cluster = await startOne();
    const { c1 } = cluster;
    writeFileSync(serviceDataOf(c1), 'precious');

    await expect(c1.bootstrap()).rejects.toThrow('The service has data of another cluster');
    await interrupt(c1, 'reset:begun', 'SIGKILL', () => c1.bootstrap());

    expect(readFileSync(serviceDataOf(c1), 'utf8')).toBe('precious');
    expect((await clientOf(c1).status()).name).not.toBe('c1');
  });

  it.each(['SIGTERM', 'SIGKILL'] as const)(
    'runs no preRemove after %s in preInit',
    async (what) => {
      await using cluster = await startOne();
      const { c1 } = cluster;

      await interrupt(c1, 'preInit', what, () => c1.bootstrap());

      await untilUninitialized(c1);
      expect(cleanupsOf(c1)).toEqual([]);
    },
  );

  it.each([
    ['0.4', {}],
    ['0.5', { cleanupAttempts: 3 }],
  ])('is cleaned up after a crash of version %s', async (_, fields) => {
    await using cluster = await startOne();
    const { c1 } = cluster;
    await crash(c1, 'postBootstrap', () => c1.bootstrap());
    const journal = { operation: 'bootstrap', name: 'c1', ...fields };
    writeFileSync(join(c1.stateDir, 'initialising.json'), JSON.stringify(journal));

    await c1.start();

    expect(cleanupsOf(c1)).toEqual(['preRemove of c1, force true']);
    await c1.bootstrap();
  });
});

describe('the rollback of a crashed bootstrap', () => {
  it.each(['error', 'hang', 'SIGKILL'] as const)(
    'completes if preRemove ends with %s',
    async (what) => {
      await using cluster = await startOne(SHORT_TIMEOUT);
      const { c1 } = cluster;
      await crash(c1, 'postBootstrap', () => c1.bootstrap());
      order(c1, 'preRemove', what);

      const crashes = what === 'SIGKILL' ? 3 : 0;
      for (let start = 0; start < crashes; start += 1) {
        await expect(c1.start()).rejects.toThrow('exited with SIGKILL');
        await c1.gone();
      }
      await c1.start();

      await untilUninitialized(c1);
      expect(notesOf(c1).filter((note) => note === 'preRemove began')).toHaveLength(crashes || 1);
      expect(notesOf(c1).includes('preRemove aborted')).toBe(what === 'hang');
    },
  );

  it('continues after a shutdown, and makes a new bootstrap wait', async () => {
    await using cluster = await startOne();
    const { c1 } = cluster;
    await crash(c1, 'postBootstrap', () => c1.bootstrap());
    order(c1, 'preRemove', 'wait');
    c1.spawn();
    await untilNoted(c1, 'preRemove began');
    expect(await c1.stop()).toEqual({ code: 0, signal: null });
    expect(notesOf(c1)).toContain('preRemove aborted');
    clear(c1);

    order(c1, 'preRemove', 'wait');
    c1.spawn();
    await untilNoted(c1, 'preRemove began');
    const retry = c1.bootstrap();
    expect((await c1.request('GET', '/core/1.0/ready')).status).toBe(503);
    order(c1, 'preRemove');

    await retry;
    expect(await disksAt(c1)).toEqual(['c1']);
  });
});

describe('a join', () => {
  let cluster: DaemonCluster;
  let c1: Daemon;
  let c3: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.prepare(3, { program });
    [c1, , c3] = cluster.members;
    await Promise.all(cluster.members.map((member) => member.start()));
    await c1.bootstrap();
    await cluster.join(cluster.member(2));
  });
  afterAll(() => cluster.close());

  /** Joins again with the same token if necessary, and then leaves. */
  async function expectRetryToSucceed(token: string) {
    if (!(await isMember(c3))) await c3.join(token);
    expect(await disksAt(c1)).toEqual(['c1', 'c2', 'c3']);
    await clientOf(c1).removeClusterMember('c3');
    await untilUninitialized(c3);
    clear(c3);
  }

  const points = pointsOf(FAILPOINTS_BY_OPERATION.join, 'join:admitted', 'join:hook-run');
  // Nothing can fail after the last failpoint, and the token is spent by then.
  const cases = withEachOrder(points).filter((it) => it.join() !== 'join:completed,error');

  it.each(cases)('that stops at %s with %s succeeds on retry', async (at, what) => {
    const token = await c1.issueToken('c3');

    await interrupt(c3, at, what, () => c3.join(token));

    const isComplete = what !== 'error' && /note-removed|completed/.test(at);
    expect(await isMember(c3)).toBe(isComplete);
    expect(cleanupsOf(c3)).toHaveLength(isComplete || at === 'join:noted' ? 0 : 1);
    await expectRetryToSucceed(token);
  });

  it.each(['preRemove', ...pointsOf(FAILPOINTS_BY_OPERATION.reset, 'reset:begun')])(
    'whose rollback crashes at %s succeeds on retry',
    async (at) => {
      const token = await c1.issueToken('c3');
      // The journal has been removed at this point.
      order(c3, 'join:note-removed', 'error');

      await interrupt(c3, at, 'SIGKILL', () => c3.join(token));

      order(c3, 'join:note-removed');
      expect(await isMember(c3)).toBe(false);
      expect(cleanupsOf(c3)).toHaveLength(1);
      await expectRetryToSucceed(token);
    },
  );

  it('that fails after the joiner has become the leader succeeds on retry', async () => {
    const token = await c1.issueToken('c3');
    order(c3, 'postJoin', 'wait');
    const first = c3.join(token).catch(String);
    await untilNoted(c3, 'postJoin began');
    await cluster.until('three voters', (rows) => rows[2]?.role === 'voter');
    await clientOf(c1).transferLeadership('c3');

    order(c3, 'postJoin', 'error');
    expect(await first).toContain('postJoin failed');

    order(c3, 'postJoin');
    await expectRetryToSucceed(token);
  });

  it('is rolled back without a database if the cluster has removed the joiner', async () => {
    const token = await c1.issueToken('c3');
    await crash(c3, 'postJoin', () => c3.join(token));
    await clientOf(c1).removeClusterMember('c3', { force: true });

    await c3.start();

    await untilUninitialized(c3);
    expect(existsSync(serviceDataOf(c3))).toBe(false);
    expect(await c3.log()).toMatch(/rollback-without-database[^]*rollback-hook-failed/);
  });
});

it('automatic formation cleans up after a failed bootstrap and a crashed join, and retries', async () => {
  await using cluster = await DaemonCluster.prepare(3, { program });
  const [c1, , c3] = cluster.members;
  const secret = join(cluster.directory, 'secret');
  writeFileSync(secret, randomBytes(32).toString('hex'), { mode: 0o600 });
  for (const { name, nextEnvironment } of cluster.members) {
    Object.assign(nextEnvironment, {
      MICROCLUSTER_NAME: name,
      MICROCLUSTER_FOUNDERS: cluster.members.map((it) => `${it.name}=${it.address}`).join(),
      MICROCLUSTER_SECRET_FILE: secret,
    });
  }
  order(c1, 'postBootstrap', 'error');
  order(c3, 'postJoin', 'SIGKILL');
  for (const member of cluster.members) member.spawn();

  await untilNoted(c1, 'preRemove of c1, force true');
  order(c1, 'postBootstrap');
  await untilNoted(c3, 'postJoin began');
  order(c3, 'postJoin');
  await c3.kill();
  await c3.start();

  await cluster.settled();
  expect(await disksAt(c1)).toEqual(['c1', 'c2', 'c3']);
  expect(cleanupsOf(c3)).toEqual(['preRemove of c3, force true']);
});
