/** Contract: callers that hold their connections delay only callers of their own kind. */
import { once } from 'node:events';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { SqlCallOptions } from '../../src/engine/engine.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const POOL_SIZE = 8;
/** Larger than all buffers between the database and a consumer. */
const ENDLESS = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
  SELECT i, hex(zeroblob(500)) AS text FROM n`;
const COUNT = 'SELECT count(*) AS n FROM item';

describe.each(ENGINES)('slow readers on $name', (engine) => {
  const databases = databasesOn(engine);
  const endings: (() => unknown)[] = [];
  let source: DqliteDataSource;

  beforeAll(async () => {
    source = await databases.open({ poolSize: POOL_SIZE, deadlineMs: 10_000 });
    await source.query('CREATE TABLE item (name TEXT)');
  });
  afterEach(async () => {
    await Promise.all(endings.splice(0).map((end) => end()));
  });

  /** Each resolves when it holds a connection. */
  const holders = {
    async stream(): Promise<void> {
      const rows = await source.createQueryRunner().stream(ENDLESS);
      endings.push(() => rows.destroy());
      await once(rows, 'readable');
    },
    readTransaction: () =>
      new Promise<void>((resolve, reject) => {
        const stop = new AbortController();
        const stopped = once(stop.signal, 'abort');
        const transaction = source.readTransaction(async (manager) => {
          await manager.query(COUNT);
          resolve();
          await stopped;
        });
        const settled = transaction.catch(reject);
        endings.push(() => (stop.abort(), settled));
      }),
    async queryRunner(): Promise<void> {
      const runner = source.createQueryRunner();
      endings.push(() => runner.release());
      await runner.connect();
    },
  };
  const fill = (hold: () => Promise<void>) => Promise.all(Array.from({ length: POOL_SIZE }, hold));

  describe.each<SqlCallOptions>([{}, { priority: true }])('with the options %j', (options) => {
    it.each(['stream', 'readTransaction', 'queryRunner'] as const)(
      'runs statements while each connection for a %s is held',
      (kind) =>
        source.withOptions(options, async () => {
          await fill(holders[kind]);

          expect(await source.query(COUNT)).toHaveLength(1);
          expect(await source.query('PRAGMA table_info(item)')).toHaveLength(1);
          await expect(source.query('SELECT * FROM missing')).rejects.toThrow('no such table');
          await source.transaction((manager) => manager.query("INSERT INTO item VALUES ('a')"));
        }),
    );
  });

  it('runs read transactions and query runners beside streams, and streams beside those', async () => {
    await fill(holders.stream);

    expect(await source.readTransaction((manager) => manager.query(COUNT))).toHaveLength(1);
    await fill(holders.queryRunner);
    await endings.shift()?.();
    await holders.stream();
  });

  it.each([
    ['stream', 'streams'],
    ['readTransaction', 'transactions and query runners'],
  ] as const)('names the limit when a further %s times out', async (kind, limited) => {
    await fill(holders[kind]);

    await expect(source.withOptions({ deadlineMs: 50 }, holders[kind])).rejects.toThrow(
      `poolSize allows ${POOL_SIZE} ${limited}`,
    );
  });
});
