/** Startup and shutdown of an application that was written for plain Nest, on real daemons. */
import { spawnSync } from 'node:child_process';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';

const program = testProgram('test/lifecycle/application');
const POLL = { timeout: 30_000, interval: 10 };
const CLEAN = { code: 0, signal: null };

/** Gives `member` a queue of `count` jobs for its next start. Returns a function that counts the jobs in a state. */
async function queueFor(cluster: DaemonCluster, member: Daemon, count: number) {
  const queue = join(cluster.directory, 'queue');
  for (const state of ['waiting', 'active', 'done', 'failed']) {
    await mkdir(join(queue, state), { recursive: true });
  }
  for (let job = 0; job < count; job += 1) await writeFile(join(queue, 'waiting', `job${job}`), '');
  member.nextEnvironment['TEST_QUEUE'] = queue;
  return async (state: string) => (await readdir(join(queue, state))).length;
}

async function hooksOf(member: Daemon): Promise<string[]> {
  const lines = (await member.log(1_000)).split('\n');
  return lines.filter((line) => line.startsWith('hook: ')).map((line) => line.slice(6));
}

const hooksThatWrote = (signal: string) => [
  'onModuleDestroy wrote',
  `beforeApplicationShutdown ${signal} wrote`,
  `onApplicationShutdown ${signal} wrote`,
];

describe('a program with the standard flags', () => {
  const run = (...args) =>
    spawnSync(process.execPath, [program, ...args], {
      encoding: 'utf8',
      env: { ...process.env, STATE_DIR: '' },
      timeout: 60_000,
    });

  it("prints the module's version without a state directory", () => {
    expect(run('--version')).toMatchObject({ status: 0, stdout: '1\n', stderr: '' });
  });

  it('rejects a secret without founders', () => {
    expect(run('--state-dir', '/nonexistent/state', '--secret-file', 'secret')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('pass --founders or set MICROCLUSTER_FOUNDERS'),
    });
  });

  it('says how to set the state directory', () => {
    expect(run()).toMatchObject({
      status: 1,
      stderr: 'Error: Missing state directory: pass --state-dir or set STATE_DIR\n',
    });
  });
});

describe('a queue consumer and a timer', () => {
  it.each(['dqlite', 'sqlite'] as const)(
    'lose no work before the bootstrap or during a restart on %s',
    async (engine) => {
      await using cluster = await DaemonCluster.prepare(1, { program, engine });
      const member = cluster.member(1);
      const jobs = await queueFor(cluster, member, 200);
      await member.start();
      await expect.poll(() => jobs('active'), POLL).toBe(1);
      await expect.poll(() => member.log(), POLL).toContain('timer runs');

      await member.bootstrap();
      await expect.poll(() => jobs('done'), POLL).toBeGreaterThan(5);
      expect(await member.stop()).toEqual(CLEAN);
      await member.start();

      await expect.poll(() => jobs('done'), POLL).toBe(200);
      const count = "SELECT count(*) FROM jobs WHERE name LIKE 'job%'";
      expect(await member.control('sql', count)).toMatch(/\b200\b/);
    },
  );

  it('lose no work while the member waits for an upgrade', async () => {
    await using cluster = await DaemonCluster.form(2, { program });
    const [first, second] = [cluster.member(1), cluster.member(2)];
    const jobs = await queueFor(cluster, second, 20);
    for (const member of cluster.members) member.nextEnvironment['TEST_SCENARIO'] = 'next-release';
    await second.stop();
    second.spawn();
    await expect.poll(() => second.log(), POLL).toContain('to=waiting');
    await expect.poll(() => jobs('active'), POLL).toBe(1);
    expect(await second.stop()).toEqual(CLEAN);
    second.spawn();
    await expect.poll(() => jobs('active'), POLL).toBe(2);

    await first.stop();
    await first.start();

    await expect.poll(() => jobs('done'), POLL).toBe(19);
    // A real queue delivers the job of the stopped process again.
    expect([await jobs('active'), await jobs('failed')]).toEqual([1, 0]);
  });

  it('do not block the shutdown of a daemon without a database, and the job does not fail', async () => {
    await using cluster = await DaemonCluster.prepare(1, { program });
    const member = cluster.member(1);
    const jobs = await queueFor(cluster, member, 5);
    await member.start();
    await expect.poll(() => jobs('active'), POLL).toBe(1);

    expect(await member.stop()).toEqual(CLEAN);

    expect([await jobs('waiting'), await jobs('active'), await jobs('failed')]).toEqual([4, 1, 0]);
    expect(await member.log()).toMatch(
      /shutdown-hook-abandoned.*onApplicationShutdown of Consumer/,
    );
    expect(await hooksOf(member)).toContain('onApplicationShutdown SIGTERM NOT_OPEN');
  });
});

it('lets the shutdown hooks write on every member, down to the last one that completes the quorum', async () => {
  await using cluster = await DaemonCluster.form(3, { program });
  await cluster.settled();
  const leader = await cluster.leader();
  const [second, third] = cluster.members.filter((member) => member !== leader) as [Daemon, Daemon];

  await leader.control('shutdown');
  expect(await leader.exit()).toEqual(CLEAN);
  expect(await hooksOf(leader)).toEqual(hooksThatWrote('SIGTERM'));

  await cluster.leader([second, third]);
  second.signal('SIGINT');
  expect(await second.exit()).toEqual(CLEAN);
  expect(await hooksOf(second)).toEqual(hooksThatWrote('SIGINT'));
});

describe('runDaemon', () => {
  const prepare = (scenario: string, env = {}) =>
    DaemonCluster.prepare(1, {
      program,
      engine: 'sqlite',
      env: { TEST_SCENARIO: scenario, ...env },
    });

  it('removes the signal handlers of a closed application', async () => {
    await using cluster = await prepare('hot-reload');
    const member = cluster.member(1);
    member.spawn();
    await expect.poll(() => member.log(), POLL).toContain('timer runs');
    expect(await member.log(100)).toContain('handlers after close: 0');
    await member.bootstrap();

    expect(await member.stop()).toEqual(CLEAN);
    expect((await hooksOf(member)).slice(3)).toEqual(hooksThatWrote('SIGTERM'));
  });

  it('serves an adapter that the application has configured', async () => {
    const [web] = await freeAddresses(1);
    await using cluster = await prepare('adapter', { TEST_WEB: web });
    await cluster.member(1).start();
    await cluster.member(1).bootstrap();
    expect(await (await fetch(`http://${web}/greeting`)).text()).toBe('hello');
  });

  it.each([
    ['defect', 1],
    ['stopped-while-starting', 0],
  ])('exits instead of resolving if the startup does not complete: %s', async (scenario, code) => {
    await using cluster = await prepare(scenario);
    const member = cluster.member(1);
    member.spawn();
    expect(await member.exit()).toEqual({ code, signal: null });
    const log = await member.log(100);
    expect(log).not.toContain('runDaemon resolved');
    expect(log.match(/^Error: /gm) ?? []).toHaveLength(code);
  });

  it.each([
    [
      'plain-adapter',
      'Error: The adapter option of runDaemon must be a MicroclusterAdapter',
      false,
    ],
    ['defect', 'Error: Cannot read properties of undefined', true],
  ])('prints a stack only for an unexpected error: %s', async (scenario, message, hasStack) => {
    await using cluster = await prepare(scenario);
    const member = cluster.member(1);
    member.spawn();
    expect((await member.exit()).code).toBe(1);
    const log = await member.log(100);
    expect(log).toContain(message);
    expect(/^ +at /m.test(log)).toBe(hasStack);
  });
});
