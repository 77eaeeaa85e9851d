/** Contract: `synchronize()` changes a key to which foreign keys refer, as it does on better-sqlite3. */
import {
  DataSource,
  EntitySchema,
  type EntitySchemaOptions,
  type EntitySchemaRelationOptions,
  type ObjectLiteral,
} from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { databasesOn, ENGINES } from './engines.fixture.js';

type Columns = EntitySchemaOptions<ObjectLiteral>['columns'];
type Relations = Record<string, EntitySchemaRelationOptions>;

const integer = { type: 'integer', primary: true } as const;
const text = { type: 'text', primary: true } as const;

/** The key of `person` before and after. */
const CHANGES: Record<string, [Columns, Columns]> = {
  'a renamed key': [{ id: integer }, { code: integer }],
  'a retyped key': [{ id: integer }, { id: text }],
  'a renamed and retyped key': [{ id: integer }, { code: text }],
  'a key that becomes generated': [{ id: integer }, { id: { ...integer, generated: true } }],
  'a key that gains a column': [{ id: integer }, { id: integer, part: { ...text, default: 'a' } }],
  'a key that loses a column': [{ id: integer, part: integer }, { id: integer }],
  'a renamed part of a key': [
    { id: integer, part: integer },
    { id: integer, piece: integer },
  ],
  'a retyped part of a key': [
    { id: integer, part: integer },
    { id: integer, part: text },
  ],
};

const person = { type: 'many-to-one', target: 'person' } as const;
const named = (name: string) => ({ ...person, joinColumn: { name } });

/** The relations of each table. */
const REFERENCES: Record<string, Record<string, Relations>> = {
  'two keys of one table': { letter: { sender: person, recipient: person } },
  'two keys with fixed names': { letter: { sender: named('a'), recipient: named('b') } },
  'fixed names in its own table': { person: { mother: named('a'), father: named('b') } },
  'a key beside one to another table': {
    letter: { sender: person, reply: { ...person, target: 'letter' } },
  },
  'cascading keys of two tables': {
    letter: { sender: { ...person, onDelete: 'CASCADE' } },
    parcel: { sender: { ...person, onDelete: 'SET NULL', onUpdate: 'CASCADE' } },
  },
  'two keys of its own table': { person: { mother: person, father: person } },
  'a junction table': {
    person: { friends: { type: 'many-to-many', target: 'person', joinTable: true } },
  },
};

function entities(key: Columns, references: Record<string, Relations>): EntitySchema[] {
  return Object.entries({ ...references, person: references['person'] ?? {} }).map(
    ([name, relations]) => {
      const columns = {
        ...(name === 'person' ? key : { id: integer }),
        note: { type: 'text' },
      } as const;
      return new EntitySchema({ name, columns, relations });
    },
  );
}

const TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'";

const KEYS = `SELECT t.name, "from", "table", "to", on_delete, on_update
  FROM sqlite_master t, pragma_foreign_key_list(t.name) ORDER BY 1, 2, 4`;

/** Adds a row to each table, and synchronizes. @returns the rows of each table, or the error */
async function change(db: DataSource, after: EntitySchema[]): Promise<unknown> {
  const tables: string[] = (await db.query(TABLES)).map(({ name }: ObjectLiteral) => name);
  for (const table of new Set(['person', ...tables])) {
    const columns: unknown[] = await db.query('SELECT name FROM pragma_table_info(?)', [table]);
    await db.query(`INSERT INTO ${table} VALUES (${columns.map(() => 1).join()})`);
  }
  await db.setOptions({ entities: after })['buildMetadatas']();
  try {
    await db.synchronize();
  } catch (error) {
    return /constraint failed: [\w.]+|syntax error/.exec(String(error))?.[0] ?? String(error);
  }
  return Promise.all(tables.toSorted().map((table) => db.query(`SELECT * FROM ${table}`)));
}

async function openReference(schemas: EntitySchema[]): Promise<DataSource> {
  const options = { database: ':memory:', entities: schemas, synchronize: true };
  const db = await new DataSource({ type: 'better-sqlite3', ...options }).initialize();
  onTestFinished(() => db.destroy());
  return db;
}

const CASES = Object.entries(CHANGES).flatMap(([what, keys]) =>
  Object.entries(REFERENCES).map(([by, references]) => ({ what, by, keys, references })),
);

describe.each(ENGINES)('synchronize() on $name', (engine) => {
  const databases = databasesOn(engine);

  // The rebuilds are the same on both engines, so the slower one runs a sample.
  it.each(CASES.filter((_, at) => engine.name === 'sqlite' || at % 8 === 1))(
    'changes $what with $by',
    async ({ keys, references }) => {
      const [before = [], after = []] = keys.map((key) => entities(key, references));
      const db = await databases.open({ entities: before });
      onTestFinished(() => db.destroy());

      const expected = await change(await openReference(before), after);

      expect(await change(db, after)).toEqual(expected);
      // Compare the keys with a new database, because better-sqlite3 may leave some that refer to the old column.
      const fresh = await openReference(typeof expected === 'string' ? before : after);
      expect(await db.query(KEYS)).toEqual(await fresh.query(KEYS));
    },
  );
});
