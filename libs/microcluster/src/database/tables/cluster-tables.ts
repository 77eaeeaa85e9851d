/** Finds SQL that uses, drops or alters the framework's tables. */
import { splitStatements, type SqlToken, type StatementText } from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { SchemaObject } from '../copy/contents.js';
import { TABLE_REGISTRY } from './table-registry.js';

const MEMBERS = 'core_cluster_members';

/**
 * The cluster tables that the SQL of `object` refers to, in lowercase.
 *
 * An ordinary table cannot change other tables, because its foreign key actions affect only its own rows. A foreign key
 * to the member table is allowed, because applications refer to members. A foreign key to any other cluster table
 * counts, because it could block deletes there. For `CREATE TABLE ... AS SELECT`, every table in the query counts.
 */
export function clusterTablesIn({ type, sql }: Pick<SchemaObject, 'type' | 'sql'>): string[] {
  const tokens = splitStatements(sql).flatMap((statement) => statement.tokens);
  const isPlainTable = type === 'table' && tokens[3]?.text === '(';
  const found = tokens.flatMap((token, at) => {
    const name = nameOf(token);
    if (name === undefined || TABLE_REGISTRY.policyOf(name).restore !== 'keep') return [];
    const isParent = tokens[at - 1]?.text === 'REFERENCES';
    return isPlainTable && (!isParent || name === MEMBERS) ? [] : [name];
  });
  return [...new Set(found)];
}

/**
 * Keeps an operator who clears a database from also dropping the cluster's tables. Their data would be lost, and no
 * member could start again.
 *
 * @param text statements written by an operator
 * @throws InvalidValueError for the first statement that drops or alters such a table
 */
export function rejectClusterTableChanges(text: string): void {
  for (const statement of splitStatements(text)) rejectClusterTableChange(statement);
}

/** Like {@link rejectClusterTableChanges}, for one statement. */
export function rejectClusterTableChange({ tokens }: StatementText): void {
  const [verb, kind, ...rest] = tokens.filter(
    ({ text: word }) => word !== 'IF' && word !== 'EXISTS',
  );
  if (kind?.text !== 'TABLE' || !['DROP', 'ALTER'].includes(verb?.text ?? '')) return;
  // Skip the qualifier in a name such as `main.schemas`.
  const token = rest[1]?.text === '.' ? rest[2] : rest[0];
  const name = token && nameOf(token);
  if (name === undefined || !TABLE_REGISTRY.isFrameworkTable(name)) return;
  throw new InvalidValueError(
    `${verb?.text} TABLE ${name} would break the cluster, and no member would start again; nothing was changed`,
  );
}

/** The name that the token could represent. SQLite accepts a string literal wherever only a name is valid. */
function nameOf({ kind, text }: SqlToken): string | undefined {
  if (kind === 'word' || kind === 'quoted') return text.toLowerCase();
  return kind === 'string' ? text.slice(1, -1).toLowerCase() : undefined;
}
