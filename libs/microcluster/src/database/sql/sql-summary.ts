/** Describes the writes of a query for the audit log. */
import { splitStatements, type SqlToken } from '@microcluster/dqlite/internal';

const MAX_WRITES = 10;
const MAX_NAME_LENGTH = 64;
/** Matches the words of a write up to the name of its object. */
const WRITE =
  /^(?:(?:INSERT(?: OR \w+)?|REPLACE) INTO|UPDATE(?: OR \w+)?|DELETE FROM|(?:CREATE|ALTER|DROP)(?: \w+)? (?:TABLE|INDEX|VIEW|TRIGGER)(?: IF(?: NOT)? EXISTS)?|PRAGMA|ANALYZE|REINDEX)(?= |$)/;
const STARTS_BODY = new Set(['SELECT', 'VALUES', 'INSERT', 'REPLACE', 'UPDATE', 'DELETE']);

/**
 * Lists what the statements do to which object, such as `UPDATE notes; DROP TABLE old`. Nothing after the object's name
 * is included, because even a bare word there can be a value.
 *
 * @returns `undefined` if no statement can write
 */
export function summarizeWrites(text: string): string | undefined {
  const all = splitStatements(text).flatMap(({ tokens }) => summarize(text, tokens) ?? []);
  const writes = [...new Set(all)];
  if (writes.length === 0) return undefined;
  const more = writes.length > MAX_WRITES ? [`and ${writes.length - MAX_WRITES} more`] : [];
  return [...writes.slice(0, MAX_WRITES), ...more].join('; ');
}

function summarize(text: string, all: readonly SqlToken[]): string | undefined {
  const tokens = withoutCommonTables(all).slice(0, 10);
  const shape = tokens.map((token) => (token.kind === 'word' ? token.text : '?')).join(' ');
  const verb = WRITE.exec(shape)?.[0];
  if (verb === undefined) return undefined;
  const rest = tokens.slice(verb.split(' ').length);
  const name = rest[1]?.text === '.' ? rest[2] : rest[0];
  if (name?.kind !== 'word' && name?.kind !== 'quoted') return verb;
  return `${verb} ${text.slice(name.start, name.end).slice(0, MAX_NAME_LENGTH)}`;
}

/** Skips a WITH clause. */
function withoutCommonTables(tokens: readonly SqlToken[]): readonly SqlToken[] {
  if (tokens[0]?.text !== 'WITH') return tokens;
  let depth = 0;
  const start = tokens.findIndex(({ kind, text }, at) => {
    if (kind === 'punctuation') depth += Number(text === '(') - Number(text === ')');
    return depth === 0 && kind === 'word' && STARTS_BODY.has(text) && tokens[at - 1]?.text === ')';
  });
  return start === -1 ? [] : tokens.slice(start);
}
