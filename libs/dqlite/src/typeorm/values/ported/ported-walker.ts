/** Applies the conversions of `portedFrom` wherever a statement compares, assigns, sorts or returns a column. */
import { type Group, keyword, type Nodes, split } from '../../../sql/sql-tree.js';
import { NOW } from '../column-types.js';
import { sqliteCollation } from '../mapped-types.js';
import { exactTotalSql } from '../numbers.js';
import { AssignmentWalker } from './assignments.js';
import { adjustOrder, convertComparisons, requireOrdered } from './comparisons.js';
import { resolve } from '../expression-types.js';
import { toRowCount } from './limits.js';
import { convertCall, convertOperators, findSearches } from './operations.js';
import { type Columns, type Scope, UNKNOWN } from '../scope.js';
import { identifier, isSubquery } from '../syntax.js';

export class PortedWalker extends AssignmentWalker {
  protected override visitClause(name: string, nodes: Nodes, scope: Scope): void {
    super.visitClause(name, nodes, scope);
    if (name === 'LIMIT') for (const node of nodes) this.editor.convert([node], toRowCount);
    if (name !== 'ORDER') return;
    for (const term of split(nodes.slice(1))) adjustOrder(term, scope, this.editor);
  }

  protected override visitExpressions(nodes: Nodes, scope: Scope): void {
    findSearches(nodes, scope);
    super.visitExpressions(nodes, scope);
  }

  protected convertExpressions(nodes: Nodes, scope: Scope): void {
    convertOperators(nodes, scope, this.editor);
    convertComparisons(nodes, scope, this.editor);
  }

  /** MySQL evaluates the assignments from left to right, so an expression sees the new values of earlier ones. */
  protected override checkUpdate(assignments: readonly Nodes[], { database }: Scope): void {
    if (database !== 'mysql') return;
    const assigned = new Set<string | undefined>();
    for (const assignment of assignments) {
      const [column, , ...value] = assignment;
      const name = columnNamesIn(value).find((it) => assigned.has(it) && it !== identifier(column));
      if (name !== undefined) {
        const reason = `SQLite reads the old value of ${name}; repeat its new value here, or use two updates`;
        this.editor.addDifference(this.editor.textOf(assignment), reason);
      }
      // Skip the assignments for `onUpdate`, which precede those of the application.
      if (this.editor.textOf(value) !== NOW) assigned.add(identifier(column));
    }
  }

  protected override convertCall(nodes: Nodes, argument: Nodes, scope: Scope): void {
    const [call = '', , next = ''] = nodes.map(keyword);
    convertCall(nodes.slice(0, 2), scope, this.editor);
    const { type } = /^(?:MIN|MAX|SUM|AVG)$/.test(call) ? resolve(argument, scope) : UNKNOWN;
    if (type === undefined) return;
    if (call !== 'SUM' && call !== 'AVG') {
      requireOrdered(type);
    } else if (!/^(?:OVER|FILTER)$/.test(next) && keyword(argument[0]) !== 'DISTINCT') {
      const value = `(${this.editor.editedTextOf(argument)})`;
      const exact = exactTotalSql(call, value, type.declaration);
      if (exact !== undefined) this.editor.replace(nodes.slice(0, 2), exact);
    }
  }

  /** SQLite does not pass the collation of a column through a subquery that yields one value. */
  protected override convertSubquery(
    subquery: Group,
    [{ origin } = UNKNOWN, other]: Columns,
  ): void {
    if (other !== undefined || origin === undefined) return;
    if (sqliteCollation(origin) === 'NOCASE') this.editor.wrap([subquery], '', ' COLLATE NOCASE ');
  }
}

/** The names in an expression, without those of its functions and subqueries. */
function columnNamesIn(nodes: Nodes): string[] {
  return nodes.flatMap((node, at) => {
    if (node.kind === 'group') return isSubquery(node) ? [] : columnNamesIn(node.nodes);
    return nodes[at + 1]?.kind === 'group' && node.kind === 'word' ? [] : (identifier(node) ?? []);
  });
}
