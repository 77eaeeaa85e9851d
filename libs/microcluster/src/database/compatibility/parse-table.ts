/** Parses a CREATE TABLE statement that SQLite has accepted. Pragmas do not report checks or conflict clauses. */
import { following, is, keyOf, normalize, split, unwrap, type Terms } from './sql-terms.js';

export interface Column {
  readonly name: string;
  /** The declared type in lower case. */
  readonly type: string;
  /** The conflict resolution of the NOT NULL constraint. Undefined if the column has none. */
  readonly notNull: string | undefined;
  /** Empty if the default is NULL. */
  readonly default: Terms;
  readonly collation: string;
  /** Empty unless the column is generated. */
  readonly generated: Terms;
}

/** A primary key, a UNIQUE constraint or a unique index. */
export interface UniqueKey {
  /** Columns or expressions, with their collations. */
  readonly parts: readonly Terms[];
  readonly onConflict: string;
  /** The condition of a partial index. */
  readonly where: Terms;
  readonly isPrimary: boolean;
  readonly index?: string;
}

export interface ForeignKey {
  readonly columns: readonly string[];
  readonly parent: string;
  /** Empty if the key refers to the parent's primary key without naming its columns. */
  readonly parentColumns: readonly string[];
  readonly onDelete: string;
  readonly onUpdate: string;
  readonly isDeferred: boolean;
}

export interface TableDefinition {
  readonly columns: ReadonlyMap<string, Column>;
  readonly uniqueKeys: readonly UniqueKey[];
  readonly checks: readonly Terms[];
  readonly foreignKeys: readonly ForeignKey[];
  /** Those of STRICT, WITHOUT ROWID and AUTOINCREMENT that the table has. */
  readonly options: readonly string[];
  /** The INTEGER PRIMARY KEY column, for which SQLite generates values. */
  readonly rowid: string | undefined;
}

const TABLE_CONSTRAINTS = ['constraint', 'primary', 'unique', 'check', 'foreign'];
const COLUMN_CONSTRAINTS = ['default', 'collate', 'references', 'as', 'null', 'not'];

export function parseTable(statement: Terms): TableDefinition {
  const body = statement.findIndex(({ kind }) => kind === 'group');
  const options = split(statement.slice(body + 1), ',')
    .map((option) => normalize(option).toUpperCase())
    .filter((option) => option !== '');
  const columns = new Map<string, Column>();
  const uniqueKeys: UniqueKey[] = [];
  const checks: Terms[] = [];
  const foreignKeys: ForeignKey[] = [];
  let rowid: string | undefined;

  for (const item of split(statement[body]?.terms ?? [], ',')) {
    const isColumn = !is(item[0], ...TABLE_CONSTRAINTS);
    const [type = [], ...clauses] = splitClauses(isColumn ? item.slice(1) : item);
    if (isColumn) columns.set(keyOf(item[0]), parseColumn(item[0]?.name ?? '', type, clauses));
    // A constraint applies to its column, unless it has a list of columns.
    let subject: Terms = item.slice(0, 1);
    for (const clause of clauses) {
      const list = clause.find(({ kind }) => kind === 'group')?.terms;
      if (is(clause[0], 'check')) checks.push(unwrap(list ?? []));
      if (is(clause[0], 'foreign')) subject = list ?? [];
      if (is(clause[0], 'references')) foreignKeys.push(parseForeignKey(subject, clause));
      if (!is(clause[0], 'primary', 'unique')) continue;
      const parts = keyParts(list ?? subject);
      const isPrimary = is(clause[0], 'primary');
      uniqueKeys.push({ parts, onConflict: onConflict(clause), where: [], isPrimary });
      if (is((list ?? clause).at(-1), 'autoincrement')) options.push('AUTOINCREMENT');
      if (isPrimary && parts.length === 1 && !is(clause[2], 'desc')) rowid = keyOf(parts[0]?.[0]);
    }
  }
  if (options.includes('WITHOUT ROWID') || columns.get(rowid ?? '')?.type !== 'integer') {
    rowid = undefined;
  }
  return { columns, uniqueKeys, checks, foreignKeys, options, rowid };
}

/** The parts of a key or an index, without their sort order. */
export function keyParts(list: Terms): Terms[] {
  return split(list, ',').map((part) =>
    part
      .filter((term, at) => at === 0 || !is(term, 'asc', 'desc', 'autoincrement'))
      .map((term, _, { length }) =>
        length === 1 && term.kind === 'string'
          ? { ...term, kind: 'quoted', text: keyOf(term) }
          : term,
      ),
  );
}

/** Splits a definition into the type, followed by each constraint. */
function splitClauses(terms: Terms): Terms[] {
  const starts = [...terms.keys()].filter((at) => {
    const [previous, term, next] = [terms[at - 1], terms[at], terms[at + 1]];
    if (is(term, 'generated')) return is(next, 'always');
    if (is(term, 'not')) return is(next, 'null');
    if (is(term, 'null') && is(previous, 'not', 'default')) return false;
    return is(term, ...TABLE_CONSTRAINTS, ...COLUMN_CONSTRAINTS) && !is(previous, 'set');
  });
  return [0, ...starts].map((start, at) => terms.slice(start, starts[at]));
}

function parseColumn(name: string, type: Terms, clauses: readonly Terms[]): Column {
  const clause = (keyword: string): Terms | undefined =>
    clauses.findLast(([first]) => is(first, keyword))?.slice(1);
  const notNull = clause('not');
  const value = unwrap(clause('default') ?? []);
  return {
    name,
    type: normalize(type),
    notNull: notNull && onConflict(notNull),
    default: value.length === 1 && is(value[0], 'null') ? [] : value,
    collation: keyOf(clause('collate')?.[0]) || 'binary',
    generated: clause('as')?.[0]?.terms ?? [],
  };
}

function onConflict(clause: Terms): string {
  return following(clause, 'conflict')[0]?.text ?? 'abort';
}

function parseForeignKey(columns: Terms, [, parent, ...rest]: Terms): ForeignKey {
  const names = (list: Terms): string[] => split(list, ',').map(([name]) => keyOf(name));
  const action = (event: string): string => {
    const words = following(rest, event);
    return normalize(words.slice(0, is(words[0], 'set', 'no') ? 2 : 1)) || 'no action';
  };
  return {
    columns: names(columns),
    parent: keyOf(parent),
    parentColumns: rest[0]?.kind === 'group' ? names(rest[0].terms) : [],
    onDelete: action('delete'),
    onUpdate: action('update'),
    isDeferred: /(?<!not )deferrable initially deferred$/.test(normalize(rest)),
  };
}
