/** Replaces the find operators that mean something else on SQLite. The operands of the others are converted later. */
import { Equal, type FindOperator, In, Not, Raw } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { sqliteCollation } from '../mapped-types.js';
import { InvalidValue } from '../parameters.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { difference, requireAllowed } from '../differences.js';
import { type Folding, likeToGlob, MAX_PATTERN_BYTES, textToGlob } from './patterns.js';
import type { PortedFrom } from '../value-type.js';
import { uniqueKeysOf } from './violations.js';
import type { Subject as AnySubject } from '../value-rules.js';

interface Subject extends AnySubject {
  readonly database: PortedFrom;
}

type Operator = FindOperator<unknown>;

const RANGES: Readonly<Record<string, (value: number, first: number, second: number) => boolean>> =
  {
    lessThan: (value, limit) => value < limit,
    lessThanOrEqual: (value, limit) => value <= limit,
    moreThan: (value, limit) => value > limit,
    moreThanOrEqual: (value, limit) => value >= limit,
    between: (value, low, high) => value >= low && value <= high,
  };

/** The types whose stored form is the text that the database matches with a pattern. */
const MATCHABLE: Readonly<Record<PortedFrom, RegExp>> = {
  postgres: /^(?:char|varchar|text)$/,
  mysql: /^(?:char|varchar|text|enum|date|year|\w*int(?:eger)?)$/,
};

/** @param operator has no nested operator */
export function portOperator(operator: Operator, subject: Subject): Operator {
  const { type, value, multipleParameters } = operator;
  if (type === 'like' || type === 'ilike') return matchPattern(value, type === 'ilike', subject);
  const operands: unknown[] = multipleParameters && Array.isArray(value) ? value : [value];
  if (Object.hasOwn(RANGES, type)) return enumRange(type, operands, subject) ?? operator;
  if (type !== 'equal' && type !== 'in' && type !== 'not') return operator;
  const equal = equalIgnoringCase(operands, subject);
  if (equal === undefined) return operator;
  return type === 'not' ? Not(equal) : equal;
}

function foldingOf({ database, found }: Subject): Folding {
  const column = found?.column;
  const collation = column?.collation;
  if (database === 'postgres') return column?.type === 'citext' ? 'case' : 'none';
  if (collation === undefined) return 'case and accents';
  if (/_as_ci$|^nocase$/i.test(collation)) return 'case';
  return /_ci$/i.test(collation) ? 'case and accents' : 'none';
}

function matchPattern(pattern: unknown, ignoresCase: boolean, subject: Subject): Operator {
  const { database, path, found, bind } = subject;
  const { type = 'text', length } = found?.type?.declaration ?? {};
  if (found === undefined && !path.endsWith(')')) {
    const reason = "the column's type and collation are unknown; declare an entity for its table";
    const call = `${ignoresCase ? 'ILike' : 'Like'}() on ${path}`;
    requireAllowed(subject.dataSource, [difference(call, reason)]);
  }
  const own = foldingOf(subject);
  const caseless = /^(?:C|POSIX)$/.test(found?.column?.collation ?? '') ? 'ASCII case' : 'case';
  const glob = toGlob(pattern, ignoresCase && own === 'none' ? caseless : own);
  // PostgreSQL matches a char with its padding.
  const text =
    database === 'postgres' && type === 'char'
      ? `substr(${path} || printf('%${length}s', ''), 1, ${length})`
      : MATCHABLE[database].test(type)
        ? path
        : `CAST(${path} AS text)`;
  return Raw(() => `${text} GLOB ${bind(glob)}`);
}

function toGlob(pattern: unknown, folding: Folding): unknown {
  if (pattern === null || pattern === undefined) return null;
  const glob = likeToGlob(String(pattern).slice(0, 2 * MAX_PATTERN_BYTES + 1), folding);
  return fits(glob)
    ? glob
    : new InvalidValue('the pattern is too long; search for a shorter text', 'length');
}

function fits(glob: string): boolean {
  return Buffer.byteLength(glob) <= MAX_PATTERN_BYTES;
}

/** A range of an enum is a list of its members. MySQL compares by position only with numbers. */
function enumRange(
  type: string,
  limits: readonly unknown[],
  { database, path, found }: Subject,
): Operator | undefined {
  const members = found?.type?.declaration.members?.map(String);
  if (members === undefined) return undefined;
  if (database === 'mysql' && limits.some((limit) => typeof limit !== 'number')) return undefined;
  const positions = limits.map((it) =>
    database === 'mysql' ? Number(it) - 1 : members.indexOf(String(it)),
  );
  // The conversion of the operand reports an unknown member.
  if (database === 'postgres' && positions.includes(-1))
    return Equal(limits[positions.indexOf(-1)]);
  const [first = 0, second = 0] = positions;
  const matching = members.filter((_, at) => RANGES[type]?.(at, first, second));
  // Unlike an empty list, this comparison is NULL for NULL, which matters within Not().
  return matching.length > 0 ? In(matching) : Raw(() => `${path} != ${path}`);
}

/** NOCASE folds only ASCII letters, so operands with other letters need a pattern. The rest can still use an index. */
function equalIgnoringCase(operands: readonly unknown[], subject: Subject): Operator | undefined {
  const { database, path, found, bind } = subject;
  if (found === undefined) return undefined;
  const { column, type, isComputed } = found;
  const ignoresCase = column ? sqliteCollation(column) === 'NOCASE' : database === 'mysql';
  if (!ignoresCase || column?.isArray) return undefined;
  const matches = operands.flatMap((operand) => {
    if (typeof operand !== 'string' || !fits(operand) || !/(?!\p{ASCII})\p{Cased}/u.test(operand))
      return [];
    const glob = textToGlob(operand, foldingOf(subject));
    if (!fits(glob)) return [];
    if (!column || !isUnique(column)) return [`${path} GLOB ${bind(glob)}`];
    // The constraint admits both 'É' and 'é', but a unique value must never select two rows.
    const name = `"same".${quoteAlways(column.databaseName)}`;
    const select = `SELECT ${name} FROM ${quoteAlways(column.entityMetadata.tablePath)} "same" WHERE ${name}`;
    const text = bind(operand);
    return [`${path} = coalesce((${select} = ${text}), (${select} GLOB ${bind(glob)}), ${text})`];
  });
  const needsCollation = isComputed && /char$|^text$/.test(type?.declaration.type ?? 'text');
  if (matches.length === 0 && !needsCollation) return undefined;
  const text = needsCollation ? `${path} COLLATE NOCASE` : path;
  const tests = [`${text} IN (${operands.map(bind).join(', ')})`, ...matches];
  return Raw(() => `(${tests.join(' OR ')})`);
}

function isUnique(column: ColumnMetadata): boolean {
  return uniqueKeysOf(column.entityMetadata).some((key) => key.length === 1 && key[0] === column);
}
