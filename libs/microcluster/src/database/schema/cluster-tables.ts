/** Finds SQL that uses, drops or alters the framework's tables. */
import { splitStatements, type SqlToken, type StatementText } from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { SchemaObject } from './contents.js';
import { TABLE_REGISTRY } from './table-registry.js';

const MEMBERS = 'core_cluster_members';

/**
 * The tables of the cluster that `object` works on or watches, as its statement names them; lower case.
 *
 * Tables work on no other one, whatever the actions of their foreign keys do: that happens to their own rows. As
 * applications refer to members, a foreign key to those is none of it; one to any other would keep its rows from being
 * deleted. A table that is made of a query has read what that names.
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
 * Makes sure that nobody who clears a database takes the cluster's own tables with the others: without them no member starts
 * again, and whatever they held is gone.
 *
 * @param text statements that an operator has written
 * @throws InvalidValueError naming the first statement that drops or alters one
 */
export function refuseLostTables(text: string): void {
  for (const statement of splitStatements(text)) refuseLostTable(statement);
}

/** As {@link refuseLostTables}, for one statement. */
export function refuseLostTable({ tokens }: StatementText): void {
  const [verb, kind, ...rest] = tokens.filter(
    ({ text: word }) => word !== 'IF' && word !== 'EXISTS',
  );
  if (kind?.text !== 'TABLE' || !['DROP', 'ALTER'].includes(verb?.text ?? '')) return;
  // `main.schemas` is `schemas`.
  const token = rest[1]?.text === '.' ? rest[2] : rest[0];
  const name = token && nameOf(token);
  if (name === undefined || !TABLE_REGISTRY.isFrameworkTable(name)) return;
  throw new InvalidValueError(
    `${verb?.text} TABLE ${name} would break the cluster, whose own table that is, and no member would start again; nothing was changed`,
  );
}

/** What the token may name; SQLite takes a string for a name where only a name can be. */
function nameOf({ kind, text }: SqlToken): string | undefined {
  if (kind === 'word' || kind === 'quoted') return text.toLowerCase();
  return kind === 'string' ? text.slice(1, -1).toLowerCase() : undefined;
}
