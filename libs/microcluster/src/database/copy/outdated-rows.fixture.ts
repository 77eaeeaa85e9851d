/** Test support: healthy databases that SQLite's integrity check rejects, or that inserting their rows would change. */

export interface OutdatedRows {
  readonly name: string;
  readonly statements: readonly string[];
  readonly query: string;
  readonly rows: readonly (readonly unknown[])[];
}

/** Has the effect of a SQLite release that computes another result, whichever release the test runs on. */
export function redefine(before: string, after: string): string[] {
  return [
    'PRAGMA writable_schema = ON',
    `UPDATE sqlite_master SET sql = replace(sql, '${before}', '${after}')`,
    'PRAGMA writable_schema = RESET',
  ];
}

/** Stores rows under an earlier expression. The definition ends as it began, or the commit would check the rows. */
function insertAs(earlier: string, current: string, insert: string): string[] {
  return [...redefine(current, earlier), insert, ...redefine(earlier, current)];
}

const partlyIndexed = (module: string): OutdatedRows => ({
  name: `a partly filled ${module} table`,
  statements: [
    'CREATE TABLE docs (body)',
    `INSERT INTO docs VALUES ('apple'), ('apple pie')`,
    `CREATE VIRTUAL TABLE words USING ${module}(body, content='docs')`,
    `INSERT INTO words (rowid, body) VALUES (1, 'apple')`,
  ],
  query: `SELECT rowid FROM words WHERE words MATCH 'apple'`,
  rows: [[1]],
});

const contentless = (module: string): OutdatedRows => ({
  name: `a contentless ${module} table`,
  statements: [
    `CREATE VIRTUAL TABLE words USING ${module}(body, content='')`,
    `INSERT INTO words (rowid, body) VALUES (1, 'apple')`,
  ],
  query: `SELECT rowid FROM words WHERE words MATCH 'apple'`,
  rows: [[1]],
});

export const OUTDATED_ROWS: readonly OutdatedRows[] = [
  ...['fts4', 'fts5'].flatMap((module) => [contentless(module), partlyIndexed(module)]),
  {
    name: 'virtual tables whose shadow tables were edited',
    statements: [
      'CREATE VIRTUAL TABLE words USING fts3(body)',
      `INSERT INTO words VALUES ('apple')`,
      `UPDATE words_content SET c0body = 'pear'`,
      'CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)',
      'INSERT INTO boxes VALUES (1, 2, 3)',
      'DELETE FROM boxes_rowid',
    ],
    query: `SELECT body, high FROM words, boxes WHERE words MATCH 'apple'`,
    rows: [['pear', 3]],
  },
  {
    name: 'a row that no longer satisfies a CHECK',
    statements: [
      'CREATE TABLE t (net, gross, CHECK (gross = net * 3))',
      ...insertAs('net * 2', 'net * 3', 'INSERT INTO t VALUES (1, 2)'),
    ],
    query: 'SELECT * FROM t',
    rows: [[1, 2]],
  },
  {
    name: 'a required virtual column that has become NULL',
    statements: [
      'CREATE TABLE t (net, gross NOT NULL AS (net / 0))',
      ...insertAs('net * 2', 'net / 0', 'INSERT INTO t VALUES (1)'),
    ],
    query: 'SELECT * FROM t',
    rows: [[1, null]],
  },
  {
    name: 'outdated indexes on expressions',
    statements: [
      'CREATE TABLE t (net)',
      'CREATE INDEX whole ON t (net * 3)',
      'CREATE INDEX part ON t (net) WHERE net * 3 = 3',
      ...insertAs('net * 2', 'net * 3', 'INSERT INTO t VALUES (1)'),
    ],
    query:
      'SELECT a.net FROM t a INDEXED BY whole WHERE a.net * 3 = 3 UNION ALL SELECT net FROM t INDEXED BY part WHERE net * 3 = 3',
    rows: [[1], [1]],
  },
];
