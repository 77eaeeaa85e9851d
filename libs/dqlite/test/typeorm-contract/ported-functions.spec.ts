/**
 * Contract: with `portedFrom`, a function that SQLite shares with the original database does not silently mean something
 * else. `test/ported/functions.e2e-spec.ts` compares the results with the real databases.
 */
import { EntitySchema, type ObjectLiteral } from 'typeorm';
import { describe, expect, it } from 'vitest';
import type { PortedFrom } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

/**
 * Every function of the pinned SQLite. A call that fails with "no such function" today starts to run when SQLite gains
 * that name. Look up a new name in the manuals of PostgreSQL, MySQL and MariaDB. If it means something else in one of
 * them, correct or reject it in `ported/functions.ts`. Then add it here.
 */
const REVIEWED = {
  correctedOrRejected: `concat current_date current_time date format json_array json_array_insert json_insert
    json_object json_replace json_set like round sum avg time timediff`,
  // The row "SQL text" of the manual's table of differences covers these.
  asInSqlite: `-> ->> char group_concat hex instr json_extract json_pretty json_quote json_type length log lower quote
    random soundex unhex upper`,
  sameInBoth: `abs acos acosh asin asinh atan atan2 atanh ceil ceiling coalesce concat_ws cos cosh count cume_dist
    current_timestamp degrees dense_rank exp first_value floor if ifnull json json_array_length json_remove json_valid
    lag last_value lead ln log10 log2 ltrim max min mod nth_value ntile nullif octet_length percent_rank pi pow power
    radians rank replace row_number rtrim sign sin sinh sqrt string_agg substr substring tan tanh trim trunc unistr`,
  // SQLite rejects the paths and the lists that PostgreSQL's functions take.
  otherArguments: 'jsonb_insert jsonb_object jsonb_set match',
  onlyInSqlite: `bm25 changes datetime fts3_tokenizer fts5 fts5_get_locale fts5_insttoken fts5_locale fts5_source_id glob
    highlight iif json_error_position json_group_array json_group_object json_patch jsonb jsonb_array
    jsonb_array_insert jsonb_extract jsonb_group_array jsonb_group_object jsonb_patch jsonb_remove jsonb_replace
    julianday last_insert_rowid likelihood likely load_extension matchinfo offsets optimize printf randomblob
    rtreecheck rtreedepth rtreenode snippet sqlite_compileoption_get sqlite_compileoption_used sqlite_log
    sqlite_source_id sqlite_version strftime subtype total total_changes typeof unicode unistr_quote unixepoch
    unlikely zeroblob`,
};

const money = { type: 'decimal', precision: 10, scale: 2, nullable: true } as const;
const Line = new EntitySchema<ObjectLiteral>({
  name: 'line',
  columns: {
    id: { type: 'int', primary: true },
    net: money,
    gross: { ...money, asExpression: 'ROUND(net * 1.19, 2)', generatedType: 'STORED' },
    note: { type: 'varchar', nullable: true },
  },
  checks: [{ name: 'is_exact', expression: 'gross = ROUND(net * 1.19, 2)' }],
});
const Totals = new EntitySchema<ObjectLiteral>({
  name: 'totals',
  type: 'view',
  expression: (source) =>
    source.createQueryBuilder(Line, 'l').select('ROUND(SUM(l.net) * 1.19, 2)', 'gross'),
  columns: { gross: { type: 'double precision' } },
});

describe.each(ENGINES)('functions of a ported application on $name', (engine) => {
  const databases = databasesOn(engine);
  const isDqlite = engine.name === 'dqlite';

  async function open(portedFrom: PortedFrom) {
    const source = await databases.open({ entities: [Line, Totals], portedFrom });
    await source.manager.insert(Line, { id: 1, net: '10.50' });
    return source;
  }

  it.runIf(isDqlite)('has only the functions that were reviewed', async () => {
    const source = await databases.open({});
    const rows: { name: string }[] = await source.query(
      'SELECT DISTINCT name FROM pragma_function_list ORDER BY name',
    );
    const reviewed = Object.values(REVIEWED).flatMap((names) => names.split(/\s+/));
    expect(rows.map(({ name }) => name)).toEqual(reviewed.toSorted());
  });

  it.runIf(isDqlite)("keeps SQLite's ROUND() without portedFrom", async () => {
    const source = await databases.open({});
    expect(await source.query('SELECT ROUND(10.50 * 1.19, 2) x')).toEqual([{ x: 12.49 }]);
  });

  it('rounds a half away from zero in plain SQL, a batch and a stream', async () => {
    const source = await open('postgres');
    const sql = 'SELECT ROUND(net * ?, ?), round(-net * ?, 2) x, ROUND(NULL, 2) y FROM line';
    const parameters = [1.19, 2, 1.19];
    const rows = [{ 'ROUND(net * ?, ?)': 12.5, x: -12.5, y: null }];
    expect(await source.query(sql, parameters)).toEqual(rows);
    expect(await source.batch([{ sql, parameters }])).toMatchObject([{ records: rows }]);
    await using runner = source.createQueryRunner();
    expect(await (await runner.stream(sql, parameters)).toArray()).toEqual(rows);
    expect(await source.query('SELECT ROUND($2 * 1.19, $1) x', [2, 10.5])).toEqual([{ x: 12.5 }]);
  });

  it('rounds in a generated column and a view, and finds no difference in the schema', async () => {
    const source = await open('postgres');
    expect(await source.manager.find(Line)).toMatchObject([{ gross: '12.50' }]);
    expect(await source.manager.find(Totals)).toEqual([{ gross: 12.5 }]);
    expect((await source.driver.createSchemaBuilder().log()).upQueries).toEqual([]);
  });

  it('keeps the schema that a migration writes', async () => {
    const source = await open('mysql');
    const sql = 'CREATE VIEW old AS SELECT ROUND(net, 1), TIMEDIFF(note, note) FROM line';
    await source.query(sql);
    expect(await source.query("SELECT sql FROM sqlite_master WHERE name = 'old'")).toEqual([
      { sql },
    ]);
  });

  it('does not mistake a table for a function', async () => {
    const source = await open('mysql');
    await source.query('CREATE TABLE round (a, b)');
    await source.query('INSERT INTO round (a, b) VALUES (1, 2)');
    const sql = "WITH concat (a, b) AS (SELECT * FROM round) SELECT b, 'round(1, 2)' c FROM concat";
    expect(await source.query(sql)).toEqual([{ b: 2, c: 'round(1, 2)' }]);
  });

  it("yields NULL from MySQL's CONCAT() if a value is NULL", async () => {
    const source = await open('mysql');
    const query = source.createQueryBuilder(Line, 'l').select("CONCAT(l.note, '!')", 'none');
    query.addSelect("CONCAT(l.id + 1, ' ', l.net)", 'text');
    expect(await query.getRawMany()).toEqual([{ none: null, text: '2 10.50' }]);
    expect(await source.query('SELECT CONCAT(id), concat(?, note) x FROM line', ['a'])).toEqual([
      { 'CONCAT(id)': '1', x: null },
    ]);
  });

  it.each([
    ["TIMEDIFF('10:00:00', '09:00:00')", 'unixepoch(a) - unixepoch(b)'],
    ["JSON_ARRAY_INSERT('[1]', '$[5]', 2)", 'to append it'],
  ])("rejects MySQL's %s", async (sql, advice) => {
    const source = await open('mysql');
    const query = source.createQueryBuilder(Line, 'l').select(sql, 'x');
    await expect(query.getRawMany()).rejects.toThrow(advice);
    await expect(source.query(`SELECT ${sql}`)).rejects.toThrow(advice);
  });
});
