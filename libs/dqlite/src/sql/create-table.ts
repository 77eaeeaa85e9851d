/**
 * Parses CREATE TABLE, because pragmas report neither checks, names of constraints nor conflict clauses. It never
 * throws, and its result is meaningful only for a statement that SQLite accepts.
 */
import { foldName } from './sql-names.js';
import {
  contentsOf,
  following,
  is,
  itemsOf,
  keyword,
  nameOf,
  type Nodes,
  parseSql,
  split,
  unwrap,
} from './sql-tree.js';

export interface ParsedTable {
  readonly name: string;
  readonly columns: readonly ParsedColumn[];
  /** Those of the columns and of the table, in the order of the text. `NULL` has no effect, and is left out. */
  readonly constraints: readonly ParsedConstraint[];
  /** Such as `STRICT` and `WITHOUT ROWID`. */
  readonly options: readonly Annotated[];
}

export interface ParsedColumn {
  readonly name: string;
  readonly type: Nodes;
}

export interface Annotated {
  readonly nodes: Nodes;
  /** The whitespace and comments before the nodes. */
  readonly gap: string;
}

export type ParsedConstraint = ConstraintBody &
  Annotated & {
    readonly name: string | undefined;
    /** The column in whose definition it is written, or `undefined` for a table constraint. */
    readonly owner: string | undefined;
  };

type ConstraintBody =
  | ParsedKey
  | ParsedForeignKey
  | { readonly kind: 'not null'; readonly onConflict: string }
  | { readonly kind: 'check' | 'default' | 'collation'; readonly value: Nodes }
  | { readonly kind: 'expression'; readonly value: Nodes; readonly isStored: boolean };

export interface ParsedKey {
  readonly kind: 'primary key' | 'unique';
  /** Each column, with its collation and sort order. */
  readonly parts: readonly Nodes[];
  readonly onConflict: string;
  readonly isAutoincrement: boolean;
}

export interface ParsedForeignKey {
  readonly kind: 'foreign key';
  readonly columns: readonly string[];
  readonly parent: string;
  /** Empty if the key refers to the parent's primary key without naming its columns. */
  readonly parentColumns: readonly string[];
  /** Such as `NO ACTION` or `CASCADE`. */
  readonly onDelete: string;
  readonly onUpdate: string;
  readonly isDeferred: boolean;
}

const TABLE_CONSTRAINTS = ['CONSTRAINT', 'PRIMARY', 'UNIQUE', 'CHECK', 'FOREIGN'];
const COLUMN_CONSTRAINTS = ['DEFAULT', 'COLLATE', 'REFERENCES', 'AS'];

/** The folded name of the column that is the rowid: an integer that is the whole primary key. */
export function rowidColumn({ columns, constraints }: ParsedTable): string | undefined {
  const parts = constraints.flatMap((it) => (it.kind === 'primary key' ? it.parts : []));
  const key = foldName(nameOf(parts[0]?.[0]));
  const type = columns.find(({ name }) => foldName(name) === key)?.type ?? [];
  return parts.length === 1 && foldName(type.map(nameOf).join()) === 'integer' ? key : undefined;
}

export function parseCreateTable(sql: string): ParsedTable {
  const statement = parseSql(sql);
  const at = statement.findIndex(({ kind }) => kind === 'group');
  const definitions = contentsOf(statement[at]);
  const columns: ParsedColumn[] = [];
  const constraints: ParsedConstraint[] = [];
  for (const item of split(definitions).filter(({ length }) => length > 0)) {
    const column = is(item[0], ...TABLE_CONSTRAINTS) ? [] : item.slice(0, 1);
    const [type = [], ...clauses] = splitClauses(item.slice(column.length));
    if (column.length > 0) columns.push({ name: nameOf(column[0]), type });
    for (const nodes of clauses) {
      const name = is(nodes[0], 'CONSTRAINT') ? nameOf(nodes[1]) : undefined;
      const body = parseConstraint(name === undefined ? nodes : nodes.slice(2), column);
      const owner = column.length > 0 ? nameOf(column[0]) : undefined;
      const gap = gapBefore(nodes, definitions);
      if (body !== undefined) constraints.push({ ...body, nodes, gap, name, owner });
    }
  }
  const options = split(statement.slice(at + 1), /^[,;]$/).filter(({ length }) => length > 0);
  return {
    name: nameOf(statement[at - 1]),
    columns,
    constraints,
    options: options.map((nodes) => ({ nodes, gap: gapBefore(nodes, statement) })),
  };
}

/** The first part holds the nodes before any constraint, which are a column's type. */
function splitClauses(nodes: Nodes): Nodes[] {
  const starts = [...nodes.keys()].filter((at) => startsClause((by) => keyword(nodes[at + by])));
  return [0, ...starts].map((start, at) => nodes.slice(start, starts[at]));
}

/** @param word returns the keyword at a distance from the node in question */
function startsClause(word: (distance: number) => string): boolean {
  if (word(0) === 'CONSTRAINT') return true;
  if (word(-2) === 'CONSTRAINT' || word(-3) === 'FOREIGN') return false;
  if (['SET', 'ALWAYS', 'NOT'].includes(word(-1))) return false;
  if (word(0) === 'NULL') return word(-1) !== 'DEFAULT';
  if (word(0) === 'GENERATED') return word(1) === 'ALWAYS';
  if (word(0) === 'NOT') return word(1) === 'NULL';
  return [...TABLE_CONSTRAINTS, ...COLUMN_CONSTRAINTS].includes(word(0));
}

/** @param column the name of the column that the constraint is written in, if any */
function parseConstraint(nodes: Nodes, column: Nodes): ConstraintBody | undefined {
  const group = nodes.find(({ kind }) => kind === 'group');
  const onConflict = keyword(following(nodes, 'CONFLICT')[0]) || 'ABORT';
  switch (keyword(nodes[0])) {
    case 'PRIMARY':
    case 'UNIQUE':
      return {
        kind: is(nodes[0], 'PRIMARY') ? 'primary key' : 'unique',
        parts: group ? itemsOf(group) : [column],
        onConflict,
        isAutoincrement: is((group ? contentsOf(group) : nodes).at(-1), 'AUTOINCREMENT'),
      };
    case 'NOT':
      return { kind: 'not null', onConflict };
    case 'CHECK':
      return { kind: 'check', value: unwrap(contentsOf(group)) };
    case 'DEFAULT':
      return { kind: 'default', value: unwrap(nodes.slice(1)) };
    case 'COLLATE':
      return { kind: 'collation', value: nodes.slice(1) };
    case 'GENERATED':
    case 'AS':
      return { kind: 'expression', value: contentsOf(group), isStored: is(nodes.at(-1), 'STORED') };
    case 'FOREIGN':
      return parseForeignKey(itemsOf(group), following(nodes, 'REFERENCES'));
    case 'REFERENCES':
      return parseForeignKey([column], nodes.slice(1));
    default:
      return undefined;
  }
}

function parseForeignKey(columns: readonly Nodes[], [parent, ...rest]: Nodes): ParsedForeignKey {
  const names = (list: readonly Nodes[]): string[] => list.map(([name]) => nameOf(name));
  const words = rest.map(keyword).join(' ');
  const action = (event: string): string =>
    new RegExp(`ON ${event} ((?:SET |NO )?\\w+)`).exec(words)?.[1] ?? 'NO ACTION';
  return {
    kind: 'foreign key',
    columns: names(columns),
    parent: nameOf(parent),
    parentColumns: names(itemsOf(rest[0])),
    onDelete: action('DELETE'),
    onUpdate: action('UPDATE'),
    isDeferred: /(?<!NOT )DEFERRABLE INITIALLY DEFERRED$/.test(words),
  };
}

/** @param siblings the list that contains `nodes` */
function gapBefore([first]: Nodes, siblings: Nodes): string {
  const previous = siblings.findLast(({ end }) => end <= (first?.start ?? 0));
  return first?.source.slice(previous?.end ?? first.start, first.start) ?? '';
}
