/** Resolves the names in a statement, and passes its expressions and assignments to the conversions of a subclass. */
import { type Group, is, itemsOf, keyword, type Nodes, split } from '../../sql/sql-tree.js';
import { foldName } from '../../sql/sql-names.js';
import { commonType } from './expression-types.js';
import { type Column, columnNamed, type Columns, Scope, UNKNOWN } from './scope.js';
import { selectedColumns } from './select-list.js';
import type { StatementEditor } from './statement-editor.js';
import { clausesOf, identifier, isFunctionName, isSubquery } from './syntax.js';

const NOT_AN_ALIAS = /^(?:ON|USING|INNER|LEFT|RIGHT|FULL|CROSS|NATURAL|DEFAULT)$/;

/** It changes the parts of an expression before the whole, as the editor requires. */
export abstract class StatementWalker {
  constructor(protected readonly editor: StatementEditor) {}

  /** @param nodes one clause, whose parentheses have been visited */
  protected abstract convertExpressions(nodes: Nodes, scope: Scope): void;

  /** @param previous SQL for the value that is replaced */
  protected abstract convertAssignment(
    column: Column | undefined,
    value: Nodes,
    previous: string,
    scope: Scope,
  ): void;

  /** Visits the query of INSERT ... SELECT. */
  protected abstract visitInsertedQuery(columns: Columns, query: Nodes, scope: Scope): void;

  /** @param nodes the name of the function, its parentheses, and the next node */
  protected convertCall?(nodes: Nodes, argument: Nodes, scope: Scope): void;

  /** Is called for a subquery that is used as a value. */
  protected convertSubquery?(subquery: Group, columns: Columns): void;

  protected checkUpdate?(assignments: readonly Nodes[], scope: Scope): void;

  /** @param insert the list of columns and the rows, or DEFAULT VALUES */
  protected addOmitted?(omitted: Columns, insert: Nodes): void;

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
    scope.clauses = clauses;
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
        if (clauses.some(([it]) => it === 'UPDATE')) this.checkUpdate?.(split(nodes), scope);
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
          this.convertAssignment(columns[at], value, 'NULL', scope);
        });
      }
    } else {
      this.visitInsertedQuery(columns, rows, scope);
    }
    // Without a list, the rows have a value for every column.
    if (columns.length === 0 && !is(into[start - 1], 'DEFAULT')) return;
    const omitted = table?.filter(({ name = '' }) => !columnNamed(columns, foldName(name)));
    this.addOmitted?.(omitted ?? [], into.slice(start - 1));
  }

  private visitAssignment(assignment: Nodes, table: Columns | undefined, scope: Scope): void {
    const column = columnNamed(table, identifier(assignment[0]));
    const value = assignment.slice(2);
    this.visitExpressions(value, scope);
    const previous = this.editor.textOf(assignment.slice(0, 1));
    this.convertAssignment(column, value, previous, scope);
  }

  protected visitClause(name: string, nodes: Nodes, scope: Scope): void {
    // Leave the target of an upsert unchanged, because it must have the text of its index.
    if (name !== 'CONFLICT') this.visitExpressions(nodes, scope);
  }

  protected visitExpressions(nodes: Nodes, scope: Scope): void {
    nodes.forEach((node, at) => {
      if (node.kind !== 'group') return;
      if (isSubquery(node)) {
        // A subquery that fills its parentheses may be the list of an IN.
        const isValue = nodes.length > 1 && !is(nodes[at - 1], 'IN', 'EXISTS');
        if (scope.subqueries.has(node)) return;
        const columns = this.visitSubquery(node, scope);
        if (isValue) this.convertSubquery?.(node, columns);
        return;
      }
      // Windows and filters have clauses too.
      for (const [name, inner] of clausesOf(node.nodes)) this.visitClause(name, inner, scope);
      if (isFunctionName(nodes[at - 1]))
        this.convertCall?.(nodes.slice(at - 1, at + 2), node.nodes, scope);
    });
    this.convertExpressions(nodes, scope);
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
      scope.tableNames.set(alias, name);
      scope.sources.set(
        alias,
        isOptional || at > 0 ? columns?.map((it) => ({ ...it, isNullable: true })) : columns,
      );
    });
  }
}
