/** Turns a valid CREATE TABLE statement into columns and clauses. */
import {
  foldName,
  is,
  itemsOf,
  nameOf,
  parseCreateTable,
  textOf,
  type Nodes,
  type ParsedConstraint,
} from '@microcluster/dqlite/internal';
import { mentions, normalize } from '../../database/sql/sql-comparison.js';
import {
  ENTITY_MARK,
  GENERATED_NAME,
  type Clause,
  type ClauseKind,
  type Column,
  type TableModel,
} from './schema-model.js';

export function tableModel(sql: string): TableModel {
  const { name, constraints, options, ...table } = parseCreateTable(sql);
  const columns = table.columns.map((it) => ({ name: it.name, type: textOf(it.type) }));
  return {
    name,
    columns,
    clauses: constraints
      .filter((it) => it.kind !== 'default' || !is(it.value[0], 'NULL') || it.value.length > 1)
      .map((it) => toClause(it, columns)),
    options: options.map(({ nodes, gap }) => withMark(gap, textOf(nodes))),
  };
}

function toClause(constraint: ParsedConstraint, all: readonly Column[]): Clause {
  const { name, owner, nodes, gap } = constraint;
  const [kind, columns, sql] = [kindOf(constraint), columnsOf(constraint, all), textOf(nodes)];
  const isMarked = gap.includes(ENTITY_MARK);
  return {
    kind,
    name,
    owner,
    columns,
    value: 'value' in constraint ? constraint.value : [],
    members: enumMembers(constraint),
    reference: constraint.kind === 'foreign key' ? constraint : undefined,
    meaning: JSON.stringify([kind, columns.map(foldName).sort(), detailOf(constraint)]),
    sql: withMark(gap, sql),
    isFromEntity: isMarked || GENERATED_NAME.test(name ?? '') || isColumnOption(kind, columns, sql),
  };
}

/** @param gap the comments before `sql` */
function withMark(gap: string, sql: string): string {
  return gap.includes(ENTITY_MARK) ? `${ENTITY_MARK} ${sql}` : sql;
}

function kindOf(constraint: ParsedConstraint): ClauseKind {
  if (constraint.kind === 'not null') return 'NOT NULL constraint';
  if (constraint.kind === 'unique') return 'unique constraint';
  return enumMembers(constraint) === undefined ? constraint.kind : 'enum check';
}

function columnsOf(constraint: ParsedConstraint, all: readonly Column[]): readonly string[] {
  const { kind, owner } = constraint;
  if (kind === 'foreign key') return constraint.columns;
  if (kind === 'primary key' || kind === 'unique')
    return constraint.parts.map(([it]) => nameOf(it));
  const used: Nodes = kind === 'check' && !enumMembers(constraint) ? constraint.value : [];
  return all.map(({ name }) => name).filter((name) => name === owner || mentions(used, name));
}

/** Whether an entity's column that lacks the matching option declares that there is no such clause. */
function isColumnOption(kind: ClauseKind, columns: readonly string[], sql: string): boolean {
  if (kind === 'unique constraint') return columns.length === 1;
  // This spacing is TypeORM's.
  if (kind === 'enum check') return sql.startsWith('CHECK( "');
  return kind !== 'check' && kind !== 'foreign key' && kind !== 'collation';
}

/** The list in a column's `CHECK (column IN (...))`. */
function enumMembers(constraint: ParsedConstraint): string[] | undefined {
  if (constraint.kind !== 'check' || constraint.owner === undefined) return undefined;
  const [, operator, list, ...rest] = constraint.value;
  if (!is(operator, 'IN') || list?.kind !== 'group' || rest.length > 0) return undefined;
  return itemsOf(list).map(([member]) => nameOf(member));
}

/** What distinguishes two clauses of one kind on the same columns. */
function detailOf(constraint: ParsedConstraint): unknown {
  switch (constraint.kind) {
    case 'primary key':
      return constraint.isAutoincrement;
    case 'expression':
      return [normalize(constraint.value), constraint.isStored];
    case 'foreign key': {
      const { parent, onDelete, onUpdate, isDeferred } = constraint;
      return [foldName(parent), onDelete, onUpdate, isDeferred];
    }
    case 'check':
    case 'collation':
    case 'default':
      return enumMembers(constraint)?.sort() ?? normalize(constraint.value);
    case 'not null':
    case 'unique':
      return undefined;
  }
}
