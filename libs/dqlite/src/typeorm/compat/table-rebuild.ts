/**
 * Corrects the statements with which TypeORM rebuilds a table. It creates the new table from its own model, which has
 * no triggers, unnamed checks, expression indexes, rowids or counter. A rebuild keeps these, and is refused if it would
 * lose anything else.
 */
import type { Table } from 'typeorm';
import {
  parseCreateTable,
  type ParsedConstraint,
  type ParsedTable,
  rowidColumn,
} from '../../sql/create-table.js';
import { undeclaredNames } from '../../sql/definition-probes.js';
import { foldName, quoteAlways } from '../../sql/sql-names.js';
import {
  flatten,
  is,
  isName,
  nameOf,
  type Nodes,
  parseSql,
  textOf,
  unwrap,
} from '../../sql/sql-tree.js';
import { classify } from '../../sql/statement.js';
import { DqliteError } from '../../errors/index.js';
import type { BuiltQuery } from '../writes/read-back.js';

/** A row of `sqlite_master`. */
export interface StoredObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
}

export interface RebuildInput {
  /** The table with its indexes and triggers. */
  readonly stored: readonly StoredObject[];
  /** The same, after SQLite has applied the {@link columnRenames}. */
  readonly renamed: readonly StoredObject[];
  /** TypeORM's models of the table. */
  readonly before: Table;
  readonly after: Table;
  /** The statements that TypeORM would write for `before`. The indexes have its order. */
  readonly modelSql: { readonly table: string; readonly indexes: readonly string[] };
}

/** TypeORM's statement that copies the rows, up to the start of each column list. */
export const COPY = /^(INSERT INTO "(?:[^"]|"")+"\()(.*?\) SELECT )/s;

export const NOT_WRITABLE = 'PRAGMA writable_schema = OFF';

const USE_SQL = 'Change the table with ALTER TABLE in SQL, or generate the migration';

/** Begins the name that a dropped column has for a moment, so that SQLite marks every use of it. */
const DROPPED = 'microcluster_dropped_';

/** The old and the new name of each column that the rebuild renames or drops. TypeORM renames them by position. */
export function columnRenames(before: Table, after: Table): [from: string, to: string][] {
  const remaining = new Set(after.columns.map(({ name }) => foldName(name)));
  const isRename = before.columns.length === after.columns.length;
  return before.columns.flatMap(({ name }, at): [string, string][] => {
    if (!isRename) return remaining.has(foldName(name)) ? [] : [[name, DROPPED + name]];
    const to = after.columns[at]?.name ?? name;
    return foldName(to) === foldName(name) ? [] : [[name, to]];
  });
}

export function isDropped(name: string): boolean {
  return name.startsWith(DROPPED);
}

export class TableRebuild {
  readonly #name: string;
  readonly #stored: ParsedTable;
  readonly #renames: readonly (readonly [from: string, to: string])[];
  readonly #checks: readonly string[];
  readonly #objects: readonly StoredObject[];

  /** @throws DqliteError `STATEMENT_REFUSED` if the rebuild would lose a part of the stored schema */
  constructor(input: RebuildInput) {
    const { stored, renamed, before, after } = input;
    this.#name = before.name;
    if (/^CREATE VIRTUAL/i.test(tableSql(stored)))
      throw this.#refusal(`it is a virtual table. ${USE_SQL}`);
    this.#stored = parseCreateTable(tableSql(stored));
    this.#renames = columnRenames(before, after);
    this.#objects = renamed.filter(
      ({ type, name }) => type === 'trigger' || (type === 'index' && this.#keepsIndex(name, input)),
    );
    for (const { type, name, sql } of this.#objects)
      this.#requireColumns(`the ${type} ${name}`, parseSql(sql));
    this.#checks = this.#unknownChecks(input);
  }

  /** @param planned TypeORM's statements */
  correct(planned: readonly BuiltQuery[]): BuiltQuery[] {
    let created = parseCreateTable('');
    const corrected = planned.flatMap(([sql, parameters]): BuiltQuery[] => {
      if (sql.startsWith('CREATE TABLE')) {
        created = parseCreateTable(sql);
        return this.#createTable(sql);
      }
      if (COPY.test(sql)) return this.#copy(sql, created);
      const { verb, target } = classify(sql);
      const isKept = this.#objects.some(
        ({ type, name }) => type === 'index' && name === target?.name,
      );
      return verb === 'CREATE' && isKept ? [] : [[sql, parameters]];
    });
    return [...corrected, ...asWritten(this.#objects.map(({ sql }) => sql))];
  }

  /** Whether the stored statement creates the index again, instead of TypeORM's. */
  #keepsIndex(name: string, { stored, before, after, modelSql }: RebuildInput): boolean {
    const at = before.indices.findIndex((index) => index.name === name);
    if (at === -1 || after.indices.some((index) => index.name === name)) return true;
    // TypeORM drops the indexes of a dropped column, and may give those of a renamed column or table another name.
    if (after.columns.length < before.columns.length) return false;
    const sql = stored.find((it) => it.type === 'index' && it.name === name)?.sql ?? '';
    return comparable(parseSql(sql)) !== comparable(parseSql(modelSql.indexes[at] ?? ''));
  }

  /** @returns the checks that only the stored definition has */
  #unknownChecks({ renamed, after, modelSql }: RebuildInput): string[] {
    const model = parseCreateTable(modelSql.table);
    const missing = this.#stored.columns.find(
      ({ name }) => !namesOf(model).includes(foldName(name)),
    );
    if (missing !== undefined) {
      throw this.#refusal(
        `it would lose the column ${missing.name}, which the given Table lacks. Pass the table's name instead`,
      );
    }
    // SQLite ignores a unique key that equals the primary key, so TypeORM never sees one.
    const known = new Set(model.constraints.map(signature).flatMap((it) => [it, asUnique(it)]));
    const current = parseCreateTable(tableSql(renamed));
    return current.constraints.flatMap((constraint, at) => {
      if (known.has(signature(this.#stored.constraints[at] ?? constraint))) return [];
      const text = textOf(constraint.nodes);
      const names = [
        ...flatten(constraint.nodes).filter(isName).map(nameOf),
        constraint.owner ?? '',
      ];
      const used = names.filter((it) => namesOf(current).includes(foldName(it)));
      if (used.length > 0 && used.every(isDropped)) return [];
      if (constraint.kind !== 'check') throw this.#refusal(`it would lose ${text}. ${USE_SQL}`);
      // The members of an enum replace a list of values that was written by hand.
      const [column, operator, , ...rest] = constraint.value;
      const isList = is(operator, 'IN') && rest.length === 0;
      if (isList && after.findColumnByName(nameOf(column))?.enum) return [];
      this.#requireColumns('a check', constraint.value);
      return [text];
    });
  }

  #createTable(sql: string): BuiltQuery[] {
    const end = sql.lastIndexOf(')');
    const options = this.#stored.options.map(({ nodes }) => textOf(nodes)).join(', ');
    const definition = `${[sql.slice(0, end), ...this.#checks].join(', ')}) ${options}`.trimEnd();
    // An earlier release may have stored strings in double quotes. Any other unknown name must be an error.
    const strings = undeclaredNames(this.#stored);
    const names = undeclaredNames(parseCreateTable(definition));
    const hasOnlyStrings = names.length > 0 && names.every((it) => strings.includes(it));
    return hasOnlyStrings ? asWritten([definition]) : [[definition, []]];
  }

  #copy(planned: string, created: ParsedTable): BuiltQuery[] {
    const [start = ''] = COPY.exec(planned) ?? [];
    const renamed = new Map(
      this.#renames.map(([from, to]) => [quoteAlways(from), quoteAlways(to)]),
    );
    const sql =
      start +
      planned
        .slice(start.length)
        .replaceAll(/"(?:[^"]|"")+"| FROM .*/gs, (it) => renamed.get(it) ?? it);
    // Copy the rowids, because a full-text index may refer to them.
    const hasRowids = !this.#stored.options.some(({ nodes }) => is(nodes[0], 'WITHOUT'));
    const copy =
      hasRowids && rowidColumn(created) === undefined
        ? sql.replace(COPY, '$1_rowid_, $2_rowid_, ')
        : sql;
    if (!hasCounter(this.#stored) || !hasCounter(created)) return [[copy, []]];
    // Copy the counter, or the table would reuse the ids of deleted rows.
    const counter =
      'INSERT INTO sqlite_sequence (name, seq) SELECT ?, seq FROM sqlite_sequence WHERE name = ? COLLATE NOCASE';
    return [
      [counter, [created.name, this.#name]],
      [copy, []],
    ];
  }

  #requireColumns(subject: string, nodes: Nodes): void {
    const column = flatten(nodes).map(nameOf).find(isDropped)?.slice(DROPPED.length);
    if (column !== undefined)
      throw this.#refusal(`${subject} uses the column ${column}. Drop or replace it first`);
  }

  #refusal(reason: string): DqliteError {
    return rebuildRefusal(this.#name, reason);
  }
}

export function rebuildRefusal(table: string, reason: string): DqliteError {
  const statement = `The rebuild of the table ${quoteAlways(table)}`;
  return new DqliteError('STATEMENT_REFUSED', { statement, reason });
}

/** Creates stored definitions again, including any strings in double quotes (`schema-checks.ts`). */
function asWritten(definitions: readonly string[]): BuiltQuery[] {
  const statements = definitions.some((sql) => sql.includes('"'))
    ? ['PRAGMA writable_schema = ON', ...definitions, NOT_WRITABLE]
    : definitions;
  return statements.map((sql) => [sql, []]);
}

/** What a constraint means, whether it is written in a column or in the table. TypeORM copies the values of columns. */
function signature(constraint: ParsedConstraint): string {
  const owner = foldName(constraint.owner ?? '');
  switch (constraint.kind) {
    case 'check':
      return `check ${comparable(constraint.value)}`;
    case 'primary key':
    case 'unique': {
      const { kind, parts, onConflict, isAutoincrement } = constraint;
      return [kind, ...parts.map(comparable), onConflict, isAutoincrement].join();
    }
    case 'foreign key': {
      const { columns, parent, onDelete, onUpdate, isDeferred } = constraint;
      return foldName(['key', ...columns, parent, onDelete, onUpdate, isDeferred].join());
    }
    case 'not null':
      return `not null ${owner} ${constraint.onConflict}`;
    default:
      return `${constraint.kind} ${owner}`;
  }
}

/** SQL without regard to quoting, case, spacing and the words that change nothing in a key. */
function comparable(nodes: Nodes): string {
  return unwrap(nodes)
    .filter((node) => !is(node, 'ASC', 'AUTOINCREMENT'))
    .map((node) => {
      if (node.kind === 'group') return `(${comparable(node.nodes)})`;
      return node.kind === 'string' ? node.text : foldName(node.text);
    })
    .join(' ');
}

function asUnique(key: string): string {
  return key.replace(/^primary key(.*),\w+$/s, 'unique$1,false');
}

function tableSql(objects: readonly StoredObject[]): string {
  return objects.find(({ type }) => type === 'table')?.sql ?? '';
}

function namesOf({ columns }: ParsedTable): string[] {
  return columns.map(({ name }) => foldName(name));
}

function hasCounter({ constraints }: ParsedTable): boolean {
  return constraints.some((it) => it.kind === 'primary key' && it.isAutoincrement);
}
