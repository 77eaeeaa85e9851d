/** Converts the values that a statement compares directly with a column. */
import { itemsOf, keyword, type Nodes, type SqlNode } from '../../client/sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { isArithmetic, resolve } from './expression-types.js';
import { EXACT_DIGITS } from './numbers.js';
import { requireOrdered } from './ordering.js';
import type { Scope } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import { branchesOf, isSubquery, partsOfCase } from './syntax.js';
import type { ValueType } from './value-type.js';

const COMPARISON = /^(?:==?|!=|<>|[<>]=?|IS|IN|BETWEEN|LIKE)$/;
const BY_ORDER = /^(?:[<>]=?|BETWEEN)$/;

/** What ends the operand of a comparison within one clause. */
const BOUNDARY =
  /^(?:,|AND|OR|NOT|ON|BY|AS|ASC|DESC|CASE|WHEN|THEN|ELSE|NULLS|DISTINCT|FROM|INNER|LEFT|RIGHT|FULL|CROSS|JOIN)$/;

/** @param nodes one clause. Comparisons within its parentheses need another call. */
export function convertComparisons(nodes: Nodes, scope: Scope, editor: StatementEditor): void {
  if (keyword(nodes[0]) === 'CASE' && keyword(nodes[1]) !== 'WHEN') {
    convertOperands(partsOfCase(nodes, /CASE|WHEN/), '=', scope, editor);
  }
  nodes.forEach((node, at) => {
    const operator = keyword(node);
    if (!COMPARISON.test(operator)) return;
    const left = operandAt(nodes, at - (keyword(nodes[at - 1]) === 'NOT' ? 2 : 1), -1);
    let next = at + 1;
    while (/^(?:NOT|DISTINCT|FROM)$/.test(keyword(nodes[next]))) next += 1;
    const right = operandAt(nodes, next, 1);
    if (operator === 'LIKE') {
      editor.convert(right, withoutEscapes);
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
    const type = typeOf(values.find(typeOf) ?? branches.find((it) => resolve(it, scope).name));
    if (type === undefined) return;
    if (BY_ORDER.test(operator)) requireOrdered(type);
    const conversion = operandConversion(type, editor.isWrite);
    const parameters = branches.filter(([node]) => node?.kind === 'parameter');
    for (const value of new Set([...values, ...parameters]))
      editor.convert(value, conversion, expands);
    for (const value of branches.filter(isArithmetic)) roundDecimal(value, typeOf(value), editor);
  });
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

function operandAt(nodes: Nodes, start: number, step: 1 | -1): Nodes {
  const operand: SqlNode[] = [];
  for (let at = start; ; at += step) {
    const node = nodes[at];
    if (node === undefined || BOUNDARY.test(keyword(node))) break;
    operand.push(node);
  }
  return step === 1 ? operand : operand.toReversed();
}

/** A pattern that is followed by ESCAPE is not a single node, and is therefore not checked. */
function withoutEscapes(pattern: unknown): unknown {
  return typeof pattern === 'string' && pattern.includes('\\')
    ? new InvalidValue(
        "a backslash does not escape in SQLite's LIKE; use Like(), or add ESCAPE '\\'",
      )
    : pattern;
}
