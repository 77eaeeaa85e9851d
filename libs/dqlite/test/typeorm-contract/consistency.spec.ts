/** Contract: `{ consistency: 'linearizable' }` works wherever a statement accepts options. */
import { beforeAll, describe, expect, it } from 'vitest';
import { BARRIER_DATABASE } from '../../src/client/leader/read-barrier.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const LINEARIZABLE = { consistency: 'linearizable' } as const;

describe.each(ENGINES)('linearizable reads on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;
  let barriers: DqliteDataSource | undefined;

  beforeAll(async () => {
    dataSource = await databases.open({});
    await dataSource.query('CREATE TABLE t (n INTEGER)');
    await dataSource.query('INSERT INTO t VALUES (1)');
    if (engine.name === 'dqlite') barriers = await databases.open({ database: BARRIER_DATABASE });
  });

  /** How many read barriers `work` passed. The embedded engine needs none. */
  async function passedBy(work: () => Promise<unknown>): Promise<number | undefined> {
    const before = await passed();
    await work();
    const after = await passed();
    return before === undefined || after === undefined ? undefined : after - before;
  }

  async function passed(): Promise<number | undefined> {
    if (!barriers) return undefined;
    await barriers.query(
      'CREATE TABLE IF NOT EXISTS barrier (id INTEGER PRIMARY KEY CHECK (id = 1), passed INTEGER NOT NULL)',
    );
    const [row] = await barriers.query<{ passed: number }[]>('SELECT passed FROM barrier');
    return row?.passed ?? 0;
  }

  const read = () => dataSource.query('SELECT n FROM t');

  it.each<[string, number, () => Promise<unknown>]>([
    ['a statement', 1, () => dataSource.withOptions(LINEARIZABLE, read)],
    [
      'a transaction',
      1,
      () =>
        dataSource.withOptions(LINEARIZABLE, () =>
          dataSource.transaction(async (manager) => {
            await manager.query('SELECT n FROM t');
            return manager.query('SELECT n FROM t');
          }),
        ),
    ],
    [
      'a read transaction',
      1,
      () => dataSource.readTransaction((manager) => manager.query('SELECT n FROM t'), LINEARIZABLE),
    ],
    ['a statement without the option', 0, read],
  ])('%s', async (_, barriersPassed, work) => {
    let rows: unknown;
    const count = await passedBy(async () => {
      rows = await work();
    });

    expect(rows).toEqual([{ n: 1 }]);
    expect(count).toBe(barriers ? barriersPassed : undefined);
  });
});
