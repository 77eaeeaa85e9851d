import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { SchemaUpdate } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { executorOf, sessionsOf } from '../../sql/typeorm-session.js';
import { MembersTable } from '../../tables/members-table.js';
import { INTERNAL_VERSION } from './core-schema.js';
import { restoreSchemaVersions } from './lost-versions.js';
import { applyMigrations } from './migrations.js';

const updates: readonly SchemaUpdate[] = ['first', 'second', 'third'].map((table) => async (db) => {
  await db.execute(`CREATE TABLE "${table}" (id INTEGER)`);
});

let database: OpenDatabase;
const update = (count: number) =>
  sessionsOf(database.dataSource)((session) =>
    applyMigrations(session, { external: updates.slice(0, count) }),
  );
const refill = () =>
  database.dataSource.transaction((manager) =>
    restoreSchemaVersions(executorOf(manager), new Date()),
  );

beforeEach(async () => {
  const [engine] = ENGINES;
  if (engine === undefined) throw new Error('there is no engine');
  database = await engine.open();
  onTestFinished(() => database.close());
});

it.each(['DELETE FROM schemas', 'DROP TABLE schemas'])(
  'restores the versions after %s, and applies only the missing migrations',
  async (accident) => {
    await update(2);
    await database.dataSource.transaction(async (manager) => {
      const members = new MembersTable(executorOf(manager));
      for (const [address, schemaExternal] of [
        ['10.0.0.1:9000', 3],
        ['10.0.0.2:9000', 2],
      ] as const) {
        const release = { schemaInternal: INTERNAL_VERSION, schemaExternal, extensions: [] };
        await members.insertPending({ name: address, address, certificate: address, ...release });
      }
    });
    await database.engine.run(accident);

    expect(await refill()).toEqual({ internal: INTERNAL_VERSION, external: 2 });
    expect(await refill()).toBeUndefined();
    expect(await update(3)).toEqual({ internal: [], external: [3] });
  },
);

it('does not change a database that has no migrations yet', async () => {
  expect(await refill()).toBeUndefined();
  expect(await update(1)).toMatchObject({ external: [1] });
});
