/** Finds the places where a statement compares, assigns, sorts or returns a column. */
import { type Group, is, itemsOf, keyword, type Nodes, split } from '../../client/sql/sql-tree.js';
import { sqliteCollation } from '../dialects/types.js';
import { exactTotalSql } from './aggregates.js';
import {
  addOmitted,
  convertAssignment,
  convertInsertedRows,
  convertSelectedValues,
} from './assignments.js';
import { convertComparisons } from './comparisons.js';
import { commonType, resolve } from './expression-types.js';
import { toRowCount } from './limits.js';
import { convertCall, convertOperators, findSearches } from './operations.js';
import { adjustOrder, requireOrdered } from './ordering.js';
import { columnNamed, type Columns, Scope, UNKNOWN } from './scope.js';
import { selectedColumns } from './select-list.js';
import type { StatementEditor } from './statement-editor.js';
import { clausesOf, identifier, isFunctionName, isSubquery } from './syntax.js';

const NOT_AN_ALIAS = /^(?:ON|USING|INNER|LEFT|RIGHT|FULL|CROSS|NATURAL|DEFAULT)$/;

/** It changes the parts of an expression before the whole, as the editor requires. */
export class StatementWalker {
  constructor(private readonly editor: StatementEditor) {}

  /**
   * Visits a statement or a subquery, and returns the columns of its result.
   *
   * @param define is called after each part of a UNION, because the next part of a recursive query reads the result
   */
  visit(nodes: Nodes, outer: Scope, define?: (results: Columns) => void): Columns {
    const shared = new Scope(outer.database, outer);
    const isInsert = nodes.some((node) => keyword(node) === 'INTO');
    let results: Columns = [];
    for (const part of isInsert ? [nodes] : split(nodes, /^(?:UNION|INTERSECT|EXCEPT)$/)) {
      results = this.visitQuery(part, shared, results);
      define?.(results);
    }
    return results;
  }

  /** @param earlier the result of the preceding parts of a UNION */
  private visitQuery(query: Nodes, outer: Scope, earlier: Columns): Columns {
    const scope = new Scope(outer.database, outer);
    scope.isCompound = earlier.length > 0;
    const clauses = clausesOf(query);
    for (const [name, nodes] of clauses) {
      if (name === 'WITH') this.addCommonTables(nodes, outer);
      if (name === 'INTO') this.addSources(nodes.slice(0, 3), scope, false);
      if (name === 'FROM' || name === 'UPDATE') this.addSources(nodes, scope, false);
    }
    const [target] = scope.sources.values();
    for (const [name, nodes] of clauses) {
      if (name === 'INTO') {
        this.visitInsert(nodes, target, outer);
      } else if (name === 'SET') {
        for (const assignment of split(nodes)) this.visitAssignment(assignment, target, scope);
      } else if (name !== 'WITH') {
        this.visitClause(name, nodes, scope);
      }
      if (name !== 'SELECT' && name !== 'RETURNING') continue;
      const own = selectedColumns(nodes, scope, this.editor);
      scope.results = scope.isCompound
        ? earlier.map((column, at) => ({
            ...UNKNOWN,
            name: column.name,
            type: commonType([column, own[at] ?? UNKNOWN], scope.database),
          }))
        : own;
    }
    return scope.results;
  }

  /** @param into the table, the list of columns, and VALUES or a query */
  private visitInsert(into: Nodes, table: Columns | undefined, scope: Scope): void {
    const start = into.findIndex((node) => /^(?:VALUES|SELECT|WITH)$/.test(keyword(node)));
    const columns = itemsOf(into[start - 1]).map(
      ([name]) => columnNamed(table, identifier(name)) ?? UNKNOWN,
    );
    const rows = into.slice(start);
    if (keyword(rows[0]) === 'VALUES') {
      for (const row of rows) {
        itemsOf(row).forEach((value, at) => {
          this.visitExpressions(value, scope);
          convertAssignment(columns[at], value, 'NULL', scope, this.editor);
        });
      }
    } else {
      convertSelectedValues(columns, rows, this.editor);
      convertInsertedRows(columns, this.visit(rows, scope), rows, this.editor);
    }
    // Without a list, the rows have a value for every column.
    if (columns.length === 0 && !is(into[start - 1], 'DEFAULT')) return;
    const omitted = table?.filter(({ name }) => !columnNamed(columns, name?.toLowerCase()));
    addOmitted(omitted ?? [], into.slice(start - 1), this.editor);
  }

  private visitAssignment(assignment: Nodes, table: Columns | undefined, scope: Scope): void {
    const column = columnNamed(table, identifier(assignment[0]));
    const value = assignment.slice(2);
    this.visitExpressions(value, scope);
    const previous = this.editor.textOf(assignment.slice(0, 1));
    convertAssignment(column, value, previous, scope, this.editor);
  }

  private visitClause(name: string, nodes: Nodes, scope: Scope): void {
    // Leave the target of an upsert unchanged, because it must have the text of its index.
    if (name === 'CONFLICT') return;
    this.visitExpressions(nodes, scope);
    if (name === 'LIMIT') for (const node of nodes) this.editor.convert([node], toRowCount);
    if (name !== 'ORDER') return;
    for (const term of split(nodes.slice(1))) adjustOrder(term, scope, this.editor);
  }

  private visitExpressions(nodes: Nodes, scope: Scope): void {
    findSearches(nodes, scope);
    nodes.forEach((node, at) => {
      if (node.kind !== 'group') return;
      if (isSubquery(node)) {
        // A subquery that fills its parentheses may be the list of an IN.
        const isValue = nodes.length > 1 && !is(nodes[at - 1], 'IN', 'EXISTS');
        if (!scope.subqueries.has(node)) this.visitOperand(node, isValue, scope);
        return;
      }
      // Windows and filters have clauses too.
      for (const [name, inner] of clausesOf(node.nodes)) this.visitClause(name, inner, scope);
      if (isFunctionName(nodes[at - 1]))
        this.visitCall(nodes.slice(at - 1, at + 2), node.nodes, scope);
    });
    convertOperators(nodes, scope, this.editor);
    convertComparisons(nodes, scope, this.editor);
  }

  /** @param nodes the name of the function, its parentheses, and the next node */
  private visitCall(nodes: Nodes, argument: Nodes, scope: Scope): void {
    const [call = '', , next = ''] = nodes.map(keyword);
    convertCall(nodes.slice(0, 2), scope, this.editor);
    const { type } = /^(?:MIN|MAX|SUM|AVG)$/.test(call) ? resolve(argument, scope) : UNKNOWN;
    if (type === undefined) return;
    if (call !== 'SUM' && call !== 'AVG') {
      requireOrdered(type);
    } else if (!/^(?:OVER|FILTER)$/.test(next) && keyword(argument[0]) !== 'DISTINCT') {
      const exact = exactTotalSql(
        call,
        `(${this.editor.editedTextOf(argument)})`,
        type.declaration,
      );
      if (exact !== undefined) this.editor.replace(nodes.slice(0, 2), exact);
    }
  }

  /** SQLite does not pass the collation of a column through a subquery that yields one value. */
  private visitOperand(subquery: Group, isValue: boolean, scope: Scope): void {
    const [{ origin } = UNKNOWN, other] = this.visitSubquery(subquery, scope);
    if (!isValue || other !== undefined || origin === undefined) return;
    if (sqliteCollation(origin) === 'NOCASE') this.editor.wrap([subquery], '', ' COLLATE NOCASE ');
  }

  private visitSubquery(group: Group, scope: Scope): Columns {
    const columns = scope.subqueries.get(group) ?? this.visit(group.nodes, scope);
    scope.subqueries.set(group, columns);
    return columns;
  }

  private addCommonTables(clause: Nodes, scope: Scope): void {
    for (const definition of split(keyword(clause[0]) === 'RECURSIVE' ? clause.slice(1) : clause)) {
      const names = itemsOf(definition[1]).map(([name]) =>
        name?.kind === 'quoted' ? name.text : identifier(name),
      );
      const query = definition.findLast((node) => node.kind === 'group');
      this.visit(query?.nodes ?? [], scope, (results) => {
        const columns = results.map((it, at) => ({ ...it, name: names[at] ?? it.name }));
        scope.tables.set(identifier(definition[0]) ?? '', () => columns);
      });
    }
  }

  /** @param isJoined whether an outer join may make every column NULL */
  private addSources(clause: Nodes, scope: Scope, isJoined: boolean): void {
    const isOptional = isJoined || clause.some((node) => /^(?:RIGHT|FULL)$/.test(keyword(node)));
    split(clause, /^(?:,|JOIN)$/).forEach(([table, ...rest], at) => {
      if (table === undefined) return;
      if (table.kind === 'group' && !isSubquery(table)) {
        // A nested join, or a subquery in a second pair of parentheses.
        this.addSources([...table.nodes, ...rest], scope, true);
        return;
      }
      const name = identifier(table) ?? '';
      const columns = table.kind === 'group' ? this.visitSubquery(table, scope) : scope.table(name);
      const next = rest[keyword(rest[0]) === 'AS' ? 1 : 0];
      const alias = (NOT_AN_ALIAS.test(keyword(next)) ? undefined : identifier(next)) ?? name;
      scope.sources.set(
        alias,
        isOptional || at > 0 ? columns?.map((it) => ({ ...it, isNullable: true })) : columns,
      );
    });
  }
}
