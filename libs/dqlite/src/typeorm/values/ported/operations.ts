/** Finds the operators and functions that are applied to a column, and gives them the form of its value that they need. */
import { contentsOf, is, itemsOf, keyword, type Nodes, split } from '../../../sql/sql-tree.js';
import { currentDate } from '../../../timers.js';
import { InvalidValue } from '../parameters.js';
import { roundArithmetic } from './comparisons.js';
import { isSqliteCall, resolve, TEXT_FUNCTION } from '../expression-types.js';
import { INTEGER_BITS } from '../numbers.js';
import type { Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { type Dialect, familyOf, parameterText, type ValueType } from '../value-type.js';
import { operandSql, type Operation, unsupported, type Use } from './stored-forms.js';
import { ARITHMETIC, branchesOf, COMPARISON, isSubquery, operandAt } from '../syntax.js';
import { dateType, isUtc, timestampType } from '../times.js';
import { untranslated } from './untranslated.js';

/** These functions return or count their argument, whatever its form. */
const PRESERVING = /^(?:COALESCE|IFNULL|NULLIF|MIN|MAX|COUNT|LAG|LEAD|(?:FIRST|LAST|NTH)_VALUE)$/;

const USES: Readonly<Record<string, Use>> = {
  AVG: 'number',
  SUM: 'number',
  DATE: 'date',
  TIME: 'time',
  CONCAT: 'concatenation',
  CONCAT_WS: 'concatenation',
  FORMAT: 'concatenation',
};

/** Call it before the conversions of the clause and of its parentheses. */
export function findSearches(nodes: Nodes, scope: Scope): void {
  nodes.forEach((node, at) => {
    if (!is(node, 'LIKE', 'GLOB')) return;
    const [pattern = []] = split(operandAt(nodes, at + 1, 1), 'ESCAPE');
    const left = operandAt(nodes, at - (is(nodes[at - 1], 'NOT') ? 2 : 1), -1);
    for (const value of searchedValues(left)) scope.patterns.set(value[0], pattern);
  });
}

/** Finds `settings` in `LOWER(CAST(settings AS text))`. */
function searchedValues(expression: Nodes): Nodes[] {
  return branchesOf(expression).flatMap((nodes) => {
    if (nodes.length !== 2 || !is(nodes[0], 'CAST', 'LOWER', 'UPPER')) return [nodes];
    return searchedValues(split(contentsOf(nodes[1]), 'AS')[0] ?? []);
  });
}

/** @param nodes one clause. Operators within its parentheses need another call. */
export function convertOperators(nodes: Nodes, scope: Scope, editor: StatementEditor): void {
  nodes.forEach((node, at) => {
    if (!/^CURRENT_(?:DATE|TIME)$/.test(keyword(node)) || isUtc()) return;
    const local = `${is(node, 'CURRENT_DATE') ? 'date' : 'time'}('now', 'localtime')`;
    if (editor.kind === 'view')
      throw untranslated(`${keyword(node)} in a view`, `SQLite computes it in UTC; use ${local}`);
    editor.replace(nodes.slice(at, at + 1), local);
  });
  nodes.forEach((node, at) => {
    const word = keyword(node);
    if (word !== 'LIKE' && word !== '||' && !ARITHMETIC.test(word)) return;
    const kind = ARITHMETIC.test(word) ? 'arithmetic' : 'concatenation';
    const left = operandAt(nodes, at - (is(nodes[at - 1], 'NOT') ? 2 : 1), -1, kind);
    const right = operandAt(nodes, at + 1, 1, kind);
    const apply = (operands: Nodes[], use: Use, label: string): void => {
      const fragment = editor.textOf([...left, node, ...right]);
      convert(operands, { use, label, fragment }, scope, editor);
    };
    // The previous `||` has converted the operand between the two operators.
    const unconverted = is(nodes[at - left.length - 1], '||') ? [] : left;
    if (word === 'LIKE') apply([unconverted], textUse(scope), 'LIKE on');
    else if (word === '||') apply([unconverted, right], 'concatenation', 'The operator || on');
    else if (word !== '+' || left.length > 0) apply([left, right], 'arithmetic', 'Arithmetic on');
  });
}

/** @param call the name of a function, and its parentheses */
export function convertCall(call: Nodes, scope: Scope, editor: StatementEditor): void {
  const [name, list] = [keyword(call[0]), contentsOf(call[1])];
  const values = split(is(list[0], 'DISTINCT') ? list.slice(1) : list);
  const use = USES[name] ?? (TEXT_FUNCTION.test(name) ? textUse(scope) : 'other');
  const operation = { use, label: `${name}() on`, fragment: editor.textOf(call) };
  convertJsonValues(name, values, operation, scope, editor);
  if (PRESERVING.test(name) || isSqliteCall(name, list)) return;
  if (name === 'CAST') {
    convertCast(list, operation, scope, editor);
    return;
  }
  const { type } = resolve(values[0] ?? [], scope);
  // MySQL's function groups the digits of a number. SQLite's takes a format.
  if (name === 'FORMAT' && type && familyOf(type) === 'number')
    throw unsupported(operation.label, type);
  convert(values, operation, scope, editor);
  if (name === 'DATE') {
    const parameters = branchesOf(list).filter(([node]) => node?.kind === 'parameter');
    for (const value of parameters) editor.convert(value, localDay(scope.database));
  } else if (name === 'ROUND' && values[0] !== undefined) {
    roundOperands(values[0], scope, editor);
    // `functions.ts` corrects a call that has digits.
    const { type: declared = 'decimal' } = type?.declaration ?? {};
    if (values.length === 1 && !(declared in INTEGER_BITS) && !/float|double/.test(declared))
      editor.wrap(list, '', ', 0');
  }
}

/** MySQL converts any value to text where it needs that. */
function textUse({ database }: Scope): Use {
  return database === 'mysql' ? 'search' : 'stored';
}

function convert(
  operands: readonly Nodes[],
  operation: Operation,
  scope: Scope,
  editor: StatementEditor,
): void {
  for (const branch of operands.flatMap(branchesOf)) {
    const searched = scope.patterns.get(branch[0]);
    const search = searched && operation.use === 'text' && { use: 'search' as const };
    const pattern = searched && editor.textOf(searched);
    const value = `(${editor.editedTextOf(branch)})`;
    const column = resolve(branch, scope);
    const sql = operandSql(column, value, { ...operation, ...search, pattern }, editor);
    if (sql !== value) editor.replace(branch, ` ${sql} `);
  }
}

/** SQLite casts to a number if it does not know the type, so a date would become its year. It ignores a length. */
function convertCast(list: Nodes, call: Operation, scope: Scope, editor: StatementEditor): void {
  const [value = [], words = []] = split(list, 'AS');
  const type = words.map(keyword).join(' ').trim();
  const isText = /CHAR|TEXT|CLOB|BLOB/.test(type);
  if (!isText && !/INT(?!ERVAL)|REAL|FLOAT|DOUBLE|DEC|NUM|SIGNED|BOOL|^OID$|^YEAR$/.test(type)) {
    throw untranslated(
      `CAST(... AS ${type || 'type'})`,
      'SQLite would convert the value to a number; use date(), time() or json() instead, and no cast for a UUID or an enum',
    );
  }
  const use = isText ? 'text' : type === 'YEAR' ? 'date' : 'number';
  convert([value], { ...call, use }, scope, editor);
  const length = editor.textOf(contentsOf(words.at(-1)));
  const source = resolve(value, scope).type;
  // A text column would lose its collation.
  if (isText && length !== '' && source && familyOf(source) !== 'text')
    editor.wrap(value, ' substr(', `, 1, ${length}) `);
}

/** Makes the sums within the argument of ROUND() exact, because the error of a difference can exceed its last digits. */
function roundOperands(expression: Nodes, scope: Scope, editor: StatementEditor): void {
  expression.forEach((node, at) => {
    const isParentheses = at === 0 || expression[at - 1]?.kind === 'punctuation';
    if (node.kind === 'group' && isParentheses && !isSubquery(node) && !is(node.nodes[0], 'CASE'))
      roundOperands(node.nodes, scope, editor);
  });
  roundArithmetic(expression, scope, editor);
}

/** Unconverted, a `Date` is sent as UTC text. Both databases read the parameter as an instant. */
function localDay(database: Dialect): (value: unknown) => unknown {
  const declaration = { database, name: 'that DATE() computes', type: 'timestamptz' };
  const time = timestampType(declaration);
  return (value) => {
    const stored = time.operand(value === 'now' ? currentDate() : value, false);
    return stored instanceof InvalidValue
      ? stored
      : dateType(declaration).operand(time.driverValue(stored), false);
  };
}

const MODIFYING = /^JSON_(?:SET|INSERT|REPLACE)$/;

/** Converts the arguments that a JSON function adds to a document or an array. SQLite sees only numbers and strings. */
function convertJsonValues(
  name: string,
  values: readonly Nodes[],
  call: Operation,
  scope: Scope,
  editor: StatementEditor,
): void {
  if (MODIFYING.test(name)) {
    const added = values.filter((_, at) => at > 0 && at % 2 === 0).flatMap(branchesOf);
    const array = arrayTypeOf(values[0] ?? [], scope);
    for (const value of added) {
      if (array) editor.convert(value, elementConversion(array));
      else if (scope.database === 'mysql') convertMysqlValue(value, call, scope, editor);
    }
  } else if (scope.database === 'mysql' && /^JSON_(?:OBJECT|ARRAY)$/.test(name)) {
    for (const value of values.flatMap(branchesOf)) convertMysqlValue(value, call, scope, editor);
  }
}

/** Finds the type of `tags` in `json_insert(coalesce(tags, '[]'), ...)`. */
function arrayTypeOf(expression: Nodes, scope: Scope): ValueType | undefined {
  const types = branchesOf(expression).map((nodes) =>
    MODIFYING.test(keyword(nodes[0]))
      ? arrayTypeOf(itemsOf(nodes[1])[0] ?? [], scope)
      : resolve(nodes, scope).type,
  );
  return types.find((type) => type && familyOf(type) === 'array');
}

function elementConversion(array: ValueType): (value: unknown) => unknown {
  return (value) => {
    const stored = typeof value === 'function' ? value : array.encode([value]);
    return typeof stored === 'string' ? jsonValue((JSON.parse(stored) as unknown[])[0]) : stored;
  };
}

/** MySQL's JSON functions keep the type of a value. */
function convertMysqlValue(
  value: Nodes,
  call: Operation,
  scope: Scope,
  editor: StatementEditor,
): void {
  if (is(value[0], 'JSON')) return;
  operandSql(resolve(value, scope), '', { ...call, use: 'embedding' }, editor);
  if (value.some((it) => is(it, 'TRUE', 'FALSE', 'NOT') || COMPARISON.test(keyword(it)))) {
    throw untranslated(
      call.fragment.replace(/\(.*/s, '()'),
      "SQLite would store a boolean as a number; write json('true'), or json(iif(condition, 'true', 'false'))",
    );
  }
  keepExtractedType(value, editor);
  if (value[0]?.kind === 'parameter') editor.convert(value, jsonValue);
}

/** SQLite's JSON_EXTRACT() returns a boolean as a number, and a string without its quotes. */
export function keepExtractedType(value: Nodes, editor: StatementEditor): void {
  const parts = is(value[0], 'JSON_EXTRACT') && value.length === 2 ? itemsOf(value[1]) : [];
  if (parts.length !== 2) return;
  editor.replace(value, `(${parts.map((it) => `(${editor.editedTextOf(it)})`).join(' -> ')})`);
}

/** A function stands for its SQL. MySQL's driver sends a `Date` as local text. */
function jsonValue(value: unknown): unknown {
  if (typeof value === 'boolean') return () => `json('${value}')`;
  const declaration = { database: 'mysql', name: '', type: 'json' } as const;
  return value instanceof Date ? (parameterText(value, declaration) ?? value) : value;
}
