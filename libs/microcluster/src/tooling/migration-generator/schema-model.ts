/** A schema as pieces of SQL. A piece that does not change keeps its text, so a rebuild loses nothing. */
import { is, parseSql, type Nodes, type ParsedForeignKey } from '@microcluster/dqlite/internal';
import { mentions as hasName, normalize } from '../../database/sql/sql-comparison.js';
import { foldName } from '../../database/sql/sql-literals.js';

/** Marks an index or a constraint that an entity declared, where its name does not show that. */
export const ENTITY_MARK = '/* entity */';
/** A name from TypeORM's default naming strategy. */
export const GENERATED_NAME = /^(?:IDX|UQ|REL|FK|CHK)_[\da-f]{26,}$/;

export type ClauseKind =
  | 'primary key'
  | 'NOT NULL constraint'
  | 'unique constraint'
  | 'check'
  | 'enum check'
  | 'default'
  | 'collation'
  | 'foreign key'
  | 'expression';

/** A constraint of a column or a table. */
export interface Clause {
  readonly kind: ClauseKind;
  readonly name: string | undefined;
  /** The column in whose definition it is written, or `undefined` for a table constraint. */
  readonly owner: string | undefined;
  /** The columns of its own table that it uses. */
  readonly columns: readonly string[];
  /** The expression of a check, a default or a computed column. */
  readonly value: Nodes;
  /** The members of an enum check. */
  readonly members: readonly string[] | undefined;
  /** What a foreign key refers to. */
  readonly reference: ParsedForeignKey | undefined;
  /** Equal for clauses that differ only in spelling, name and position. */
  readonly meaning: string;
  readonly sql: string;
  readonly isFromEntity: boolean;
}

export interface Column {
  readonly name: string;
  readonly type: string;
}

export interface TableModel {
  readonly name: string;
  readonly columns: readonly Column[];
  readonly clauses: readonly Clause[];
  /** Such as `STRICT`. One that an entity declared starts with {@link ENTITY_MARK}. */
  readonly options: readonly string[];
}

export interface DependentObject {
  readonly type: 'index' | 'view' | 'trigger';
  readonly name: string;
  readonly table: string;
  readonly sql: string;
  readonly isFromEntity: boolean;
}

/** Schemas that derive from each other share their unchanged columns, clauses and objects, which compare by identity. */
export interface SchemaModel {
  readonly tables: readonly TableModel[];
  /** In the order of their creation. */
  readonly objects: readonly DependentObject[];
}

export function isSameName(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && foldName(one) === foldName(other);
}

export function named<T extends { readonly name: string }>(
  list: readonly T[],
  name: string,
): T | undefined {
  return list.find((it) => isSameName(it.name, name));
}

export function without<T>(list: readonly T[], others: readonly T[]): T[] {
  return list.filter((it) => !others.includes(it));
}

/** The columns of `table` that `other` lacks. */
export function columnsOnlyIn(table: TableModel, other: TableModel): Column[] {
  return table.columns.filter(({ name }) => named(other.columns, name) === undefined);
}

/** Each table of `to` that `from` has too, after its version in `from`. */
export function commonTables(from: SchemaModel, to: SchemaModel): [TableModel, TableModel][] {
  return to.tables.flatMap((table): [TableModel, TableModel][] => {
    const before = named(from.tables, table.name);
    return before === undefined ? [] : [[before, table]];
  });
}

export function usesColumn(clause: Clause, columns: readonly Column[]): boolean {
  return clause.columns.some((name) => named(columns, name) !== undefined);
}

export function clauseOf(table: TableModel, column: string, kind: ClauseKind): Clause | undefined {
  return table.clauses.find((it) => it.kind === kind && isSameName(it.owner, column));
}

/** The column that is an alias of the rowid. It is never NULL, with or without a constraint. */
export function rowidColumn(table: TableModel): Column | undefined {
  if (withoutRowidOption(table) !== undefined) return undefined;
  const { clauses, columns } = table;
  const [name, ...more] = clauses.find(({ kind }) => kind === 'primary key')?.columns ?? [];
  const column = name === undefined || more.length > 0 ? undefined : named(columns, name);
  return isSameName(column?.type, 'integer') ? column : undefined;
}

export function withoutRowidOption({ options }: TableModel): string | undefined {
  return options.find((option) => mentions(option, 'rowid'));
}

/** Whether the foreign key rejects the delete of a parent row. */
export function blocksDeletes({ reference }: Clause): boolean {
  return reference?.onDelete === 'NO ACTION' || reference?.onDelete === 'RESTRICT';
}

/** Whether an INSERT must supply a value for the column. */
export function isRequired(table: TableModel, { name }: Column): boolean {
  const has = (kind: ClauseKind): boolean => clauseOf(table, name, kind) !== undefined;
  const hasValue = has('default') || has('expression') || rowidColumn(table)?.name === name;
  return has('NOT NULL constraint') && !hasValue;
}

/** SQL without the differences of whitespace, comments, case and quoting. */
export function normalized(sql: string): string {
  return normalize(parseSql(sql).filter((node) => !is(node, ';')));
}

export function mentions(sql: string, name: string): boolean {
  return hasName(parseSql(sql), name);
}

/** The query in a CREATE VIEW statement, with its comments. */
export function viewQuery(sql: string): string {
  return sql.slice(parseSql(sql).find((node) => is(node, 'AS'))?.end).trim();
}
