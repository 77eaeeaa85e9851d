/** Derives the type of an expression from the columns in it. An expression without a known type is not converted. */
import { is, keyword, nameOf, type Nodes, split } from '../../sql/sql-tree.js';
import { exactDate, exactTimestamp } from './exact/times.js';
import { countType, decimalType, INTEGER_BITS, integerType, totalType } from './numbers.js';
import { type Column, columnNamed, type Columns, type Scope, UNKNOWN } from './scope.js';
import { branchesOf, identifier } from './syntax.js';
import { dateType, timestampType } from './times.js';
import { type Dialect, familyOf, isEncoded, type ValueType, valueType } from './value-type.js';

type MaybeType = ValueType | undefined;

/** Neither PostgreSQL nor MySQL has these. TIMEDIFF() and the JSON functions that MySQL shares are checked separately. */
const SQLITE_FUNCTION =
  /^(?:DATETIME|JULIANDAY|STRFTIME|TIMEDIFF|UNIXEPOCH|PRINTF|QUOTE|TYPEOF|IIF|GLOB|JSONB?(?:_\w+)?)$/;

/** These read their arguments as text. */
export const TEXT_FUNCTION =
  /^(?:CONCAT(?:_WS)?|FORMAT|GROUP_CONCAT|STRING_AGG|INSTR|(?:OCTET_)?LENGTH|LOWER|UPPER|[LR]?TRIM|REPLACE|SUBSTR(?:ING)?)$/;

/** A call that yields text such as a month, even in a column that is declared as a time. */
const PART_OF_TIME = /^STRFTIME %(?!Y-%m-%d|[FsJ])|^SUBSTR(?:ING)? .* 1 \W* [47]$/;

/** The name in error messages. */
const name = 'that the query computes';

/** @param expression its subqueries must have been visited */
export function resolve(expression: Nodes, scope: Scope): Column {
  const [first, second, third] = expression;
  if (first === undefined) return UNKNOWN;
  if (/^(?:\+|DISTINCT)$/.test(keyword(first))) return resolve(expression.slice(1), scope);
  const branches = branchesOf(expression);
  if (branches[0] === expression) {
    const word = identifier(first);
    if (word !== undefined && second === undefined) {
      return clockColumn(keyword(first), scope.database) ?? scope.unqualified(word) ?? UNKNOWN;
    }
    if (word !== undefined && keyword(second) === '.' && expression.length === 3) {
      return columnNamed(scope.source(word), identifier(third)) ?? UNKNOWN;
    }
    const [selected] = (second === undefined && scope.subqueries.get(first)) || [];
    const isCall = second?.kind === 'group' && third === undefined;
    return {
      type: computedType(expression, scope),
      isNullable: true,
      origin: selected?.origin,
      isSqlite: isCall
        ? isSqliteCall(keyword(first), second.nodes) && !isLocal(second.nodes)
        : selected?.isSqlite,
      isText: isCall
        ? is(first, 'CAST') || TEXT_FUNCTION.test(keyword(first))
        : (selected?.isText ?? expression.some((node) => is(node, '||'))),
    };
  }
  if (branches.length === 1) return { ...resolve(branches.flat(), scope), isNullable: true };
  const columns = branches.map((it) => ({ ...resolve(it, scope), sql: it.map(keyword).join(' ') }));
  return { ...UNKNOWN, type: commonType(columns, scope.database) };
}

/** Whether only SQLite accepts the call, so that the application expects SQLite's result. */
export function isSqliteCall(call: string, list: Nodes): boolean {
  const hasSeveral = split(list).length > 1;
  if (/^(?:MIN|MAX)$/.test(call)) return hasSeveral;
  if (/^(?:DATE|TIME)$/.test(call)) return hasSeveral || nameOf(list[0]).toLowerCase() === 'now';
  return SQLITE_FUNCTION.test(call);
}

/** Whether the modifiers of a date function yield a local time, which is never the form of a stored timestamp. */
function isLocal(list: Nodes): boolean {
  const zones = list
    .map((node) => nameOf(node).toLowerCase())
    .filter((it) => /^(?:localtime|utc)$/.test(it));
  return zones.at(-1) === 'localtime';
}

function clockColumn(word: string, database: Dialect): Column | undefined {
  const clock = { database, name: `that ${word} computes` };
  if (word === 'CURRENT_DATE') return { ...UNKNOWN, type: dateType({ ...clock, type: 'date' }) };
  if (word !== 'CURRENT_TIMESTAMP') return undefined;
  return { ...UNKNOWN, type: timestampType({ ...clock, type: 'timestamptz' }) };
}

/** The type that holds the values of all these columns, as the result of UNION or CASE does. */
export function commonType(columns: Columns, database: Dialect): MaybeType {
  const types = columns.filter(({ sql }) => sql?.toUpperCase() !== 'NULL').map(({ type }) => type);
  const kinds = new Set(types.map((type) => type?.declaration.type));
  // MySQL turns enums into text here.
  const isSame = kinds.size === 1 && !(database === 'mysql' && kinds.has('enum'));
  const scale = Math.max(...types.map(scaleOf));
  const isNumeric = scale >= 0 || ['number', 'float', 'double'].some((kind) => kinds.has(kind));
  const isTimestamp = types.every((type) => type && familyOf(type) === 'timestamp');
  if (isTimestamp || (isSame && !kinds.has('decimal'))) return types[0];
  return isNumeric ? numericType(types, scale, database) : undefined;
}

function computedType(expression: Nodes, scope: Scope): MaybeType {
  const [first, second, ...rest] = expression;
  if (first !== undefined && second === undefined) {
    if (first.kind === 'number') return literalType(first.text, scope.database);
    return commonType(scope.subqueries.get(first) ?? [], scope.database);
  }
  if (isArithmetic(expression)) return arithmeticType(expression, scope);
  const isCall = rest.every((node, at) => at % 2 === 1 || /^(?:FILTER|OVER)$/.test(keyword(node)));
  return isCall && second?.kind === 'group'
    ? callType(keyword(first), second.nodes, scope)
    : undefined;
}

export function isArithmetic(expression: Nodes): boolean {
  return expression.some((node) => /^[-+*/%]$/.test(keyword(node)));
}

function literalType(text: string, database: Dialect): MaybeType {
  const [match, fraction] = /^\d{1,9}(?:\.(\d+))?$/.exec(text) ?? [];
  if (match === undefined) return undefined;
  if (fraction) return decimalType({ database, name, type: 'decimal', scale: fraction.length });
  return integerType({ database, name, type: database === 'mysql' ? 'bigint' : 'integer' });
}

function callType(call: string, list: Nodes, scope: Scope): MaybeType {
  const { database } = scope;
  if (/^(?:COUNT|ROW_NUMBER|(?:DENSE_)?RANK)$/.test(call)) return countType(database);
  if (call === 'LENGTH') return anyNumber(database);
  if (database === 'sqlite' && call === 'DATE')
    return exactDate({ database, name, type: 'date' }, !isLocal(list));
  if (database === 'sqlite' && call === 'DATETIME' && !isLocal(list))
    return exactTimestamp({ database, name, type: 'datetime' });
  if (call === 'DATE') return dateType({ database, name, type: 'date' });
  if (database === 'sqlite' && PART_OF_TIME.test(`${call} ${list.map(nameOf).join(' ')}`))
    return valueType({ database, name, type: 'text' }, { encode: (value) => value });
  const [argument = [], ...others] = split(list);
  const { type } = resolve(argument, scope);
  if (call === 'ROUND') return anyNumber(database, roundedScale(type, others[0]));
  if (call === 'SUM' || call === 'AVG')
    return (type && totalType(call, type.declaration)) ?? anyNumber(database);
  if (/^(?:NULLIF|LAG|LEAD|(?:FIRST|LAST|NTH)_VALUE)$/.test(call) && isEncoded(type)) return type;
  // TypeORM selects a jsonb column through json().
  return others.length === 0 && /^(?:MIN|MAX|ABS|LAG|LEAD|JSON)$/.test(call) ? type : undefined;
}

/** The places with which the original database prints a rounded number, if they are known. */
function roundedScale(value: MaybeType, digits: Nodes | undefined): number | undefined {
  const { database, type = '' } = value?.declaration ?? {};
  const text = digits?.map(nameOf).join('') ?? '0';
  if (!/^-?\d{1,2}$/.test(text)) return undefined;
  const isWhole = text.startsWith('-') || (database === 'mysql' && type in INTEGER_BITS);
  return isWhole ? 0 : Number(text);
}

/** The scale of a product is the sum of the factors' scales, and that of a sum is the largest. */
function arithmeticType(expression: Nodes, scope: Scope): MaybeType {
  const terms = split(expression, /^[+-]$/)
    .filter((term) => term.length > 0)
    .map((term) => split(term, /^[*/%]$/).map((factor) => resolve(factor, scope).type));
  if (expression.some((node) => /^[/%]$/.test(keyword(node)))) return anyNumber(scope.database);
  const scales = terms.map((factors) => factors.reduce((sum, type) => sum + scaleOf(type), 0));
  return numericType(terms.flat(), Math.max(...scales), scope.database);
}

/** @returns Infinity for a decimal without a declared scale, and NaN unless the type is a decimal or an integer */
function scaleOf(column: MaybeType): number {
  const { type = '', scale = Infinity } = column?.declaration ?? {};
  if (type === 'decimal') return scale;
  return type in INTEGER_BITS ? 0 : Number.NaN;
}

function numericType(operands: readonly MaybeType[], scale: number, database: Dialect): MaybeType {
  if (Number.isNaN(scale)) return anyNumber(database);
  const has = (type: string): boolean => operands.some((it) => it?.declaration.type === type);
  if (!has('decimal'))
    return integerType({ database, name, type: has('bigint') ? 'bigint' : 'integer' });
  const decimal = { database, name, type: 'decimal', scale: scale < Infinity ? scale : undefined };
  // Like a sum, the result needs the error of floating-point arithmetic removed.
  return totalType('SUM', decimal);
}

/** A number that is returned as SQLite computes it. SQLite would consider it less than any string, such as '10'. */
function anyNumber(database: Dialect, scale?: number): ValueType {
  return valueType({ database, name, type: 'number', scale }, { encode: parseNumber });
}

function parseNumber(value: unknown): unknown {
  if (typeof value !== 'string' || !/^-?\d+(?:\.\d+)?$/.test(value)) return value;
  return /^-?\d{16,19}$/.test(value) ? BigInt(value) : Number(value);
}
