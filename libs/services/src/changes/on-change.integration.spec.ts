/** The options of `@OnChange()`, and waiting for its methods on all members. */
import { Health } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { describe, expect, it } from 'vitest';
import { captureLog, deferred, of, untilAborted } from '../services.fixture.js';
import {
  advanceClock,
  Device,
  insertDevices,
  provider,
  start,
  startReleases,
} from './changes.fixture.js';
import { ChangeFeed, OnChange } from './index.js';

const NONE = { applied: [], failed: [], timedOut: [], offline: [] };

async function rendering(options, render) {
  const member = await start({ providers: [provider(OnChange(Device, options), render)] });
  return Object.assign(member, {
    wait: (waitOptions) => member.get(ChangeFeed).waitForHandlers(Device, waitOptions),
    readiness: async () =>
      (await member.get(Health).ready()).checks.find(({ name }) => name.includes('changes')),
  });
}

it('keeps minIntervalMs between runs, and always runs for the last change', async () => {
  const runs = [];
  const { sql, wait } = await rendering({ minIntervalMs: 300 }, async (_, { db }) => {
    const startedAt = performance.now();
    runs.push({ startedAt, count: await db.manager.count(Device), endedAt: performance.now() });
  });

  for (let id = 1; id <= 9; id += 1) {
    await sql(insertDevices(id, id));
    if (id % 3 === 0) await wait();
  }

  expect(runs.at(-1).count).toBe(9);
  expect(runs.length).toBeGreaterThan(2);
  expect(runs.filter(({ startedAt }, at) => startedAt < runs[at - 1]?.endedAt + 300)).toEqual([]);
});

describe('a run that hangs', () => {
  it('is aborted after timeoutMs, and retried', async () => {
    const log = captureLog();
    let runs = 0;
    const { metrics } = await rendering(
      { timeoutMs: 20 },
      ({ signal }) => (runs += 1) === 1 && untilAborted(signal),
    );

    await expect
      .poll(metrics)
      .toContain('microcluster_change_runs_total{handler="Handler.run",outcome="succeeded"} 1');
    expect(await metrics()).toContain(
      'microcluster_change_runs_total{handler="Handler.run",outcome="failed"} 1',
    );
    expect(await metrics()).toContain('microcluster_change_lag_seconds{handler="Handler.run"} 0\n');
    expect(log).toEqual([
      'Handler.run() has failed, and is retried: The run took longer than 20 ms',
    ]);
  });

  it('fails a wait at its timeout, and is not run again until it returns', async () => {
    captureLog();
    const [gate, signals] = [deferred(), []];
    const { sql, wait } = await rendering(
      { timeoutMs: 200 },
      ({ signal }) => signals.push(signal) && gate,
    );
    await sql(insertDevices(1, 1));

    expect((await wait()).failed).toMatchObject([{ error: 'The run took longer than 200 ms' }]);
    expect(signals).toMatchObject([{ aborted: true }]);
    gate.resolve();
    await expect.poll(() => wait()).toMatchObject({ failed: [], timedOut: [] });
  });

  it('is reported after a minute without timeoutMs, and ends the readiness', async () => {
    let gate;
    const { sql, wait, findings, readiness, metrics } = await rendering(
      { readiness: true },
      () => gate,
    );
    await wait();
    gate = deferred();
    await sql(insertDevices(1, 1));
    await expect.poll(metrics).toMatch(/lag_seconds{handler="Handler.run"} 0\.\d/);
    expect(await findings()).toEqual([]);

    advanceClock(60_000);

    expect(await findings()).toMatchObject([
      { problem: expect.stringMatching(/^Handler.run\(\) has not returned after 6\d s/) },
    ]);
    expect(await readiness()).toMatchObject({
      status: 'failed',
      reason: 'Handler.run() has not returned',
    });
    expect(await metrics()).toMatch(/lag_seconds{handler="Handler.run"} 6\d/);
    gate.resolve();
  });
});

it.each([
  [true, ['Handler.run() has not succeeded yet', 'ok', 'Handler.run() keeps failing', 'ok']],
  [false, ['ok', 'ok', 'ok', 'ok']],
])('with readiness: %s, makes readyz report %j', async (isRequired, expected) => {
  captureLog();
  const gate = deferred();
  let isBroken = false;
  const { sql, wait, readiness } = await rendering({ readiness: isRequired }, async () => {
    await gate;
    if (isBroken) throw new Error('secret');
  });
  const state = () => readiness().then(({ status, reason }) => (status === 'ok' ? status : reason));
  const change = () => sql('INSERT INTO devices DEFAULT VALUES').then(() => wait());
  expect(await state()).toBe(expected[0]);

  gate.resolve();
  await expect.poll(state).toBe(expected[1]);
  isBroken = true;
  for (let failures = 0; failures < 5; failures += 1) await change();
  await expect.poll(state).toBe(expected[2]);
  isBroken = false;
  await change();
  await expect.poll(state).toBe(expected[3]);
});

it('tells a request which members have applied its change, have failed, are slow or are offline', async () => {
  captureLog();
  const [rendered, behavior] = [{}, {}];
  const providers = [
    provider(OnChange(Device), async (_, { db, cluster: { name } }) => {
      const count = await db.manager.count(Device);
      await behavior[name]?.();
      rendered[name] = count;
    }),
  ];
  const { cluster, first } = await startReleases({ providers, typeorm: { consistency: 'local' } });
  const insertAndWait = async (options) => {
    await first.db.retrying(() => first.sql('INSERT INTO devices DEFAULT VALUES'));
    return first.get(ChangeFeed).waitForHandlers([Device], { timeoutMs: 60_000, ...options });
  };
  for (let count = 1; count <= 20; count += 1) {
    expect(await insertAndWait()).toEqual({ ...NONE, applied: ['n1', 'n2', 'n3'] });
    expect(rendered).toEqual({ n1: count, n2: count, n3: count });
  }

  behavior.n2 = () => Promise.reject(new Error('start limit'));
  expect(await insertAndWait()).toEqual({
    ...NONE,
    applied: ['n1', 'n3'],
    failed: [{ member: 'n2', handler: 'Handler.run', error: 'start limit' }],
  });
  const gate = deferred();
  behavior.n2 = () => gate;
  expect((await insertAndWait({ timeoutMs: 1_500 })).timedOut).toContain('n2');
  gate.resolve();

  await cluster.kill(3);
  expect(await insertAndWait()).toEqual({ ...NONE, applied: ['n1', 'n2'], offline: ['n3'] });
  await cluster.start(3);
  await expect.poll(() => insertAndWait()).toEqual({ ...NONE, applied: ['n1', 'n2', 'n3'] });
  expect(await of(cluster.member(3)).findings()).toEqual([]);
}, 120_000);
