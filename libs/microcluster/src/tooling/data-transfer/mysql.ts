/** Reads the catalog and the rows of a MySQL database. */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import { shortestSingle } from '@microcluster/dqlite/internal';
import type { QueryRunner } from 'typeorm';
import {
  type Collation,
  groupKeys,
  type KeyRow,
  type Row,
  type ServerColumn,
  type ServerTable,
  type Snapshot,
} from './catalog.js';
import { LOCK_TIMEOUT_SECONDS } from './server.js';
import { inBatches } from './transfer.js';

/** Lifts the limits that would interrupt or truncate a long read. MySQL and MariaDB each lack some of them. */
const SETTINGS: Readonly<Record<string, string | number>> = {
  sql_mode: "''",
  lock_wait_timeout: LOCK_TIMEOUT_SECONDS,
  max_execution_time: 0,
  max_statement_time: 0,
  idle_transaction_timeout: 0,
  idle_readonly_transaction_timeout: 0,
  sql_big_selects: 1,
  sql_select_limit: '18446744073709551615',
};

const TABLES = `
  SELECT table_name AS owner, table_type AS type FROM information_schema.tables
  WHERE table_schema = database() ORDER BY 1`;

const COLUMNS = `
  SELECT table_name AS owner, column_name AS name, column_type AS type, is_nullable AS nullable,
    column_default AS value, extra AS extra, collation_name AS \`collation\`
  FROM information_schema.columns WHERE table_schema = database() ORDER BY ordinal_position`;

const UNIQUE_KEYS = `
  SELECT table_name AS owner, index_name AS id, column_name AS name,
    IF(index_name = 'PRIMARY', 'primary key', 'unique key') AS kind
  FROM information_schema.statistics WHERE table_schema = database() AND non_unique = 0`;

const FOREIGN_KEYS = `
  SELECT table_name AS owner, constraint_name AS id, column_name AS name, 'foreign key' AS kind,
    referenced_table_name AS parent, delete_rule AS onDelete, update_rule AS onUpdate
  FROM information_schema.key_column_usage LEFT JOIN information_schema.referential_constraints
    USING (constraint_schema, constraint_name, table_name, referenced_table_name)
  WHERE constraint_schema = database() AND referenced_table_name IS NOT NULL`;

const RULES = `
  SELECT table_name AS owner, 'check' AS kind, CAST(constraint_name AS CHAR) AS name
  FROM information_schema.table_constraints WHERE table_schema = database() AND constraint_type = 'CHECK'
  UNION ALL SELECT event_object_table, 'trigger', CAST(trigger_name AS CHAR)
  FROM information_schema.triggers WHERE trigger_schema = database()`;

type Owned<T> = (T & { readonly owner: string })[];
type ColumnRow = Record<'name' | 'type' | 'nullable' | 'extra', string> &
  Record<'value' | 'collation', string | null>;

/** Keeps the session's time zone, so that a `timestamp` has the text that the application got. */
export async function openMysqlSnapshot(server: QueryRunner): Promise<Snapshot> {
  for (const [name, value] of Object.entries(SETTINGS)) {
    await server.query(`SET SESSION ${name} = ${value}`).catch((error: { code?: string }) => {
      if (error.code !== 'ER_UNKNOWN_SYSTEM_VARIABLE') throw error;
    });
  }
  await server.query('SET TRANSACTION ISOLATION LEVEL REPEATABLE READ');
  await server.query('START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY');
  return {
    catalog: await readCatalog(server),
    read: (table, columns) => inBatches(readRows(server, table, columns)),
    async lastValue(table) {
      // Use SHOW CREATE TABLE, because `information_schema` caches the counter for a day.
      const [row]: [Record<string, string>] = await server.query(`SHOW CREATE TABLE ${table}`);
      const next = /^\).*? AUTO_INCREMENT=(\d+)/m.exec(row['Create Table'] ?? '')?.[1];
      return BigInt(next ?? 1) - 1n;
    },
  };
}

async function readCatalog(server: QueryRunner): Promise<ServerTable[]> {
  const tables: Owned<{ type: string }> = await server.query(TABLES);
  const columns: Owned<ColumnRow> = await server.query(COLUMNS);
  const keys: Owned<KeyRow> = [
    ...(await server.query(UNIQUE_KEYS)),
    ...(await server.query(FOREIGN_KEYS)),
  ];
  const rules: Owned<ServerTable['rules'][number]> = await server.query(RULES);
  return tables.map(({ owner: name, type }) => {
    const own = <T>(rows: Owned<T>): T[] => rows.filter(({ owner }) => owner === name);
    const path = server.dataSource.driver.escape(name);
    return {
      name,
      path,
      schema: null,
      isVisible: true,
      isView: type === 'VIEW',
      keys: groupKeys(own(keys)),
      rules: own(rules),
      columns: own(columns).map((column) => ({
        name: column.name,
        type: column.type,
        default: column.value,
        collation: collationOf(column),
        isNullable: column.nullable === 'YES',
        isComputed: /(?:VIRTUAL|STORED) GENERATED/.test(column.extra),
        counter: column.extra.includes('auto_increment') ? path : null,
      })),
    };
  });
}

function collationOf({ collation: name }: ColumnRow): Collation | null {
  return name === null ? null : { name, ignoresCase: name.endsWith('_ci') };
}

/** The part of a `mysql2` connection that is used here. */
interface MysqlConnection extends EventEmitter {
  query(options: { sql: string; rowsAsArray: true; typeCast: false }): { stream(): Readable };
}

/** The server prints only six digits of such a column, so it is read with double precision. */
function isSingle(type: string): boolean {
  return /^float(?!\()/.test(type);
}

function parserOf(type: string): (bytes: Buffer) => unknown {
  if (/^\w*(?:blob|binary)/.test(type)) return (bytes) => bytes;
  return isSingle(type) ? (bytes) => String(shortestSingle(Number(String(bytes)))) : String;
}

async function* readRows(
  server: QueryRunner,
  { path }: ServerTable,
  columns: readonly ServerColumn[],
): AsyncGenerator<Row> {
  const cells = columns.map(({ name, type }) => {
    const cell = server.dataSource.driver.escape(name);
    return type.startsWith('bit') ? `${cell} + 0` : isSingle(type) ? `${cell} + 0e0` : cell;
  });
  const parsers = columns.map(({ type }) => parserOf(type));
  const connection: MysqlConnection = await server.connect();
  const sql = `SELECT ${cells.join(', ')} FROM ${path}`;
  const stream = connection.query({ sql, rowsAsArray: true, typeCast: false }).stream();
  // Destroy the stream after a lost connection, which the driver does not report to it.
  const fail = (error: Error): void => void stream.destroy(error);
  connection.on('error', fail);
  try {
    for await (const row of stream as AsyncIterable<(Buffer | null)[]>) {
      yield row.map((bytes, at) => bytes && parsers[at]?.(bytes));
    }
  } finally {
    connection.off('error', fail);
  }
}
