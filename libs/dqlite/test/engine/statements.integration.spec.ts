/** Tests that no statement of the bundled SQLite crashes the engine or stops its writes. */
import { describe, expect, it } from 'vitest';
import type { DqliteConnection } from '../../src/client/index.js';
import { text, u64, type RawClient } from '../../src/native/raw-client.fixture.js';
import { parseFailure } from '../../src/wire/index.js';
import { open, openUnrestricted, startNode, type TestNode } from './nodes.fixture.js';

const DEADLINE_MS = 10_000;
const REQUEST_TYPES = { exec: 8, query: 9 } as const;
const FAILURE_TYPE = 0;
const READONLY = { code: 8, message: 'attempt to write a readonly database' };
const COUNT_WRITE = 'UPDATE counter SET n = n + 1';
/** `PRAGMA optimize` analyzes only the tables whose indexes this connection has used. */
const INDEXED_READ = 'SELECT b FROM t WHERE a = 1';

async function startWithTables(): Promise<{ node: TestNode; writer: DqliteConnection }> {
  const node = await startNode();
  const writer = await open(node);
  await writer.exec('CREATE TABLE counter AS SELECT 0 AS n');
  await writer.exec('CREATE TABLE t (a, b)');
  await writer.exec('CREATE INDEX t_a ON t (a)');
  await writer.exec('CREATE VIRTUAL TABLE docs USING fts4 (body)');
  await writer.exec('CREATE VIRTUAL TABLE docs3 USING fts3 (body)');
  await writer.exec('CREATE VIRTUAL TABLE docs5 USING fts5 (body)');
  // Each commit adds a segment to the full-text indexes, which gives optimize() something to merge.
  for (let i = 0; i < 3; i += 1) {
    await writer.exec('INSERT INTO t VALUES (?, 0)', [i]);
    for (const table of ['docs', 'docs3', 'docs5']) {
      await writer.exec(`INSERT INTO ${table} VALUES ('word ${i}')`);
    }
  }
  return { node, writer };
}

describe.each([
  'SELECT optimize(docs) FROM docs',
  'SELECT optimize(docs3) FROM docs3',
  'SELECT * FROM pragma_optimize',
])('%s, which writes although SQLite reports it as read-only,', (sql) => {
  async function prepare() {
    const { node, writer } = await startWithTables();
    const client = await openUnrestricted(node);
    await client.query(INDEXED_READ);
    // SQLite 3.40 fails optimize() of an FTS3 table on a connection that has never written to that table.
    await client.exec("INSERT INTO docs3 VALUES ('word')");
    const expectWritable = async (): Promise<void> => {
      await writer.exec(COUNT_WRITE, [], { deadlineMs: DEADLINE_MS });
      await client.exec(COUNT_WRITE);
      expect((await writer.query('SELECT n FROM counter')).rows).toEqual([[2]]);
      expect(node.crashes).toEqual([]);
    };
    return { client, writer, expectWritable };
  }

  it('fails outside a transaction', async () => {
    const { client, expectWritable } = await prepare();

    expect(await send(client, 'query', sql)).toEqual(READONLY);

    await expectWritable();
  });

  it('fails in a deferred transaction', async () => {
    const { client, expectWritable } = await prepare();
    await client.exec('BEGIN DEFERRED');

    expect(await send(client, 'query', sql)).toEqual(READONLY);

    await client.exec('COMMIT');
    await expectWritable();
  });

  it('fails while another connection writes', async () => {
    const { client, writer, expectWritable } = await prepare();
    await writer.exec('BEGIN IMMEDIATE');
    await writer.exec('INSERT INTO t VALUES (9, 9)');

    expect(await send(client, 'query', sql)).toEqual(READONLY);

    await writer.exec('COMMIT');
    await expectWritable();
  });

  it('succeeds in an immediate transaction', async () => {
    const { client, expectWritable } = await prepare();
    await client.exec('BEGIN IMMEDIATE');

    expect(await send(client, 'query', sql)).toBeUndefined();

    await client.exec('COMMIT');
    await expectWritable();
  });
});

/** Statements that run in order on one connection. */
type Script = readonly string[];

function fullTextScript(module: string, commands: Script, queries: Script): Script {
  return [
    `CREATE VIRTUAL TABLE v USING ${module} (body)`,
    "INSERT INTO v VALUES ('one two'), ('two three')",
    "INSERT INTO v VALUES ('three four')",
    "UPDATE v SET body = 'two five' WHERE rowid = 1",
    ...queries.map((columns) => `SELECT ${columns} FROM v WHERE v MATCH 'two'`),
    ...commands,
    'DELETE FROM v WHERE rowid = 2',
    'ALTER TABLE v RENAME TO renamed',
    'DROP TABLE renamed',
  ];
}

function fts3Script(module: string): Script {
  const commands = ['merge=10,2', 'automerge=2', 'optimize', 'rebuild', 'integrity-check'];
  return fullTextScript(
    module,
    commands.map((command) => `INSERT INTO v (v) VALUES ('${command}')`),
    ['*', 'snippet(v)', 'offsets(v)', "matchinfo(v, 'pcx')", 'optimize(v)'],
  );
}

function fts5Script(): Script {
  const settings = { automerge: 2, crisismerge: 4, usermerge: 2, merge: 10, pgsz: 64 };
  return [
    ...fullTextScript(
      'fts5',
      [
        ...Object.entries({ ...settings, rank: "'bm25(2)'" }).map(
          ([name, value]) => `INSERT INTO v (v, rank) VALUES ('${name}', ${value})`,
        ),
        ...['optimize', 'rebuild', 'integrity-check'].map(
          (command) => `INSERT INTO v (v) VALUES ('${command}')`,
        ),
      ],
      ['rank', 'bm25(v)', "highlight(v, 0, '[', ']')", "snippet(v, 0, '[', ']', '', 2)"],
    ),
    "CREATE VIRTUAL TABLE v USING fts5 (body, content = '')",
    "INSERT INTO v (rowid, body) VALUES (1, 'one'), (2, 'two')",
    "INSERT INTO v (v, rowid, body) VALUES ('delete', 1, 'one')",
    "INSERT INTO v (v) VALUES ('delete-all')",
    'SELECT fts5_source_id(), fts5(NULL)',
    'DROP TABLE v',
  ];
}

function rtreeScript(module: string): Script {
  return [
    `CREATE VIRTUAL TABLE v USING ${module} (id, low, high, +label)`,
    "INSERT INTO v VALUES (1, 0, 10, 'a'), (2, 5, 15, 'b')",
    'UPDATE v SET high = 20 WHERE id = 1',
    'SELECT * FROM v WHERE low < 7',
    "SELECT rtreecheck('v')",
    'SELECT rtreenode(1, data), rtreedepth(data) FROM v_node',
    'DELETE FROM v WHERE id = 2',
    'ALTER TABLE v RENAME TO renamed',
    'DROP TABLE renamed',
  ];
}

function readOnlyScript(definition: string, filter = ''): Script {
  return [
    `CREATE VIRTUAL TABLE v USING ${definition}`,
    `SELECT * FROM v ${filter}`,
    'DROP TABLE v',
  ];
}

/** Every statement here is valid, so that the sweep reaches the module's code. */
const MODULE_SCRIPTS: Readonly<Record<string, Script>> = {
  dbstat: ['SELECT * FROM dbstat', "SELECT * FROM dbstat('main', 1)", ...readOnlyScript('dbstat')],
  fts3: fts3Script('fts3'),
  fts3tokenize: readOnlyScript('fts3tokenize (porter)', "WHERE input = 'some words'"),
  fts4: fts3Script('fts4'),
  fts4aux: readOnlyScript('fts4aux (docs)'),
  fts5: fts5Script(),
  fts5vocab: ['row', 'col', 'instance'].flatMap((type) =>
    readOnlyScript(`fts5vocab (docs5, ${type})`),
  ),
  json_each: [`SELECT * FROM json_each('[1, {"a": 2}]')`],
  json_tree: [`SELECT * FROM json_tree('[1, {"a": 2}]', '$[1]')`],
  rtree: rtreeScript('rtree'),
  rtree_i32: rtreeScript('rtree_i32'),
  sqlite_stmt: ['SELECT * FROM sqlite_stmt'],
};

/** Statements that SQLite or the engine may reject. */
const MISUSE_SCRIPTS: readonly Script[] = [
  ...Object.keys(MODULE_SCRIPTS).map((module) => [
    `INSERT INTO ${module} DEFAULT VALUES`,
    `CREATE VIRTUAL TABLE temp.v USING ${module}`,
    'INSERT INTO v DEFAULT VALUES',
    'SELECT * FROM v',
  ]),
  // The second argument of fts3_tokenizer() is a memory address.
  [
    "SELECT fts3_tokenizer('invalid', x'0100000000000000')",
    'CREATE VIRTUAL TABLE temp.v USING fts4 (body, tokenize=invalid)',
  ],
  ["SELECT load_extension('missing')"],
  ['PRAGMA writable_schema = 1', "UPDATE sqlite_schema SET sql = sql || ' ' WHERE name = 't'"],
  ['PRAGMA auto_vacuum = 2', 'VACUUM', 'DELETE FROM t', 'PRAGMA incremental_vacuum'],
];

/** A setting takes effect in later statements, so a write follows each value. */
function pragmaScript(name: string): Script {
  return [
    INDEXED_READ,
    `SELECT * FROM pragma_${name}`,
    `PRAGMA ${name}`,
    ...['0', '-1', "'t'", "'t_a'", '2', '1'].flatMap((value) => [
      `SELECT * FROM pragma_${name}(${value})`,
      `PRAGMA ${name} = ${value}`,
      'UPDATE t SET b = randomblob(5000)',
    ]),
    'VACUUM',
  ];
}

interface Mode {
  readonly request: 'exec' | 'query';
  /** Starts a transaction around each statement. */
  readonly begin?: string;
}

const MODES: readonly Mode[] = [undefined, 'BEGIN DEFERRED', 'BEGIN IMMEDIATE'].flatMap((begin) =>
  (['exec', 'query'] as const).map((request) => ({ request, ...(begin && { begin }) })),
);

/** @returns the server's error, if any. Rejects if the server disconnects or does not respond. */
async function send(
  client: RawClient,
  request: Mode['request'],
  sql: string,
): Promise<ReturnType<typeof parseFailure> | undefined> {
  const deadline = setTimeout(() => client.close(), DEADLINE_MS);
  try {
    const { type, body } = await client.send(REQUEST_TYPES[request], u64(0), text(sql));
    return type === FAILURE_TYPE ? parseFailure(body) : undefined;
  } finally {
    clearTimeout(deadline);
  }
}

/**
 * Runs `scripts` on a new node. After each statement another connection must be able to write, and at the end the node
 * must restart with its data.
 *
 * @returns the statements that the server rejected, with their errors
 */
async function sweep(scripts: readonly Script[], modes: readonly Mode[]): Promise<string[]> {
  const { node, writer } = await startWithTables();
  const rejections: string[] = [];
  let writes = 0;

  async function run(client: RawClient, sql: string, { request, begin }: Mode): Promise<void> {
    try {
      if (begin !== undefined) await send(client, 'exec', begin);
      const rejection = await send(client, request, sql);
      if (rejection !== undefined) rejections.push(`${sql}: ${rejection.message}`);
      if (begin !== undefined && (await send(client, 'exec', 'COMMIT')) !== undefined) {
        await send(client, 'exec', 'ROLLBACK');
      }
      await writer.exec(COUNT_WRITE, [], { deadlineMs: DEADLINE_MS });
      writes += 1;
    } catch (cause) {
      throw new Error(`The engine failed after ${request} of ${sql} (${begin ?? 'autocommit'})`, {
        cause,
      });
    }
  }

  for (const mode of modes) {
    for (const script of scripts) {
      const client = await openUnrestricted(node);
      for (const sql of script) await run(client, sql, mode);
      client.close();
    }
  }

  await node.host.stop();
  await node.start();
  const reader = await open(node);
  expect((await reader.query('SELECT n FROM counter')).rows).toEqual([[writes]]);
  expect((await reader.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
  expect(node.crashes).toEqual([]);
  return rejections;
}

async function listNames(pragma: string): Promise<string[]> {
  const { rows } = await (await open(await startNode())).query(`PRAGMA ${pragma}`);
  return rows.flat().map(String);
}

describe('the engine keeps accepting writes', () => {
  it.each(MODES)('after every pragma and its table-valued function: %o', async (mode) => {
    const pragmas = await listNames('pragma_list');

    expect(pragmas).toContain('optimize');
    await sweep(pragmas.map(pragmaScript), [mode]);
  });

  it.each(MODES)('after the statements of every virtual table module: %o', async (mode) => {
    await expect(sweep(Object.values(MODULE_SCRIPTS), [mode])).resolves.toBeDefined();
  });

  it('after the misuse of a module, a function or a pragma', async () => {
    await expect(sweep(MISUSE_SCRIPTS, MODES)).resolves.toBeDefined();
  });
});

describe('the module scripts', () => {
  it('cover every module of the bundled SQLite', async () => {
    const modules = await listNames('module_list');

    expect(modules).toContain('fts5');
    expect(modules.filter((name) => !(name in MODULE_SCRIPTS))).toEqual([]);
  });

  it('succeed in an immediate transaction', async () => {
    const mode = { request: 'query', begin: 'BEGIN IMMEDIATE' } as const;

    expect(await sweep(Object.values(MODULE_SCRIPTS), [mode])).toEqual([]);
  });
});
