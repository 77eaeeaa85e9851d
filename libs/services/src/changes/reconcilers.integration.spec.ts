/** Reconcilers whose rows fail, hang, trigger themselves or disappear. */
import { EntitySchema } from 'typeorm';
import { describe, expect, it, vi } from 'vitest';
import { captureLog, deferred, untilAborted } from '../services.fixture.js';
import {
  advanceClock,
  Device,
  insertDevices,
  NAME,
  provider,
  reconciling,
  start,
  statements,
  withDevices,
} from './changes.fixture.js';
import { ChangeFeed, ExternalKeys, Reconcile, watchTable } from './index.js';
import { RESTART_LISTINGS } from './reconciler-jobs.js';

const IDLE = { failed: [], timedOut: false };
const touch = ({ db }, id) => db.query('UPDATE devices SET status = random() WHERE id = ?', [id]);

describe('the order of rows', () => {
  it.each(['a change', 'a listing'])(
    'runs a row from %s after at most one attempt of each failing row',
    async (cause) => {
      captureLog();
      const gate = deferred();
      const member = await reconciling(async ({ key }, { db }) => {
        if (key.id > 3) return;
        if (member.seen.length > 4) await gate;
        // Stands in for attempts that take longer than the backoff.
        await db.query(`UPDATE cluster_jobs SET state = 'waiting' WHERE state = 'delayed'`);
        throw new Error('timed out');
      });
      const { seen, sql, queue } = member;
      await member.untilIdle();
      await sql(insertDevices(1, 3));
      await expect.poll(() => seen).toHaveLength(5);
      await sql(insertDevices(4, 13));
      await expect.poll(() => queue.summaries()).toMatchObject([{ waiting: 12 }]);
      if (cause === 'a listing')
        await sql('UPDATE cluster_jobs SET priority = -1 WHERE attempts = 0');

      gate.resolve();

      await expect.poll(() => seen).toContain(13);
      const ahead = seen.slice(5, seen.indexOf(13));
      expect(ahead).toEqual([...new Set(ahead)]);
    },
  );

  it('finishes a listing while other rows keep changing', async () => {
    let isHot = false;
    const member = await reconciling(
      async ({ key }, instance) => {
        if (key.id > 2 || !isHot) return;
        await touch(instance, 3 - key.id);
        await vi.waitUntil(
          async () =>
            (
              await member.sql(
                `SELECT 1 FROM cluster_jobs WHERE state = 'waiting' AND priority = 0`,
              )
            ).length > 0,
          30_000,
        );
      },
      {},
      withDevices(8),
    );
    await member.untilIdle();
    isHot = true;
    member.seen.length = 0;
    await touch(member, 1);
    await expect.poll(() => member.seen).toContain(2);

    await member.sql(RESTART_LISTINGS);

    await expect.poll(() => new Set(member.seen).size).toBe(8);
    isHot = false;
    expect(await member.untilIdle()).toEqual(IDLE);
  });

  it('ends the backoff of a row that changes during its failing run, and keeps counting its failures', async () => {
    captureLog();
    const gates = [deferred(), deferred()];
    const { sql, seen, queue, untilIdle } = await reconciling(async () => {
      await gates[seen.length - 1];
      throw new Error('no route');
    });
    await untilIdle();
    await sql(insertDevices(1, 1));
    await expect.poll(() => seen).toHaveLength(1);
    await sql(`UPDATE devices SET status = 'fixed'`);
    await expect.poll(() => queue.summaries()).toMatchObject([{ waiting: 1 }]);
    const [successor] = await queue.list(NAME, { state: 'waiting' });

    gates[0].resolve();

    await expect.poll(() => seen).toHaveLength(2);
    expect(await queue.list(NAME)).toMatchObject([
      { id: successor.id, state: 'active', attempts: 2 },
    ]);
    gates[1].resolve();
    expect(await untilIdle()).toEqual({
      failed: [{ handler: 'Handler.run', key: { id: 1 }, error: 'no route' }],
      timedOut: false,
    });
  });

  it.each([
    ['NOCASE', 'Mail.Example', 'mail.example'],
    ['RTRIM', 'mail  ', 'mail'],
  ])('runs the spellings of a %s key one after the other', async (collation, old, corrected) => {
    const Host = new EntitySchema({
      name: 'hosts',
      columns: { name: { type: 'text', primary: true } },
    });
    const [seen, gate] = [[], deferred()];
    const handler = provider(
      Reconcile(Host, { concurrency: 9 }),
      ({ key }) => seen.push(key.name) && gate,
    );
    const create = statements(`CREATE TABLE hosts (name TEXT COLLATE ${collation} PRIMARY KEY)`);
    const { sql, get } = await start({
      providers: [handler],
      entities: [Host],
      migrations: [create, watchTable('hosts')],
    });
    await get(ChangeFeed).waitForReconcilers(Host);
    await sql('INSERT INTO hosts VALUES (?)', [old]);
    await expect.poll(() => seen).toEqual([old]);

    await sql('UPDATE hosts SET name = ?', [corrected]);
    await sql(`INSERT INTO hosts VALUES ('other')`);

    await expect.poll(() => seen).toEqual([old, 'other']);
    gate.resolve();
    expect(await get(ChangeFeed).waitForReconcilers(Host)).toEqual(IDLE);
    expect(seen.slice(2).toSorted()).toEqual([old, corrected].toSorted());
  });
});

describe('a run that hangs', () => {
  it('is aborted after timeoutMs, and retried', async () => {
    captureLog();
    const { sql, seen, untilIdle } = await reconciling(({ signal }) => untilAborted(signal), {
      timeoutMs: 20,
    });
    await sql(insertDevices(1, 1));
    expect((await untilIdle()).failed).toMatchObject([
      { error: 'The attempt took longer than 20 ms' },
    ]);
    await expect.poll(() => seen.length).toBeGreaterThan(1);
  });

  it('keeps its row from running again if it ignores its signal, and is reported', async () => {
    captureLog();
    const [gate, signals] = [deferred(), []];
    const { sql, seen, findings, untilIdle } = await reconciling(
      ({ key, signal }) => key.id === 1 && signals.push(signal) && gate,
      { timeoutMs: 500, concurrency: 9 },
    );
    await untilIdle();
    await sql(insertDevices(1, 1));
    await expect.poll(() => signals[0]?.aborted).toBe(true);
    await sql(`UPDATE devices SET status = 'new'`);
    await sql(insertDevices(2, 2));
    await expect.poll(() => seen).toEqual([1, 2]);
    advanceClock(5_000);
    expect(await findings()).toMatchObject([
      { problem: expect.stringContaining('has not returned after its signal') },
    ]);

    gate.resolve();

    expect(await untilIdle()).toEqual(IDLE);
    expect(seen).toEqual([1, 2, 1]);
  });

  it('is reported after a minute without timeoutMs, with the rows behind it', async () => {
    const gate = deferred();
    const { sql, seen, findings, get, untilIdle } = await reconciling(() => gate);
    await untilIdle();
    await sql(insertDevices(1, 3));
    await expect.poll(() => seen).toEqual([1]);
    expect(await findings()).toEqual([]);
    expect(await get(ChangeFeed).waitForReconcilers(Device, { timeoutMs: 50 })).toEqual({
      failed: [],
      timedOut: true,
    });

    advanceClock(60_000);

    expect((await findings()).map(({ problem }) => problem)).toContainEqual(
      expect.stringMatching(/has been running for \d+ s for the row 1, and 2 rows are waiting$/),
    );
    gate.resolve();
  });
});

describe('a row that changes during its runs', () => {
  it.each(['succeeds', 'fails'])(
    'is delayed and reported if the handler writes it and %s, until another change',
    async (outcome) => {
      captureLog();
      let isLooping = true;
      const member = await reconciling(async ({ key }, instance) => {
        if (!isLooping) return;
        await touch(instance, key.id);
        if (outcome === 'fails') throw new Error('no route');
      });
      await member.untilIdle();
      await member.sql(insertDevices(1, 1));

      await expect
        .poll(async () => (await member.findings()).map(({ problem }) => problem))
        .toContainEqual(expect.stringContaining(`"${NAME}" keeps triggering itself for the row 1`));
      expect(member.seen.length).toBeLessThan(20);
      isLooping = false;
      await touch(member, 1);

      expect(await member.untilIdle()).toEqual(IDLE);
      expect(await member.findings()).toEqual([]);
    },
  );

  it('is delayed and reported if two reconcilers write it', async () => {
    let runs = 0;
    const write = ({ key }, instance) => touch(instance, key.id).then(() => (runs += 1));
    const other = provider(Reconcile(Device), write, 'Other');
    const { sql, findings, untilIdle } = await reconciling(write, {}, { providers: [other] });
    await untilIdle();

    await sql(insertDevices(1, 1));

    const finding = { problem: expect.stringContaining('keeps triggering itself') };
    await expect.poll(findings).toMatchObject([finding, finding]);
    expect(runs).toBeLessThan(100);
  });

  it('runs again if its next job was stored while the clock was ahead', async () => {
    const member = await reconciling(async ({ key }, instance) => {
      if (member.seen.length > 1) return;
      await touch(instance, key.id);
      await vi.waitUntil(async () => (await member.queue.summaries())[0].waiting > 0, 30_000);
      await member.sql(
        `UPDATE cluster_jobs SET run_at = run_at + 1e9, delayed_at = delayed_at + 1e9 WHERE state = 'successor'`,
      );
    });
    await member.untilIdle();

    await member.sql(insertDevices(1, 1));

    expect(await member.untilIdle()).toEqual(IDLE);
    expect(member.seen).toEqual([1, 1]);
  });

  it('is not counted if the handler writes nothing', async () => {
    const runs = [];
    const member = await reconciling(() => runs[runs.push(deferred()) - 1]);
    await member.untilIdle();
    await member.sql(insertDevices(1, 1));
    for (let run = 1; run <= 3; run += 1) {
      await expect.poll(() => runs).toHaveLength(run);
      await touch(member, 1);
      runs.at(-1).resolve();
    }
    await expect.poll(() => runs).toHaveLength(4);

    expect(
      await member.sql(
        `SELECT data ->> 'repeats' AS repeats FROM cluster_jobs WHERE state = 'active'`,
      ),
    ).toEqual([{ repeats: null }]);
    runs.at(-1).resolve();
  });
});

describe('@ExternalKeys()', () => {
  async function confirmCleanup(member) {
    await member.untilIdle();
    member.seen.length = 0;
    await member.get(ChangeFeed).confirmCleanup(Device);
  }

  it('makes the reconciler run for resources without a row, after a confirmation and after a restore', async () => {
    const outside = new Set([1, 7]);
    const lister = provider(
      ExternalKeys(Device),
      () => [...outside].map((id) => ({ id })),
      'Lister',
    );
    const member = await reconciling(
      async ({ key }, { db }) =>
        (await db.manager.existsBy(Device, key)) ? outside.add(key.id) : outside.delete(key.id),
      {},
      { ...withDevices(2), providers: [lister] },
    );
    await confirmCleanup(member);
    expect(await member.untilIdle()).toEqual(IDLE);
    expect(member.seen).toEqual([1, 2, 7]);
    const backup = await member.backUp();
    // Another cluster has created it, so no log of this one has its key.
    outside.add(9);

    await member.admin().restore(backup);

    expect(await member.untilIdle()).toEqual(IDLE);
    expect([...outside]).toEqual([1, 2]);
  });

  it('accepts an async generator with several pages', async () => {
    const lister = provider(
      ExternalKeys(Device),
      async function* () {
        for (let id = 1; id <= 2_100; id += 1) yield { id: String(id) };
      },
      'Lister',
    );
    const member = await reconciling(
      undefined,
      { concurrency: 500 },
      { ...withDevices(50), providers: [lister] },
    );
    await member.untilIdle();
    expect(await member.findings()).toMatchObject([
      { problem: expect.stringMatching(/2050 external resources.*and 2040 more$/) },
    ]);
    await confirmCleanup(member);
    expect(await member.untilIdle()).toEqual(IDLE);
    expect(member.seen.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: 2_100 }, (_, at) => at + 1),
    );
  });

  it.each([
    [undefined, 'undefined'],
    [['a.test'], "'a.test'"],
    [[{ name: 'a' }], "{ name: 'a' }"],
  ])('fails, and is retried, if it returns %j', async (result, text) => {
    captureLog();
    const { untilIdle } = await reconciling(
      undefined,
      {},
      { providers: [provider(ExternalKeys(Device), () => result, 'Lister')] },
    );
    expect((await untilIdle()).failed).toEqual([
      {
        handler: 'Lister.run',
        key: undefined,
        error: `Lister.run() must return a list of keys, such as [{ id }], and not ${text}`,
      },
    ]);
  });

  it('fails the start without a reconciler', async () => {
    await expect(start({ providers: [provider(ExternalKeys(Device), () => [])] })).rejects.toThrow(
      'Add a @Reconcile() method',
    );
  });
});

it('rejects a wait that could never end, or would check nothing', async () => {
  const { get, db } = await start();
  const changes = get(ChangeFeed);
  await expect(changes.waitForReconcilers(Device)).rejects.toThrow('has no @Reconcile() method');
  await expect(db.transaction(() => changes.waitForHandlers(Device))).rejects.toThrow(
    'Call waitForHandlers() outside it',
  );
  await expect(changes.waitForHandlers([])).rejects.toThrow('must list at least one entity');
  await expect(changes.waitForHandlers(Device, { timeoutMs: 0 })).rejects.toThrow(
    'timeoutMs must be',
  );
  await expect(changes.waitForHandlers(Device, { signal: AbortSignal.abort('gone') })).rejects.toBe(
    'gone',
  );
});
