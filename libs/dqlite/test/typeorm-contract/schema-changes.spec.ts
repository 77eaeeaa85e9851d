/** Contract: a data source keeps working while another member changes the schema. */
import { EntitySchema } from 'typeorm';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startCluster, STEADY, type TestCluster } from '../../src/client/node.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';

const Note = new EntitySchema<{ id: number; text: string; done: boolean | null; created: Date }>({
  name: 'notes',
  columns: {
    id: { type: 'integer', primary: true, generated: true },
    text: { type: 'text' },
    done: { type: 'boolean', nullable: true },
    created: { type: 'datetime', createDate: true },
  },
});

/** The first row's value in every column that the table has at some time. */
const STORED = {
  id: 1,
  text: 'first',
  done: null,
  unused: 'unused',
  flag: null,
  day: '2026-01-02',
};
const ROUNDS = 12;

function createTable(name: string, flagType: string, isReversed = false): string {
  const columns = [
    "unused text DEFAULT 'unused'",
    'id integer PRIMARY KEY AUTOINCREMENT',
    'text text NOT NULL',
    `done ${flagType}`,
    "created datetime(+3) NOT NULL DEFAULT (datetime('now'))",
  ];
  return `CREATE TABLE ${name} (${(isReversed ? columns.toReversed() : columns).join()})`;
}

function migrations(flagType: string): string[][] {
  const rebuild = (isReversed: boolean) => [
    createTable('rebuilt', flagType, isReversed),
    'INSERT INTO rebuilt (id, text, done, created) SELECT id, text, done, created FROM notes',
    'DROP TABLE notes',
    'ALTER TABLE rebuilt RENAME TO notes',
  ];
  return [
    ['ALTER TABLE notes DROP COLUMN unused'],
    ['ALTER TABLE notes ADD COLUMN flag boolean'],
    ["ALTER TABLE notes ADD COLUMN day date DEFAULT '2026-01-02'"],
    [
      'CREATE TRIGGER g AFTER INSERT ON notes BEGIN UPDATE notes SET flag = 1 WHERE id = NEW.id; END',
    ],
    rebuild(true),
    rebuild(false),
  ];
}

function expectFirstRow([{ created, ...row }]: Record<string, unknown>[]): void {
  expect(STORED).toMatchObject(row);
  expect(row).toMatchObject({ id: 1, text: 'first', done: null });
  expect(created).toMatch(/^\d{4}-/);
}

describe('schema changes', () => {
  let cluster: TestCluster;
  let old: DqliteDataSource;
  let upgraded: DqliteDataSource;

  beforeAll(async () => {
    cluster = await startCluster(3, STEADY);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  beforeEach(async ({ task }) => {
    const open = () => {
      const client = cluster.client({ database: `test${task.id}`, groupCommit: true });
      const options = {
        engine: new DqliteEngine({ client }),
        entities: [Note],
        sharedCommit: true,
      };
      return new DqliteDataSource(options).initialize();
    };
    [old, upgraded] = [await open(), await open()];
    return () => Promise.all([old.destroy(), upgraded.destroy()]);
  });

  async function createNotes(flagType = 'bool'): Promise<void> {
    await upgraded.query(createTable('notes', flagType));
    await upgraded.query("INSERT INTO notes (text) VALUES ('first')");
  }

  async function stream(sql: string) {
    const runner = old.createQueryRunner();
    try {
      return await (await runner.stream(sql)).toArray();
    } finally {
      await runner.release();
    }
  }

  const SELECT = 'SELECT * FROM notes WHERE id = 1';
  const readers = {
    'SELECT *': () => old.query(SELECT),
    'a stream': () => stream(SELECT),
    'a transaction': () => old.transaction((manager) => manager.query(SELECT)),
    'RETURNING *': () => old.query('UPDATE notes SET done = NULL WHERE id = 1 RETURNING *'),
  };

  async function useRepository(): Promise<void> {
    const notes = old.getRepository(Note);
    const saved = [
      await notes.save({ text: 'a' }),
      ...(await notes.save([{ text: 'b' }, { text: 'c' }])),
    ];
    for (const { id, text, created } of saved) {
      expect(await notes.findOneBy({ id })).toEqual({ id, text, created, done: null });
      expect(await notes.update(id, { done: true })).toMatchObject({ affected: 1 });
    }
  }

  /** @returns the errors of the old member */
  async function migrateUnderLoad(flagType: string): Promise<string[]> {
    const failures: string[] = [];
    const done = new AbortController();
    const repeat = async (name: string, work: () => Promise<void>) => {
      while (!done.signal.aborted)
        await work().catch((error) => failures.push(`${name}: ${error}`));
    };
    const load = [
      ...Object.entries(readers).map(([name, read]) =>
        repeat(name, async () => expectFirstRow(await read())),
      ),
      ...[1, 2, 3].map(() => repeat('the repository', useRepository)),
    ];
    try {
      for (const statements of migrations(flagType)) {
        await upgraded.transaction(async (manager) => {
          for (const sql of statements) await manager.query(sql);
        });
      }
    } finally {
      done.abort();
      await Promise.all(load);
    }
    return failures;
  }

  // The protocol converts the values of a `boolean` column, so the engine rewrites the queries of its table.
  it.each(['bool', 'boolean'])(
    'fail no statement and change no result under load, with a %s column',
    async (flagType) => {
      await createNotes(flagType);
      for (let round = 0; round < ROUNDS; round += 1) {
        expect(await migrateUnderLoad(flagType)).toEqual([]);
      }
    },
    120_000,
  );

  it.each(Object.entries(readers))(
    'leave the values of new columns unconverted in %s',
    async (_, read) => {
      await createNotes();
      await read();

      await upgraded.query('ALTER TABLE notes ADD COLUMN due datetime');
      expect(await read()).toMatchObject([{ due: null }]);
      await upgraded.query('ALTER TABLE notes ADD COLUMN flag boolean');
      expect(await read()).toMatchObject([{ flag: null }]);
    },
  );

  it('do not keep SELECT * from being retried on a new leader', async () => {
    await createNotes();
    const done = new AbortController();
    const read = async () => {
      while (!done.signal.aborted) expectFirstRow(await old.query(SELECT));
    };
    const failOver = async () => {
      await useRepository();
      await cluster.stopLeader();
      await upgraded.query(SELECT);
    };

    await Promise.all([read(), read(), read(), failOver().finally(() => done.abort())]);

    expect(await old.query(SELECT)).toHaveLength(1);
  });

  it('do not leave a transaction open after a SELECT * that fails', async () => {
    await createNotes();
    const invalid = 'SELECT *, json(text) FROM notes';
    await expect(old.query(invalid)).rejects.toThrow('JSON');
    await expect(stream(invalid)).rejects.toThrow('JSON');

    await old.query('DELETE FROM notes');

    expect(await upgraded.query(SELECT)).toEqual([]);
  });
});
