import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { QueryRunner } from 'typeorm';
import type { ExternalUpdate } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { sessionsOf } from '../../sql/typeorm-session.js';
import { applyMigrations } from './migrations.js';

/** A migration that creates a table. TypeORM identifies it by its `name`. */
function migration(name: string, table: string): ExternalUpdate {
  return class {
    readonly name = name;
    async up(db: QueryRunner): Promise<void> {
      await db.query(`CREATE TABLE "${table}" (id INTEGER)`);
    }
    async down(): Promise<void> {}
  };
}

const Notes = migration('CreateNotes1700000000000', 'notes');
const Authors = migration('CreateAuthors1800000000000', 'authors');
const Tags = migration('CreateTags1750000000000', 'tags');

let database: OpenDatabase;
const update = (...external: ExternalUpdate[]) =>
  sessionsOf(database.dataSource)((session) => applyMigrations(session, { external }));

beforeEach(async () => {
  const [engine] = ENGINES;
  if (engine === undefined) throw new Error('there is no engine');
  database = await engine.open();
  onTestFinished(() => database.close());
  await update(Notes, Authors);
});

it('rejects a migration inserted between applied ones, which would never run', async () => {
  await expect(update(Notes, Tags, Authors)).rejects.toThrow(
    /^Failed to apply update 2: the database has CreateAuthors1800000000000 as migration 2, but this release has CreateTags1750000000000\. Append new migrations/,
  );
  expect(await update(Notes, Authors, Tags)).toMatchObject({ external: [3] });
});

it('rejects the data of another application with the same number of migrations', async () => {
  await expect(update(Tags, Authors)).rejects.toThrow(
    'that this is not the state directory of another application',
  );
});

it('accepts a migration that was renamed or replaced by a function', async () => {
  const renamed = migration('AddNotes1700000000000', 'notes');
  await expect(update(renamed, async () => undefined)).resolves.toMatchObject({ external: [] });
});

it('records the order for a database that predates the table of migration names', async () => {
  await database.engine.run('DROP TABLE core_schema_updates');
  await update(Notes, Authors);
  await expect(update(Notes, Tags, Authors)).rejects.toThrow('Append new migrations');
});
