/** Describes the writes of a query for the audit log. */
import { splitStatements, statementHead, type StatementText } from '@microcluster/dqlite/internal';

const MAX_WRITES = 10;
const MAX_NAME_LENGTH = 64;

/**
 * Lists what the statements do to which object, such as `UPDATE notes; DROP TABLE old`. Nothing after the object's name
 * is included, because even a bare word there can be a value.
 *
 * @returns `undefined` if no statement can write
 */
export function summarizeWrites(text: string): string | undefined {
  const all = splitStatements(text).flatMap((it) => summarize(text, it) ?? []);
  const writes = [...new Set(all)];
  if (writes.length === 0) return undefined;
  const more = writes.length > MAX_WRITES ? [`and ${writes.length - MAX_WRITES} more`] : [];
  return [...writes.slice(0, MAX_WRITES), ...more].join('; ');
}

function summarize(text: string, statement: StatementText): string | undefined {
  const { action, target } = statementHead(statement);
  if (target === undefined || target.token.kind === 'string') return action;
  return `${action} ${text.slice(target.token.start, target.token.end).slice(0, MAX_NAME_LENGTH)}`;
}
