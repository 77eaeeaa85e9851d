/** Finds the columns that a statement fills from other columns. It matches names, and does not resolve scopes. */
import {
  flatten,
  following,
  is,
  isName,
  parseSql,
  split,
  splitStatements,
  statementHead,
  contentsOf,
  type Nodes,
} from '@microcluster/dqlite/internal';
import { keyOf, mentions } from '../../sql/sql-comparison.js';
import { foldName } from '../../sql/sql-literals.js';

export interface TrackedTable {
  readonly name: string;
  readonly sql: string;
  readonly columns: readonly TrackedColumn[];
}

export interface TrackedColumn {
  readonly table: TrackedTable;
  readonly name: string;
  readonly sqlType: string;
  /** The columns that its values derive from, and whether they are an exact copy. */
  readonly sources: Map<TrackedColumn, boolean>;
}

export interface ColumnCopy {
  readonly target: TrackedColumn;
  readonly source: TrackedColumn;
  readonly isExact: boolean;
}

/** @param tables those that exist after the statement */
export function copiedColumns(sql: string, tables: readonly TrackedTable[]): ColumnCopy[] {
  const { verb, action = '', target } = splitStatements(sql).map(statementHead)[0] ?? {};
  const table = tables.find(({ name }) => foldName(name) === foldName(target?.name ?? ''));
  if (table === undefined || target === undefined) return [];
  const nodes = parseSql(sql);
  const rest = nodes.filter(({ start }) => start > target.token.start);
  const names = new Set(flatten(nodes).filter(isName).map(keyOf));
  const read = tables.filter(({ name }) => names.has(foldName(name)));
  const others = read.filter((it) => it !== table);
  const fills = verb === 'INSERT' || verb === 'REPLACE' || /^CREATE .*TABLE/.test(action);
  if (!fills && verb !== 'UPDATE') return [];
  const copies = fills
    ? selection(table, rest, others)
    : assignments(table, following(rest, 'SET'), read);
  const isPartial = rest.some((node) => is(node, 'WHERE', 'LIMIT'));
  return copies.map((copy) => ({ ...copy, isExact: copy.isExact && !isPartial }));
}

function assignments(
  table: TrackedTable,
  nodes: Nodes,
  read: readonly TrackedTable[],
): ColumnCopy[] {
  const [list = []] = split(nodes, /^(?:FROM|WHERE|RETURNING)$/);
  return split(list).flatMap((assignment) =>
    table.columns
      .filter(({ name }) => mentions(assignment.slice(0, 1), name))
      .flatMap((target) => copiesOf(target, assignment.slice(2), read)),
  );
}

/** @param nodes those after the name of the table that a SELECT fills */
function selection(table: TrackedTable, nodes: Nodes, read: readonly TrackedTable[]): ColumnCopy[] {
  const [list = []] = split(following(nodes, 'SELECT'), 'FROM');
  const listed = split(contentsOf(nodes[0])).map(([name]) =>
    table.columns.find((it) => foldName(it.name) === keyOf(name)),
  );
  const targets = nodes[0]?.kind === 'group' ? listed : table.columns;
  const first =
    read.find(({ name }) => mentions(following(nodes, 'FROM').slice(0, 3), name)) ?? read[0];
  const values = split(list.filter((node) => !is(node, 'DISTINCT', 'ALL'))).flatMap(
    (item): readonly (Nodes | TrackedColumn)[] =>
      is(item.at(-1), '*') ? (first?.columns ?? []) : split(item, 'AS').slice(0, 1),
  );
  return values.flatMap((value, at) => {
    const target = targets[at];
    if (target === undefined) return [];
    return 'sources' in value
      ? [{ target, source: value, isExact: true }]
      : copiesOf(target, value, read);
  });
}

function copiesOf(
  target: TrackedColumn,
  value: Nodes,
  read: readonly TrackedTable[],
): ColumnCopy[] {
  const isExact = value.length === 1 ? isName(value[0]) : value.length === 3 && is(value[1], '.');
  return read
    .flatMap(({ columns }) => columns)
    .filter((source) => source !== target && mentions(value, source.name))
    .map((source) => ({ target, source, isExact }));
}
