/** Contract: a result has the current column names, although its connection has cached an older schema. */
import { describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const SELECT = 'SELECT "id", "note" FROM item';
const RETURNING = 'UPDATE item SET id = 1 RETURNING "id", "note"';

const READS: Record<string, (source: DqliteDataSource) => Promise<unknown>> = {
  'a query': (source) => source.query(SELECT),
  'a transaction': (source) => source.transaction(() => source.query(SELECT)),
  'a batch': async (source) => (await source.batch([{ sql: SELECT }]))[0].records,
  RETURNING: (source) => source.query(RETURNING),
  'a stream': async (source) => {
    await using runner = source.createQueryRunner();
    return await (await runner.stream(SELECT)).toArray();
  },
};

describe.each(ENGINES)('the column names on $name', (engine) => {
  const databases = databasesOn(engine);

  it.each(Object.keys(READS))('follow the changes of another client in %s', async (name) => {
    const database = databases.fresh();
    const other = await databases.open({ database });
    await other.query('CREATE TABLE item AS SELECT 1 AS id');
    const source = await databases.open({ database, poolSize: 1 });
    await expect(READS[name](source)).rejects.toThrow('no such column: note');

    await other.query("ALTER TABLE item ADD note DEFAULT 'hello'");
    // The second run prepares the statement.
    for (let run = 0; run < 2; run++)
      expect(await READS[name](source)).toEqual([{ id: 1, note: 'hello' }]);

    await other.query('ALTER TABLE item RENAME note TO NOTE');
    expect(await READS[name](source)).toEqual([{ id: 1, NOTE: 'hello' }]);
  });
});
