/** Converts the values that a statement compares directly with a column, or rejects the comparison. */
import { itemsOf, keyword, type Nodes } from '../../client/sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { isArithmetic, resolve } from './expression-types.js';
import { EXACT_DIGITS } from './numbers.js';
import { requireOrdered } from './ordering.js';
import type { Scope } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import { familyOf, isEncoded, isUtc, unsupported } from './stored-forms.js';
import { branchesOf, COMPARISON, isSubquery, operandAt, partsOfCase } from './syntax.js';
import { onlyWords, wordSearch } from './word-search.js';
import type { ValueType } from './value-type.js';

const BY_ORDER = /^(?:[<>]=?|BETWEEN)$/;

/** @param nodes one clause. Comparisons within its parentheses need another call. */
export function convertComparisons(nodes: Nodes, scope: Scope, editor: StatementEditor): void {
  if (keyword(nodes[0]) === 'CASE' && keyword(nodes[1]) !== 'WHEN') {
    convertOperands(partsOfCase(nodes, /CASE|WHEN/), '=', scope, editor);
  }
  nodes.forEach((node, at) => {
    const operator = keyword(node);
    if (operator === 'NULLIF') convertOperands(itemsOf(nodes[at + 1]), '=', scope, editor);
    if (!COMPARISON.test(operator)) return;
    const left = operandAt(nodes, at - (keyword(nodes[at - 1]) === 'NOT' ? 2 : 1), -1);
    let next = at + 1;
    while (/^(?:NOT|DISTINCT|FROM)$/.test(keyword(nodes[next]))) next += 1;
    const right = operandAt(nodes, next, 1);
    if (operator === 'LIKE') {
      const search = wordSearch(left, right, scope);
      editor.convert(search?.pattern ?? right, search ? onlyWords : withoutEscapes);
      return;
    }
    const others = operator === 'IN' && isList(right) ? itemsOf(right[0]) : [right];
    if (operator === 'BETWEEN') others.push(operandAt(nodes, next + right.length + 1, 1));
    convertOperands([left, ...others], operator, scope, editor);
  });
}

/** The first operand with a known type determines the type of the others. */
function convertOperands(
  operands: readonly Nodes[],
  operator: string,
  scope: Scope,
  editor: StatementEditor,
): void {
  // MySQL's driver expands the array in `IN (:ids)`.
  const expands = scope.database === 'mysql' && operator === 'IN' && operands.length === 2;
  const rows = operands.map((operand) => (isList(operand) ? itemsOf(operand[0]) : [operand]));
  rows[0]?.forEach((_, at) => {
    const values = rows.map((row) => row[at] ?? []);
    const branches = values.flatMap(branchesOf);
    const typeOf = (value: Nodes = []): ValueType | undefined => resolve(value, scope).type;
    const type =
      encodedType(branches, scope, editor) ??
      typeOf(values.find(typeOf) ?? branches.find((it) => resolve(it, scope).name));
    if (type === undefined) return;
    if (BY_ORDER.test(operator)) requireOrdered(type);
    const conversion = operandConversion(type, editor.isWrite);
    const constants = branches.filter(([node]) => node?.kind === 'parameter' || isEncoded(type));
    for (const value of new Set([...values, ...constants]))
      editor.convert(value, conversion, expands);
    for (const value of branches.filter(isArithmetic)) roundDecimal(value, typeOf(value), editor);
  });
}

/**
 * The type of an operand whose stored form can be compared only with that of its own family.
 *
 * @throws DqliteError `MISUSE` if another operand belongs to a different family
 */
function encodedType(
  operands: readonly Nodes[],
  scope: Scope,
  editor: StatementEditor,
): ValueType | undefined {
  const columns = operands.map((nodes) => ({ nodes, ...resolve(nodes, scope) }));
  const encoded = columns.find(({ type }) => isEncoded(type))?.type;
  if (encoded === undefined) return undefined;
  for (const { nodes, type, isSqlite } of columns) {
    if (type === undefined || isSqlite || nodes[0]?.kind === 'number') continue;
    const [family, wanted] = [familyOf(type), familyOf(encoded)];
    if (family === 'date' && wanted === 'timestamp' && isUtc()) {
      editor.wrap(nodes, ' (', " || ' 00:00:00.000') ");
    } else if (family !== wanted) {
      throw unsupported(`Comparing a ${family} value with`, encoded);
    }
  }
  return encoded;
}

/** As floats, `0.3 - 0.1` is less than 0.2. */
function roundDecimal(value: Nodes, type: ValueType | undefined, editor: StatementEditor): void {
  const scale = type?.declaration.scale;
  if (scale && scale <= EXACT_DIGITS)
    editor.wrap(value, ' round((', `) * 1e${scale}) / 1e${scale} `);
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function operandConversion(type: ValueType, isWrite: boolean): (value: unknown) => unknown {
  return (value) => type.operand(value, isWrite);
}

/** The operand of IN, or a row such as `(i.at, i.id)` in keyset pagination. */
function isList([first, second]: Nodes): boolean {
  return (
    first?.kind === 'group' &&
    second === undefined &&
    !isSubquery(first) &&
    keyword(first.nodes[0]) !== 'CASE'
  );
}

/** A pattern that is followed by ESCAPE is not a single node, and is therefore not checked. */
function withoutEscapes(pattern: unknown): unknown {
  return typeof pattern === 'string' && pattern.includes('\\')
    ? new InvalidValue(
        "a backslash does not escape in SQLite's LIKE; use Like(), or add ESCAPE '\\'",
      )
    : pattern;
}
