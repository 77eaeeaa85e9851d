/** Finds the operators and functions that are applied to a column, and rejects those that SQLite evaluates differently. */
import { is, keyword, type Nodes, split } from '../../client/sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { isSqliteCall, resolve } from './expression-types.js';
import type { PortedFrom } from './ported-from.js';
import type { Scope } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import { type Family, isUtc, requireSupported } from './stored-forms.js';
import { ARITHMETIC, branchesOf, COMPARISON, operandAt } from './syntax.js';
import { dateType, timestampType } from './times.js';
import { untranslated } from './untranslated.js';
import { wordSearch } from './word-search.js';

/** These functions return or count their argument, whatever its form. */
const PRESERVING = /^(?:COALESCE|IFNULL|NULLIF|MIN|MAX|COUNT|LAG|LEAD|(?:FIRST|LAST|NTH)_VALUE)$/;

/** These convert their arguments. */
const CONVERSIONS: Readonly<Record<string, Family>> = {
  AVG: 'number',
  SUM: 'number',
  CONCAT: 'text',
  CONCAT_WS: 'text',
  FORMAT: 'text',
};

const LOCAL_DAY =
  "date('now', 'localtime') with a date, and datetime('now', 'localtime', 'start of day', 'utc') with a timestamp";

/** Call it before the checks of the clause and of its parentheses. */
export function allowWordSearches(nodes: Nodes, scope: Scope): void {
  nodes.forEach((node, at) => {
    if (!is(node, 'LIKE')) return;
    const left = operandAt(nodes, at - (is(nodes[at - 1], 'NOT') ? 2 : 1), -1);
    const search = wordSearch(left, operandAt(nodes, at + 1, 1), scope);
    if (search !== undefined) scope.searched.add(search.column[0]);
  });
}

/** @param nodes one clause. Operators within its parentheses need another call. */
export function checkOperators(nodes: Nodes, scope: Scope): void {
  nodes.forEach((node, at) => {
    const word = keyword(node);
    const operand = (offset: number): Nodes => operandAt(nodes, at + offset, offset, true);
    if (word === 'LIKE') {
      check([operand(is(nodes[at - 1], 'NOT') ? -2 : -1)], word, 'LIKE on', scope);
    } else if (word === '||') {
      check([operand(-1), operand(1)], 'text', 'The operator || on', scope);
    } else if (ARITHMETIC.test(word) && !(word === '+' && operand(-1).length === 0)) {
      check([operand(-1), operand(1)], 'number', 'Arithmetic on', scope);
    } else if (/^CURRENT_(?:DATE|TIME)$/.test(word) && !isUtc()) {
      const advice = word === 'CURRENT_TIME' ? "time('now', 'localtime')" : LOCAL_DAY;
      throw untranslated(word, `SQLite computes it in UTC; use ${advice}`);
    }
  });
}

/** @param list the nodes within the parentheses */
export function checkCall(call: string, list: Nodes, scope: Scope, editor: StatementEditor): void {
  const values = split(list);
  if (call === 'CAST') {
    checkCast(list, scope);
  } else if (call === 'DATE' && list.length === 1 && list[0]?.kind === 'parameter') {
    editor.convert(list, localDay(scope.database));
  } else if (scope.database === 'mysql' && /^JSON_(?:OBJECT|ARRAY)$/.test(call)) {
    checkJsonValues(call, values, scope, editor);
  } else if (scope.database === 'mysql' && /^JSON_(?:SET|INSERT|REPLACE)$/.test(call)) {
    checkJsonValues(call, values.slice(1), scope, editor);
  } else if (!PRESERVING.test(call) && !isSqliteCall(call, list)) {
    check(values, CONVERSIONS[call] ?? call, `${call}() on`, scope);
  }
}

/** Unconverted, a `Date` is sent as UTC text. Both databases read the parameter as an instant. */
function localDay(database: PortedFrom): (value: unknown) => unknown {
  const declaration = { database, name: 'that DATE() computes', type: 'timestamptz' };
  const time = timestampType(declaration);
  return (value) => {
    const stored = time.operand(value, false);
    return stored instanceof InvalidValue
      ? stored
      : dateType(declaration).operand(time.driverValue(stored), false);
  };
}

function check(operands: readonly Nodes[], operation: string, label: string, scope: Scope): void {
  for (const branch of operands.flatMap(branchesOf)) {
    if (!scope.searched.has(branch[0])) requireSupported(resolve(branch, scope), operation, label);
  }
}

/** SQLite casts to a number if it does not know the type, so a date would become its year. */
function checkCast(list: Nodes, scope: Scope): void {
  const [value = [], words = []] = split(list, 'AS');
  const type = words.map(keyword).join(' ').trim();
  const isText = /CHAR|TEXT|CLOB|BLOB/.test(type);
  if (!isText && !/INT(?!ERVAL)|REAL|FLOAT|DOUBLE|DEC|NUMERIC|SIGNED|BOOL/.test(type)) {
    throw untranslated(
      `CAST(... AS ${type || 'type'})`,
      'SQLite would convert the value to a number; use date(), time() or json() instead, and no cast for a UUID or an enum',
    );
  }
  check([value], isText ? 'text' : 'number', 'CAST() on', scope);
}

/** MySQL's JSON functions keep the type of a value. SQLite's see only a number or a string. */
function checkJsonValues(
  call: string,
  values: readonly Nodes[],
  scope: Scope,
  editor: StatementEditor,
): void {
  const advice =
    "SQLite would store a boolean as a number; write json('true'), json(iif(condition, 'true', 'false')), or -> instead of JSON_EXTRACT()";
  for (const value of values.flatMap(branchesOf)) {
    if (is(value[0], 'JSON')) continue;
    check([value], call, `${call}() on`, scope);
    const isExtract = is(value[0], 'JSON_EXTRACT') && value.length === 2;
    const isCondition = value.some(
      (it) => is(it, 'TRUE', 'FALSE', 'NOT') || COMPARISON.test(keyword(it)),
    );
    if (isExtract || isCondition) throw untranslated(`${call}()`, advice);
    if (value[0]?.kind === 'parameter') editor.convert(value, withoutTypedValues);
  }
}

function withoutTypedValues(value: unknown): unknown {
  return typeof value === 'boolean' || value instanceof Date
    ? new InvalidValue(
        'a JSON function would store a boolean as a number, and a date as UTC text; pass JSON text to json()',
      )
    : value;
}
