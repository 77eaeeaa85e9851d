/** A table's columns and constraints, regardless of where and how the statement spells them. */
import {
  foldName,
  is,
  nameOf,
  parseCreateTable,
  type Nodes,
  type ParsedColumn,
  type ParsedConstraint,
  type ParsedForeignKey,
} from '@microcluster/dqlite/internal';
import { isDoubleQuoted, keyOf, normalize } from '../../sql/sql-comparison.js';
import { quoteText } from '../../sql/sql-literals.js';

export interface Column {
  readonly name: string;
  /** The declared type in lower case. */
  readonly type: string;
  /** The conflict resolution of the NOT NULL constraint. Undefined if the column has none. */
  readonly notNull: string | undefined;
  /** Empty if the default is NULL. */
  readonly default: Nodes;
  readonly collation: string;
  /** Empty unless the column is generated. */
  readonly generated: Nodes;
}

/** A primary key, a UNIQUE constraint or a unique index. */
export interface UniqueKey {
  /** Columns or expressions, with their collations. */
  readonly parts: readonly Nodes[];
  readonly onConflict: string;
  /** The condition of a partial index. */
  readonly where: Nodes;
  readonly isPrimary: boolean;
  readonly index?: string;
}

/** With its names in lower case. */
export type ForeignKey = Omit<ParsedForeignKey, 'kind'>;

export interface TableDefinition {
  readonly columns: ReadonlyMap<string, Column>;
  readonly uniqueKeys: readonly UniqueKey[];
  readonly checks: readonly Nodes[];
  readonly foreignKeys: readonly ForeignKey[];
  /** Those of STRICT, WITHOUT ROWID and AUTOINCREMENT that the table has. */
  readonly options: readonly string[];
  /** The INTEGER PRIMARY KEY column, for which SQLite generates values. */
  readonly rowid: string | undefined;
}

export function tableDefinition(sql: string): TableDefinition {
  const { constraints, ...table } = parseCreateTable(sql);
  const names = new Set(table.columns.map((it) => foldName(it.name)));
  const columns = new Map(
    table.columns.map((it) => [foldName(it.name), toColumn(it, constraints, names)]),
  );
  const options = table.options.map(({ nodes }) => normalize(nodes).toUpperCase());
  const uniqueKeys: UniqueKey[] = [];
  const checks: Nodes[] = [];
  const foreignKeys: ForeignKey[] = [];
  let rowid: string | undefined;
  for (const it of constraints) {
    if (it.kind === 'check') checks.push(withStrings(it.value, names));
    if (it.kind === 'foreign key') {
      foreignKeys.push({
        columns: it.columns.map(foldName),
        parent: foldName(it.parent),
        parentColumns: it.parentColumns.map(foldName),
        onDelete: it.onDelete,
        onUpdate: it.onUpdate,
        isDeferred: it.isDeferred,
      });
    }
    if (it.kind !== 'primary key' && it.kind !== 'unique') continue;
    const isPrimary = it.kind === 'primary key';
    const parts = keyParts(it.parts);
    uniqueKeys.push({ parts, onConflict: it.onConflict, where: [], isPrimary });
    if (it.isAutoincrement) options.push('AUTOINCREMENT');
    const isDescending = it.nodes.some((node) => is(node, 'DESC'));
    if (isPrimary && parts.length === 1 && !isDescending) rowid = keyOf(parts[0]?.[0]);
  }
  if (options.includes('WITHOUT ROWID') || columns.get(rowid ?? '')?.type !== 'integer') {
    rowid = undefined;
  }
  return { columns, uniqueKeys, checks, foreignKeys, options, rowid };
}

/** The parts of a key or an index, without their sort order. A part that is only a string names a column. */
export function keyParts(parts: readonly Nodes[]): Nodes[] {
  return parts.map((part) =>
    part
      .filter((node, at) => at === 0 || !is(node, 'ASC', 'DESC', 'AUTOINCREMENT'))
      .map((node, _, { length }) =>
        length === 1 && node.kind === 'string'
          ? { ...node, kind: 'quoted', text: nameOf(node) }
          : node,
      ),
  );
}

/**
 * Reads a double-quoted name that is no column as a string, as SQLite does in a stored definition. If a released
 * migration has changed `"a"` to `'a'`, older databases keep the first spelling, and newer ones have the second.
 */
export function withStrings(expression: Nodes, columns: Pick<ReadonlySet<string>, 'has'>): Nodes {
  return expression.map((node, at) => {
    if (node.kind === 'group') return { ...node, nodes: withStrings(node.nodes, columns) };
    const [previous, next] = [expression[at - 1], expression[at + 1]];
    const isValue = !is(previous, '.', 'AS', 'COLLATE') && !is(next, '.') && next?.kind !== 'group';
    const isColumn = columns.has(keyOf(node)) || /^(?:rowid|oid|_rowid_)$/.test(keyOf(node));
    const isString = isDoubleQuoted(node) && isValue && !isColumn;
    return isString ? { ...node, kind: 'string', text: quoteText(nameOf(node)) } : node;
  });
}

function toColumn(
  { name, type }: ParsedColumn,
  all: readonly ParsedConstraint[],
  names: ReadonlySet<string>,
): Column {
  const own = all.filter(({ owner }) => owner === name);
  const valueOf = (kind: ParsedConstraint['kind']): Nodes => {
    const found = own.findLast((it) => it.kind === kind);
    return found !== undefined && 'value' in found ? found.value : [];
  };
  // A default cannot refer to a column.
  const value = withStrings(valueOf('default'), new Set());
  return {
    name,
    type: normalize(type),
    notNull: own.findLast((it) => it.kind === 'not null')?.onConflict,
    default: value.length === 1 && is(value[0], 'NULL') ? [] : value,
    collation: keyOf(valueOf('collation')[0]) || 'binary',
    generated: withStrings(valueOf('expression'), names),
  };
}
