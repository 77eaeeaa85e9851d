/** Finds the places where a statement compares, assigns, sorts or returns a column. */
import { quoted } from '../read-back.js';
import { exactTotalSql } from './aggregates.js';
import { convertAssignment } from './assignments.js';
import { convertComparisons } from './comparisons.js';
import { adjustOrder, requireOrdered } from './ordering.js';
import { type Column, type Columns, Scope } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import {
  clausesOf,
  type Group,
  identifier,
  itemsOf,
  keyword,
  type Nodes,
  split,
} from './syntax.js';

const NOT_AN_ALIAS = /^(?:ON|USING|INNER|LEFT|RIGHT|FULL|CROSS|NATURAL|DEFAULT)$/;

export class StatementWalker {
  /** The result columns of the groups that were visited. */
  private readonly visited = new Map<Group, Columns>();

  constructor(private readonly editor: StatementEditor) {}

  /** Visits a statement, a subquery or an expression. @returns the columns of its result */
  visit(nodes: Nodes, outer: Scope): Columns {
    const shared = new Scope(outer.database, outer);
    const [first] = split(nodes, /^(?:UNION|INTERSECT|EXCEPT)$/).map((part) =>
      this.visitQuery(part, shared),
    );
    return first ?? new Map();
  }

  private visitGroup(group: Group, scope: Scope): Columns {
    const columns = this.visited.get(group) ?? this.visit(group.nodes, scope);
    this.visited.set(group, columns);
    return columns;
  }

  private visitQuery(query: Nodes, outer: Scope): Columns {
    const scope = new Scope(outer.database, outer);
    const clauses = clausesOf(query);
    for (const [name, nodes] of clauses) {
      if (name === 'WITH') this.addCommonTables(nodes, outer);
      if (/^(?:FROM|INTO|UPDATE)$/.test(name)) this.addSources(nodes, scope, false);
    }
    const [target] = scope.sources.values();
    const inserted = itemsOf(clauses.find(([name]) => name === 'INTO')?.[1].at(-1));
    for (const [name, nodes] of clauses) {
      if (name === 'SET') {
        for (const assignment of split(nodes)) this.visitAssignment(assignment, target, scope);
        continue;
      }
      if (name === 'SELECT' || name === 'RETURNING') {
        const list = keyword(nodes[0]) === 'DISTINCT' ? nodes.slice(1) : nodes;
        for (const item of split(list)) this.addResult(item, scope);
      } else if (name === 'ORDER' && scope.sources.size > 0) {
        for (const term of split(nodes.slice(1))) adjustOrder(term, scope, this.editor);
      } else if (name === 'VALUES') {
        const columns = inserted.map(([column]) => target?.get(identifier(column) ?? ''));
        for (const [row] of split(nodes)) {
          itemsOf(row).forEach((it, at) => convertAssignment(columns[at], it, 'NULL', this.editor));
        }
      }
      this.visitExpressions(nodes, scope);
    }
    return scope.results;
  }

  private visitAssignment(assignment: Nodes, table: Columns | undefined, scope: Scope): void {
    const column = table?.get(identifier(assignment[0]) ?? '');
    const value = assignment.slice(2);
    convertAssignment(column, value, this.editor.textOf(assignment.slice(0, 1)), this.editor);
    this.visitExpressions(value, scope);
  }

  private visitExpressions(nodes: Nodes, scope: Scope): void {
    convertComparisons(nodes, scope, this.editor);
    nodes.forEach((node, at) => {
      if (node.kind !== 'group') return;
      this.visitGroup(node, scope);
      const call = keyword(nodes[at - 1]);
      const { type } = scope.resolve(node.nodes);
      if (type === undefined) return;
      if (call === 'MIN' || call === 'MAX') requireOrdered(type);
      if ((call !== 'SUM' && call !== 'AVG') || /^(?:OVER|FILTER)$/.test(keyword(nodes[at + 1])))
        return;
      const exact = exactTotalSql(call, this.editor.textOf(node.nodes), type.declaration);
      if (exact !== undefined) this.editor.replace(nodes.slice(at - 1, at + 1), exact);
    });
  }

  private addCommonTables(clause: Nodes, scope: Scope): void {
    for (const definition of split(keyword(clause[0]) === 'RECURSIVE' ? clause.slice(1) : clause)) {
      const query = definition.findLast((node) => node.kind === 'group');
      // A list of column names replaces those of the query.
      const isKnown = query !== undefined && keyword(definition[1]) === 'AS';
      scope.tables.set(
        identifier(definition[0]) ?? '',
        isKnown ? this.visitGroup(query, scope) : new Map(),
      );
    }
  }

  /** @param isJoined whether an outer join may make every column NULL */
  private addSources(clause: Nodes, scope: Scope, isJoined: boolean): void {
    split(clause, /^(?:,|JOIN)$/).forEach(([table, ...rest], at) => {
      if (table === undefined) return;
      if (table.kind === 'group' && table.nodes[0]?.kind === 'quoted') {
        // TypeORM puts an inner join in parentheses if it follows a left join.
        this.addSources(table.nodes, scope, true);
        return;
      }
      const name = identifier(table) ?? '';
      const columns = table.kind === 'group' ? this.visitGroup(table, scope) : scope.table(name);
      const next = rest[keyword(rest[0]) === 'AS' ? 1 : 0];
      const alias = (NOT_AN_ALIAS.test(keyword(next)) ? undefined : identifier(next)) ?? name;
      scope.sources.set(alias, columns && (isJoined || at > 0) ? allNullable(columns) : columns);
    });
  }

  private addResult(item: Nodes, scope: Scope): void {
    const last = item.at(-1);
    if (keyword(last) === '*') {
      const sources = [...scope.sources].filter(
        ([alias]) => item.length === 1 || alias === identifier(item[0]),
      );
      for (const [name, column] of sources.flatMap(([, columns = []]) => [...columns])) {
        scope.results.set(name, { ...column, expression: undefined });
      }
      return;
    }
    const expression = withoutAlias(item);
    const [first] = expression;
    const isSubquery =
      expression.length === 1 && first?.kind === 'group' && keyword(first.nodes[0]) === 'SELECT';
    const column = isSubquery
      ? onlyColumn(this.visitGroup(first, scope))
      : scope.resolve(expression);
    const name =
      expression === item
        ? (column.name ?? this.nameCall(item, scope))
        : this.aliasOf(item.slice(-1), scope);
    scope.results.set(name.toLowerCase(), { ...column, name, expression });
  }

  /** PostgreSQL converts a name without quotes to lower case. */
  private aliasOf(alias: Nodes, { database }: Scope): string {
    if (alias[0]?.kind === 'quoted') return alias[0].text;
    const written = this.editor.textOf(alias);
    if (database === 'mysql') return written;
    this.editor.replace(alias, written.toLowerCase());
    return written.toLowerCase();
  }

  /** PostgreSQL names the result of a function after the function. MySQL and SQLite use the text of the call. */
  private nameCall(item: Nodes, { database }: Scope): string {
    const [call, list] = item;
    const text = this.editor.textOf(item);
    if (item.length !== 2 || call?.kind !== 'word' || list?.kind !== 'group') return text;
    if (database === 'mysql' && text.includes(':')) return text;
    const name = database === 'postgres' ? call.text.toLowerCase() : text.replaceAll('"', '`');
    this.editor.wrap(item, '', ` AS ${quoted(name)}`);
    return name;
  }
}

/** An alias without AS is recognized only after a quoted name or parentheses. */
function withoutAlias(item: Nodes): Nodes {
  const [before, last] = item.slice(-2);
  if (identifier(last) === undefined) return item;
  if (keyword(before) === 'AS') return item.slice(0, -2);
  const isAlias =
    (before?.kind === 'group' || before?.kind === 'quoted') &&
    !/^(?:END|ISNULL|NOTNULL)$/.test(keyword(last));
  return isAlias ? item.slice(0, -1) : item;
}

function allNullable(columns: Columns): Columns {
  return new Map([...columns].map(([name, column]) => [name, { ...column, isNullable: true }]));
}

function onlyColumn(columns: Columns): Column {
  const [column] = columns.values();
  return { type: column?.type, isNullable: true };
}
