/** `optimisticTransaction()`: a failure that the call itself handles causes no unhandled rejection. */
import { setImmediate as turn } from 'node:timers/promises';
import type { EntityManager } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/index.js';
import { inRootContext } from '../../src/root-context.js';
import { performance } from '../../src/timers.js';
import { debit, Order, order } from './batch.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { balanceOf, codesOf, interference, openBank, statsOf } from './optimistic.fixture.js';

const { emit: EMIT } = process;

/** Waits until Node.js has had the chance to report the rejection, without handling it. */
async function untilReported(hasSettled: () => boolean): Promise<void> {
  await expect.poll(hasSettled, { interval: 1 }).toBe(true);
  await turn();
}

describe.each(ENGINES)('a write that is not awaited yet, on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  let other: DqliteDataSource;
  let reported: unknown[];

  beforeEach(async () => {
    ({ source, other } = await openBank(databases));
    reported = [];
    const record = (error: unknown): void => void reported.push(error);
    process.on('unhandledRejection', record).on('warning', record);
    return () => void process.off('unhandledRejection', record).off('warning', record);
  });
  afterEach(() => turn());

  const insert = (manager: EntityManager, code: string) => manager.insert(Order, { code });
  const WRITES: Record<string, (manager: EntityManager, code: string) => Promise<unknown>> = {
    'query()': (manager, code) => manager.query(order(code).sql, [code]),
    'save()': (_, code) => source.getRepository(Order).save({ code }),
    'batch()': (_, code) => source.batch([order(code)]),
    'transaction()': (_, code) => source.transaction((inner) => insert(inner, code)),
    'Promise.any()': (manager, code) => Promise.any([insert(manager, code), insert(manager, code)]),
    'a function that throws its own error': (manager, code) =>
      insert(manager, code).catch(() => Promise.reject(new Error('Not stored'))),
    'readTransaction()': (manager, code) =>
      source.readTransaction(balanceOf).then(() => insert(manager, code)),
    'a stream without an error listener': async (manager, code) => {
      const rows = await manager.createQueryBuilder(Order, 'o').stream();
      await new Promise((resolve) => rows.on('close', resolve).resume());
      await insert(manager, code);
    },
  };
  const contexts = { inside: (start) => start(), outside: inRootContext };
  const cases = [
    ...Object.keys(WRITES).map((name) => [name, 'inside']),
    ['query()', 'outside'],
    ['Promise.any()', 'outside'],
  ];

  it.each(cases)('runs again after a conflict in %s %s the async context', async (name, where) => {
    const interfere = interference(other);
    await source.optimisticTransaction(async (manager) => {
      const balance = await balanceOf(manager);
      await interfere();
      let hasSettled = false;
      const writing = contexts[where](() =>
        WRITES[name](manager, `a${balance}`).finally(() => (hasSettled = true)),
      );
      await untilReported(() => hasSettled);
      await writing;
    });
    expect([await codesOf(source), statsOf(source).conflicts, reported]).toEqual([['a110'], 1, []]);
  });

  it('may begin after its attempt has been discarded', async () => {
    const interfere = interference(other);
    let resume = (): void => undefined;
    const hasEnded = new Promise<void>((resolve) => (resume = resolve));
    let hasSettled = false;
    await source.optimisticTransaction(async (manager) => {
      const balance = await balanceOf(manager);
      await interfere();
      const wait = balance === 10 ? hasEnded : Promise.resolve();
      const late = wait.then(() =>
        insert(manager, `b${balance}`).finally(() => (hasSettled = balance === 10)),
      );
      await insert(manager, `a${balance}`);
      await late;
    });
    resume();
    await untilReported(() => hasSettled);
    expect([(await codesOf(source)).toSorted(), reported]).toEqual([['a110', 'b110'], []]);
  });

  const awaitLate = async (start: () => Promise<unknown>): Promise<void> => {
    let hasSettled = false;
    const writing = start().finally(() => (hasSettled = true));
    await untilReported(() => hasSettled);
    await writing;
  };

  it.each(['alone', 'nested'])(
    'leaves the error of an added statement to the call: %s',
    async (mode) => {
      const run = () =>
        source.optimisticTransaction((manager, writes) => {
          writes.add(debit(99));
          return awaitLate(() => insert(manager, 'a'));
        });
      await expect(mode === 'alone' ? run() : source.transaction(run)).rejects.toMatchObject({
        code: 'UNEXPECTED_ROW_COUNT',
      });
      expect(reported).toEqual([]);
    },
  );

  it('leaves a failure to get the lock to the call', async () => {
    const blocker = await source.driver.engine.acquire({ write: true });
    const running = source.optimisticTransaction(
      (manager) => awaitLate(() => insert(manager, 'a')),
      { deadlineMs: 100 },
    );
    await expect(running.finally(() => blocker.release())).rejects.toMatchObject({
      driverError: { code: 'TIMEOUT' },
    });
    expect(reported).toEqual([]);
  });

  it('runs again after another library has restored process.emit()', async () => {
    for (const code of ['a', 'b']) {
      const interfere = interference(other);
      await source.optimisticTransaction(async (manager) => {
        await balanceOf(manager);
        await interfere();
        await awaitLate(() => insert(manager, code));
      });
      process.emit = EMIT;
    }
    expect([await codesOf(source), reported]).toEqual([['a', 'b'], []]);
  });

  it('still reports an unrelated error of code that a discarded attempt has started', async () => {
    const interfere = interference(other);
    const [start, attempts] = [[], []];
    await source.optimisticTransaction(async (manager) => {
      await balanceOf(manager);
      await interfere();
      attempts.push(
        new Promise((resolve) => start.push(resolve)).then(
          () => void Promise.reject(new TypeError('late')),
        ),
      );
      await insert(manager, 'a');
    });
    const later = performance.now() + 60_000;
    const clock = vi.spyOn(performance, 'now').mockReturnValue(later);
    onTestFinished(() => clock.mockRestore());
    await source.transaction(async () => {
      start[0]();
      await attempts[0];
      await turn();
    });
    expect(reported).toMatchObject([{ message: 'late' }]);
  });

  it('still reports its own error, as in transaction()', async () => {
    await source.query(order('a').sql, ['a']);
    const interfere = interference(other);
    await source.optimisticTransaction(async (manager) => {
      await balanceOf(manager);
      await interfere();
      await awaitLate(() => insert(manager, 'a')).catch(() => undefined);
    });
    expect(reported[0]).toMatchObject({ code: 'CONSTRAINT' });
  });
});
