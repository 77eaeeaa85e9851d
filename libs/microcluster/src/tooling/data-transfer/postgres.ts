/** Reads the catalog and the rows of a PostgreSQL database. */
import type { QueryRunner } from 'typeorm';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import type { Row, ServerColumn, ServerTable, Snapshot } from './catalog.js';
import { LOCK_TIMEOUT_SECONDS } from './server.js';
import { BATCH_BYTES, BATCH_ROWS, bytesOf } from './transfer.js';

/** Fixes the text forms, as pg_dump does. Without `row_security`, a policy causes an error instead of hiding rows. */
const SETTINGS = [
  "TimeZone = 'UTC'",
  "DateStyle = 'ISO, YMD'",
  "client_encoding = 'UTF8'",
  'bytea_output = hex',
  'extra_float_digits = 3',
  'row_security = off',
  'statement_timeout = 0',
  'idle_in_transaction_session_timeout = 0',
  `lock_timeout = '${LOCK_TIMEOUT_SECONDS}s'`,
];

/** The setting exists from PostgreSQL 17 on. */
const NO_TRANSACTION_TIMEOUT =
  "SELECT set_config(name, '0', true) FROM pg_settings WHERE name = 'transaction_timeout'";

const list = (query: string): string => `(SELECT coalesce(json_agg(x), '[]') FROM (${query}) x)`;
const columnNames = (numbers: string): string =>
  `ARRAY(SELECT attname FROM unnest(${numbers}) k LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum = k)`;
const action = (code: string): string =>
  `CASE ${code} WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' END`;

const COLUMNS = `
  SELECT attname AS name, NOT attnotnull AS "isNullable", attgenerated <> '' AS "isComputed",
    coalesce(
      (SELECT 'enum(' || string_agg(quote_literal(enumlabel), ',' ORDER BY enumsortorder) || ')' ||
        CASE typelem WHEN 0 THEN '' ELSE '[]' END FROM pg_enum WHERE enumtypid IN (t.oid, typelem)),
      CASE typtype WHEN 'd' THEN format_type(typbasetype, typtypmod) ELSE format_type(atttypid, atttypmod) END
    ) AS type,
    pg_get_expr(adbin, adrelid) AS "default",
    (SELECT json_build_object('name', CASE typname WHEN 'citext' THEN typname ELSE collname END,
      'ignoresCase', typname = 'citext' OR to_jsonb(l) @> '{"collisdeterministic": false}')
      FROM pg_collation l WHERE l.oid = attcollation) AS "collation",
    (SELECT min(s.seqrelid::regclass::text) FROM pg_sequence s WHERE s.seqrelid IN (
      SELECT refobjid FROM pg_depend WHERE classid = 'pg_attrdef'::regclass AND objid = d.oid
      UNION ALL SELECT objid FROM pg_depend
        WHERE refclassid = 'pg_class'::regclass AND refobjid = c.oid AND refobjsubid = attnum AND deptype = 'i'
    )) AS counter
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
    LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum
  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

const KEYS = `
  SELECT 'foreign key' AS kind, ${columnNames('conkey')} AS columns, p.relname AS parent,
    ${action('confdeltype')} AS "onDelete", ${action('confupdtype')} AS "onUpdate"
  FROM pg_constraint JOIN pg_class p ON p.oid = confrelid WHERE conrelid = c.oid AND conparentid = 0
  UNION ALL
  SELECT CASE WHEN indisprimary THEN 'primary key' WHEN indpred IS NULL THEN 'unique key' ELSE 'partial unique key' END,
    ${columnNames('indkey[0:indnkeyatts - 1]')}, NULL, NULL, NULL
  FROM pg_index WHERE indrelid = c.oid AND indisunique`;

const RULES = `
  SELECT CASE contype WHEN 'c' THEN 'check' ELSE 'exclusion constraint' END AS kind, conname AS name
  FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('c', 'x')
  UNION ALL SELECT 'trigger', tgname FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal`;

/** Unlike `information_schema`, it also lists the tables and columns that the user may not read. */
const TABLES = `
  SELECT relname AS name, nspname AS schema, format('%I.%I', nspname, relname) AS path,
    pg_table_is_visible(c.oid) AS "isVisible", relkind IN ('v', 'm') AS "isView",
    ${list(COLUMNS)} AS columns, ${list(KEYS)} AS keys, ${list(RULES)} AS rules
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'
  ORDER BY nspname, relname`;

export async function beginPostgres(server: QueryRunner, mode: string): Promise<void> {
  const settings = SETTINGS.map((it) => `SET LOCAL ${it}`);
  await server.query([`BEGIN ${mode}`, ...settings, NO_TRANSACTION_TIMEOUT].join('; '));
}

export async function readPostgresCatalog(server: QueryRunner): Promise<ServerTable[]> {
  const [{ tables }]: [{ tables: string }] = await server.query(
    `SELECT ${list(TABLES)}::text AS tables`,
  );
  return JSON.parse(tables);
}

export async function openPostgresSnapshot(server: QueryRunner): Promise<Snapshot> {
  await beginPostgres(server, 'ISOLATION LEVEL REPEATABLE READ READ ONLY');
  return {
    catalog: await readPostgresCatalog(server),
    read: (table, columns) => readRows(server, table, columns),
    lastValue: (sequence) => lastSequenceValue(server, sequence),
  };
}

export async function lastSequenceValue(server: QueryRunner, sequence: string): Promise<bigint> {
  const [{ value }]: [{ value: string }] = await server.query(
    `SELECT (last_value - (NOT is_called)::int)::text AS value FROM ${sequence}`,
  );
  return BigInt(value);
}

/** The part of a `pg` client that is used here. */
interface PgClient {
  query(config: { text: string; rowMode: 'array'; types: typeof TYPES }): Promise<{ rows: Row[] }>;
}

const BYTEA_OID = 17;
/** Replaces the parsers of the driver and of the application, which lose microseconds and digits. */
const TYPES = {
  getTypeParser: (oid: number) => (text: string) =>
    oid === BYTEA_OID ? Buffer.from(text.slice(2), 'hex') : text,
};

async function* readRows(
  server: QueryRunner,
  { path }: ServerTable,
  columns: readonly ServerColumn[],
): AsyncGenerator<Row[]> {
  const cells = columns.map(({ name, type }) =>
    /^jsonb?\[/.test(type) ? `to_json(${quoteAlways(name)})` : quoteAlways(name),
  );
  await server.query(`DECLARE copied NO SCROLL CURSOR FOR SELECT ${cells.join(', ')} FROM ${path}`);
  const client: PgClient = await server.connect();
  for (let count = 1; ;) {
    const text = `FETCH ${count} FROM copied`;
    const { rows } = await client.query({ text, rowMode: 'array', types: TYPES });
    if (rows.length === 0) break;
    const fitting = Math.ceil(BATCH_BYTES / Math.max(...rows.map(bytesOf)));
    count = Math.min(count * 2, fitting, BATCH_ROWS);
    yield rows;
  }
  await server.query('CLOSE copied');
}
