/** Converts the values that a statement compares directly with a column. */
import { InvalidValue } from '../parameters.js';
import { requireOrdered } from './ordering.js';
import type { Scope } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import { itemsOf, keyword, type Nodes, type SqlNode } from './syntax.js';

const COMPARISON = /^(?:==?|!=|<>|[<>]=?|IS|IN|BETWEEN|LIKE)$/;
const BY_ORDER = /^(?:[<>]=?|BETWEEN)$/;

/** What ends the operand of a comparison within one clause. */
const BOUNDARY =
  /^(?:,|AND|OR|NOT|ON|BY|AS|ASC|DESC|CASE|WHEN|THEN|ELSE|END|DISTINCT|FROM|INNER|LEFT|CROSS|JOIN|DO)$/;

/** @param nodes one clause. Comparisons within its parentheses need another call. */
export function convertComparisons(nodes: Nodes, scope: Scope, editor: StatementEditor): void {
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
    const others = operator === 'IN' ? itemsOf(right[0]) : [right];
    if (operator === 'BETWEEN') others.push(operandAt(nodes, next + right.length + 1, 1));
    convertOperands([left, ...others], BY_ORDER.test(operator), scope, editor);
  });
}

/** The first operand that is a column determines the type of the others. */
function convertOperands(
  operands: readonly Nodes[],
  isByOrder: boolean,
  scope: Scope,
  editor: StatementEditor,
): void {
  const rows = operands.map((operand) => (isRow(operand) ? itemsOf(operand[0]) : [operand]));
  rows[0]?.forEach((_, at) => {
    const values = rows.map((row) => row[at] ?? []);
    const type = values.map((value) => scope.resolve(value).type).find(Boolean);
    if (type === undefined) return;
    if (isByOrder) requireOrdered(type);
    const { isWrite } = editor;
    for (const value of values) editor.convert(value, (it) => type.operand(it, isWrite));
  });
}

/** Such as `(i.at, i.id)` in keyset pagination. */
function isRow([first, second]: Nodes): boolean {
  return first?.kind === 'group' && second === undefined && keyword(first.nodes[0]) !== 'SELECT';
}

function operandAt(nodes: Nodes, start: number, step: 1 | -1): Nodes {
  const operand: SqlNode[] = [];
  for (let at = start; ; at += step) {
    const node = nodes[at];
    // A property may be named like a keyword, as in `i.end`.
    if (node === undefined || (BOUNDARY.test(keyword(node)) && keyword(nodes[at - 1]) !== '.'))
      break;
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
