/** Test support: generates databases that are hard to copy, and describes a database without the code that copies it. */
import * as fc from 'fast-check';
import type { AnyConnection } from '../sql/any-connection.js';
import { quoteAlways as quote } from '../sql/sql-literals.js';

const TABLE_NAMES = ['t', 'order', 'a b', 'c"d', "it's", 'É', 'é', 'core_settings', 'x;--', '1'];
const COLUMN_NAMES = ['a', 'select', 'b c', 'd"e', 'ü', '2', 'c0', 'k0'];
const ALIASES = ['rowid', '_rowid_', 'oid'];
const TYPES = ['', 'TEXT', 'INTEGER', 'REAL', 'BLOB', 'NUMERIC', 'DATETIME', 'BOOLEAN'];
const KEYS = {
  none: '',
  text: 'id TEXT PRIMARY KEY,',
  int: 'id INT PRIMARY KEY,',
  descending: 'id INTEGER PRIMARY KEY DESC,',
  integer: 'id INTEGER PRIMARY KEY,',
  autoincrement: 'id INTEGER PRIMARY KEY AUTOINCREMENT,',
  withoutRowid: 'id TEXT PRIMARY KEY,',
};

const hex = (bytes: Uint8Array): string => `X'${Buffer.from(bytes).toString('hex')}'`;
const bytes = fc.uint8Array({ maxLength: 6 });
const int64 = fc.oneof(
  fc.bigInt(-20n, 20n),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.constantFrom(-(2n ** 63n), 2n ** 53n + 1n, 2n ** 63n - 1n),
);
const literal = fc.oneof(
  int64.map(String),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map((real) => real.toExponential()),
  bytes.map(hex),
  bytes.map((text) => `CAST(${hex(text)} AS TEXT)`),
  fc.string({ unit: 'binary' }).map((text) => `CAST(${hex(Buffer.from(text))} AS TEXT)`),
  fc.constantFrom(
    ...`NULL|1.0|9e999|''|'007'|'it''s'|'2024-01-31 12:00:00.000'|char(13,10)|char(97,0,98)`.split(
      '|',
    ),
  ),
);

const table = fc.record({
  key: fc.constantFrom(...(Object.keys(KEYS) as (keyof typeof KEYS)[])),
  names: fc.shuffledSubarray(COLUMN_NAMES, { minLength: 1, maxLength: 3 }),
  aliases: fc.subarray(ALIASES),
  types: fc.array(fc.constantFrom(...TYPES), { minLength: 6, maxLength: 6 }),
  isStrict: fc.boolean(),
  generated: fc.constantFrom('', 'VIRTUAL', 'STORED'),
  rows: fc.uniqueArray(fc.tuple(int64, fc.array(literal, { minLength: 6, maxLength: 6 })), {
    selector: ([id]) => id,
    maxLength: 5,
    size: 'max',
  }),
  counter: fc.constantFrom('as inserted', 'ahead', 'deleted'),
  extras: fc.shuffledSubarray(['partial', 'expression', 'view', 'first', 'second'] as const),
});
type Table = typeof table extends fc.Arbitrary<infer Value> ? Value : never;

function tableStatements(name: string, spec: Table): string[] {
  const { key, isStrict, generated, rows } = spec;
  const columns = [...spec.names, ...spec.aliases].map(quote);
  const [self, first] = [quote(name), columns[0]];
  const definitions = columns.map((column, at) => `${column} ${isStrict ? 'ANY' : spec.types[at]}`);
  if (generated !== '') definitions.splice(1, 0, `g TEXT AS (typeof(${first})) ${generated}`);
  const options = [key === 'withoutRowid' && 'WITHOUT ROWID', isStrict && 'STRICT'].filter(Boolean);
  const hasImplicitRowid = ['none', 'text', 'int', 'descending'].includes(key);
  const alias = hasImplicitRowid ? ALIASES.find((name) => !spec.aliases.includes(name)) : undefined;
  const keys = [alias, key === 'none' ? undefined : 'id'].filter((item) => item !== undefined);
  const inserts = rows.map(([id, values], at) => {
    const ids = keys.map((name) => (name === 'id' && hasImplicitRowid ? -at : id));
    const tuple = [...ids, ...values.slice(0, columns.length)].join();
    return `INSERT INTO ${self} (${[...keys, ...columns].join()}) VALUES (${tuple})`;
  });
  const own = `name = CAST(${hex(Buffer.from(name))} AS TEXT)`;
  const counters = {
    'as inserted': [],
    ahead: [`UPDATE sqlite_sequence SET seq = 9223372036854775807 WHERE ${own}`],
    deleted: [`DELETE FROM sqlite_sequence WHERE ${own}`],
  };
  const extras = spec.extras.map((extra) => {
    const named = quote(`${name} ${extra}`);
    if (extra === 'partial')
      return `CREATE INDEX ${named} ON ${self} (${first}) WHERE ${first} > 0`;
    if (extra === 'expression') return `CREATE INDEX ${named} ON ${self} (typeof(${first}) DESC)`;
    if (extra === 'view') return `CREATE VIEW ${named} AS SELECT * FROM ${self}`;
    return `CREATE TRIGGER ${named} AFTER INSERT ON ${self} BEGIN INSERT INTO log VALUES ('${extra};'); END`;
  });
  return [
    `CREATE TABLE ${self} (${KEYS[key]} ${definitions.join()}) ${options.join()}`,
    ...inserts,
    ...(key === 'autoincrement' ? counters[spec.counter] : []),
    ...extras,
  ];
}

const WIDE_COLUMNS = Array.from({ length: 420 }, (_, at) => `w${at}`);

/** Statements that create each of the special tables, and a query that must return the same from a copy. */
const SPECIAL_TABLES = {
  external: {
    create: [
      'CREATE TABLE external_content (id TEXT PRIMARY KEY, body TEXT)',
      `INSERT INTO external_content (rowid, id, body) VALUES (-4, 'a', 'apple'), (7, 'b', 'banana'), (9, 'c', 'cherry')`,
      `CREATE VIRTUAL TABLE external USING fts5(body, content='external_content')`,
      `INSERT INTO external (external) VALUES ('rebuild')`,
    ],
    query: `SELECT body FROM external WHERE external MATCH 'banana'`,
  },
  contentless: {
    create: [
      `CREATE VIRTUAL TABLE contentless USING fts5(body, content='')`,
      `INSERT INTO contentless (rowid, body) VALUES (5, 'apple'), (77, 'banana')`,
    ],
    query: `SELECT rowid FROM contentless WHERE contentless MATCH 'banana'`,
  },
  'full text': {
    create: [
      'CREATE VIRTUAL TABLE "full text" USING fts5(body)',
      `INSERT INTO "full text" (rowid, body) VALUES (3, 'apple'), (12, 'banana')`,
    ],
    query: `SELECT rowid, body FROM "full text" ('banana')`,
  },
  fts4: {
    create: [
      'CREATE VIRTUAL TABLE fts4 USING fts4(body)',
      `INSERT INTO fts4 (docid, body) VALUES (3, 'apple'), (12, 'banana')`,
    ],
    query: `SELECT docid, body FROM fts4 WHERE fts4 MATCH 'banana'`,
  },
  boxes: {
    create: [
      'CREATE VIRTUAL TABLE boxes USING rtree(id, low, high, +label)',
      `INSERT INTO boxes VALUES (4, 0, 1.5, 'a'), (40, 2, 3, 'b')`,
    ],
    query: 'SELECT id, label FROM boxes WHERE low > 1',
  },
  wide: {
    create: [
      `CREATE TABLE wide (${WIDE_COLUMNS.join()})`,
      `INSERT INTO wide (rowid, w0, w1, w419) VALUES (-9, CAST(X'27FF' AS TEXT), 'é''', 0.1)`,
    ],
    query: 'SELECT rowid, hex(w0), w1, w419 FROM wide',
  },
};

/** How to create a database. */
export interface GeneratedDatabase {
  readonly statements: readonly string[];
  /** Queries that go through its virtual tables. */
  readonly queries: readonly string[];
}

export const generatedDatabase: fc.Arbitrary<GeneratedDatabase> = fc
  .record({
    tables: fc.uniqueArray(fc.tuple(fc.constantFrom(...TABLE_NAMES), table), {
      selector: ([name]) => name,
      minLength: 1,
      maxLength: 6,
      size: 'max',
    }),
    special: fc.shuffledSubarray(Object.values(SPECIAL_TABLES)),
    userVersion: fc.oneof(fc.constant(0), fc.integer()),
    applicationId: fc.oneof(fc.constant(0), fc.integer()),
  })
  .map(({ tables, special, userVersion, applicationId }) => ({
    statements: [
      'CREATE TABLE log (entry)',
      ...tables.flatMap(([name, spec]) => tableStatements(name, spec)),
      ...special.flatMap(({ create }) => create),
      `PRAGMA user_version = ${userVersion}`,
      `PRAGMA application_id = ${applicationId}`,
    ],
    queries: special.map(({ query }) => query),
  }));

type Reader = Pick<AnyConnection, 'run'>;

/** Everything that SQL can observe of the objects that `includes` accepts, in a form that is the same on both engines. */
export async function describeDatabase(
  database: Reader,
  { queries }: Pick<GeneratedDatabase, 'queries'>,
  includes: (table: string) => boolean,
): Promise<Record<string, unknown>> {
  const rowsOf = async (sql: string) => (await database.run(sql)).rows;
  const objects = (
    await rowsOf(`SELECT type, name, tbl_name, sql FROM sqlite_master ORDER BY rowid`)
  ).filter(([, , owner]) => includes(String(owner)));
  const description: Record<string, unknown> = {
    objects: objects.map((object) => object.join(' ')).toSorted(),
    triggerOrder: objects.filter(([type]) => type === 'trigger').map(([, name]) => name),
  };
  for (const [type, name, , sql] of objects) {
    if (type !== 'table' || String(sql).startsWith('CREATE VIRTUAL')) continue;
    description[`table ${String(name)}`] = await describeRows(database, String(name), String(sql));
  }
  const hasCounters = objects.some(([, , , sql]) => String(sql).includes('AUTOINCREMENT'));
  const counters = 'SELECT name, CAST(seq AS TEXT) FROM sqlite_sequence ORDER BY name';
  description['counters'] = (hasCounters ? await rowsOf(counters) : []).filter(([name]) =>
    includes(String(name)),
  );
  const pragmas = ['user_version', 'application_id', 'integrity_check'];
  for (const query of [...pragmas.map((name) => `PRAGMA ${name}`), ...queries]) {
    description[query] = await rowsOf(query);
  }
  return description;
}

async function describeRows(database: Reader, name: string, sql: string): Promise<unknown> {
  const { rows } = await database.run('SELECT name FROM pragma_table_xinfo(?) LIMIT 20', [name]);
  const columns = rows.map(([column]) => quote(String(column)));
  const cells = [...(sql.includes('WITHOUT ROWID') ? [] : ALIASES), ...columns].map(
    (cell, at) =>
      `CASE typeof(${cell}) WHEN 'real' THEN ${cell} + 0.0 ELSE typeof(${cell}) || hex(${cell}) END AS v${at}`,
  );
  return (await database.run(`SELECT ${cells.join()} FROM ${quote(name)} NOT INDEXED`)).rows;
}
