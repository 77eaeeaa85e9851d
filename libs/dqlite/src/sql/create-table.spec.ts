/** SQLite's pragmas are the oracle for everything that they report. */
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { SqliteEngine } from '../engine/sqlite/sqlite-engine.js';
import { parseCreateTable } from './create-table.js';
import { nameOf, parseSql, textOf, unwrap } from './sql-tree.js';

const NAMES = ['a', '"b, c"', '[check]', '`d``e`', "'f'", 'Café', 'generated', 'key'];
const TYPES = ['', 'TEXT', 'decimal(10, 2)', 'unsigned big int', 'datetime(+3)'];
const CONSTRAINTS = [
  ['NOT NULL', 'CONSTRAINT required NOT NULL ON CONFLICT IGNORE', 'NULL'],
  ['DEFAULT -1', "DEFAULT 'a, (b'", 'DEFAULT (1 + 1)', 'DEFAULT NULL'],
  ['UNIQUE', 'COLLATE NOCASE', 'CHECK (1 IS NOT NULL)', '/* NOT NULL, */'],
  [
    'REFERENCES p',
    'CONSTRAINT "unique" REFERENCES "p" (id) ON DELETE SET NULL NOT DEFERRABLE',
    'REFERENCES p ON UPDATE CASCADE ON DELETE SET DEFAULT',
  ],
];
const definition = fc
  .tuple(
    fc.constantFrom(...TYPES),
    fc
      .tuple(...CONSTRAINTS.map((variants) => fc.constantFrom('', ...variants)))
      .chain((parts) => fc.shuffledSubarray(parts)),
  )
  .map(([type, parts]) => [type, ...parts].join(' '));
const table = fc
  .array(definition, { minLength: 1, maxLength: NAMES.length })
  .map((list) => `CREATE TABLE t (${list.map((it, at) => `${NAMES[at]} ${it}`).join(',')})`);

it('finds the columns and foreign keys that SQLite finds', async () => {
  const engine = new SqliteEngine({ file: ':memory:' });
  await engine.open();
  onTestFinished(() => engine.close());

  await fc.assert(
    fc.property(table, async (sql) => {
      await engine.run('DROP TABLE IF EXISTS t');
      await engine.run(sql);
      const { columns, constraints } = parseCreateTable(sql);
      const find = (column: string, kind: string) =>
        constraints.find((it) => it.owner === column && it.kind === kind);

      const stored = await engine.run(
        `SELECT name, type, "notnull", dflt_value FROM pragma_table_info('t')`,
      );
      expect(
        columns.map(({ name, type }) => {
          const fallback = find(name, 'default');
          const value = fallback && 'value' in fallback ? textOf(fallback.value) : null;
          return [name, textOf(type), find(name, 'not null') ? 1 : 0, value];
        }),
      ).toEqual(stored.rows);
      const keys = await engine.run(
        `SELECT "from", "table", "to", on_delete, on_update FROM pragma_foreign_key_list('t') ORDER BY id DESC`,
      );
      expect(
        constraints
          .filter((it) => it.kind === 'foreign key')
          .map((it) => [
            it.columns[0],
            it.parent,
            it.parentColumns[0] ?? null,
            it.onDelete,
            it.onUpdate,
          ]),
      ).toEqual(keys.rows);
    }),
  );
});

it('parses table constraints and options, with their names and comments', () => {
  const { name, constraints, options } = parseCreateTable(
    `CREATE TABLE IF NOT EXISTS main."t" (a, b AS (a) STORED, /* key */ CONSTRAINT k PRIMARY KEY (a DESC)
     FOREIGN KEY (a, b) REFERENCES p DEFERRABLE INITIALLY DEFERRED) STRICT, /* c */ WITHOUT ROWID;`,
  );

  expect(name).toBe('t');
  expect(constraints).toMatchObject([
    { kind: 'expression', owner: 'b', isStored: true },
    { kind: 'primary key', owner: undefined, name: 'k', gap: ' /* key */ ' },
    { kind: 'foreign key', name: undefined, columns: ['a', 'b'], isDeferred: true },
  ]);
  expect(options.map(({ gap, nodes }) => gap + textOf(nodes))).toEqual([
    ' STRICT',
    ' /* c */ WITHOUT ROWID',
  ]);
});

it('keeps operators whole, and a keyword after a dot as a name', () => {
  const nodes = unwrap(parseSql('((t.End ->> a||b <> -1))'));

  expect(nodes.map(nameOf)).toEqual(['t', '.', 'End', '->>', 'a', '||', 'b', '<>', '-', '1']);
  expect(nodes[2]?.kind).toBe('quoted');
});
