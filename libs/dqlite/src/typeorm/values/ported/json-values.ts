/** Converts the values that a JSON function adds to a document or an array. SQLite sees only numbers and strings. */
import { is, itemsOf, keyword, type Nodes } from '../../../sql/sql-tree.js';
import { resolve } from '../expression-types.js';
import type { Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { type Operation, operandSql } from './stored-forms.js';
import { branchesOf, COMPARISON } from '../syntax.js';
import { untranslated } from './untranslated.js';
import { familyOf, parameterText, type ValueType } from '../value-type.js';

const MODIFYING = /^JSON_(?:SET|INSERT|REPLACE)$/;

/** @param values all arguments of the call */
export function convertJsonValues(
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
