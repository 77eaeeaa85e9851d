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
} from '../../client/sql/create-table.js';
import { undeclaredNames } from '../../client/sql/definition-probes.js';
import { foldName, quoteAlways } from '../../client/sql/sql-names.js';
import {
  flatten,
  is,
  isName,
  nameOf,
  type Nodes,
  parseSql,
  textOf,
  unwrap,
} from '../../client/sql/sql-tree.js';
import { classify } from '../../client/sql/statement.js';
import { DqliteError } from '../../errors/index.js';
import type { BuiltQuery } from '../read-back.js';

/** A row of `sqlite_master`. */
export interface StoredObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
}

export interface RebuildInput {
  /** The table with its indexes and triggers. */
  readonly stored: readonly StoredObject[];
  /** TypeORM's models of the table. */
  readonly before: Table;
  readonly after: Table;
  /** The statements that TypeORM would write for `before`. The indexes have its order. */
  readonly modelSql: { readonly table: string; readonly indexes: readonly string[] };
}

/** TypeORM's statement that copies the rows, up to the start of each column list. */
export const COPY = /^(INSERT INTO "(?:[^"]|"")+"\()(.*?\) SELECT )/s;

const USE_SQL = 'Change the table with ALTER TABLE in SQL, or generate the migration';

export class TableRebuild {
  readonly #name: string;
  readonly #storedSql: string;
  readonly #stored: ParsedTable;
  /** The folded names of the columns that are dropped or renamed. */
  readonly #removed: readonly string[];
  /** TypeORM renames a column if the number of columns stays. */
  readonly #dropsColumns: boolean;
  readonly #checks: readonly string[];
  readonly #objects: readonly StoredObject[];

  /** @throws DqliteError `STATEMENT_REFUSED` if the rebuild would lose a part of the stored schema */
  constructor(input: RebuildInput) {
    const { stored, before, after } = input;
    const remaining = new Set(after.columns.map(({ name }) => foldName(name)));
    this.#name = before.name;
    this.#storedSql = stored.find(({ type }) => type === 'table')?.sql ?? '';
    this.#stored = parseCreateTable(this.#storedSql);
    this.#removed = before.columns
      .map(({ name }) => foldName(name))
      .filter((it) => !remaining.has(it));
    this.#dropsColumns = after.columns.length < before.columns.length;
    this.#objects = stored.filter((it) => it.type === 'trigger' || this.#keepsIndex(it, input));
    for (const { type, name, sql } of this.#objects)
      this.#requireColumns(`the ${type} ${name}`, parseSql(sql));
    this.#checks = this.#unknownChecks(parseCreateTable(input.modelSql.table));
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
  #keepsIndex(
    { type, name, sql }: StoredObject,
    { before, after, modelSql }: RebuildInput,
  ): boolean {
    if (type !== 'index') return false;
    const at = before.indices.findIndex((index) => index.name === name);
    const stays = after.indices.some((index) => index.name === name);
    if (at !== -1 && !stays && this.#dropsColumns) return false;
    const isExact = comparable(parseSql(sql)) === comparable(parseSql(modelSql.indexes[at] ?? ''));
    // TypeORM updates an index that it knows exactly when it renames a column or the table.
    return !isExact || (stays && this.#removedIn(parseSql(sql)) === undefined);
  }

  /** @returns the checks that only the stored definition has */
  #unknownChecks(model: ParsedTable): string[] {
    if (/^CREATE VIRTUAL/i.test(this.#storedSql))
      throw this.#refusal(`it is a virtual table. ${USE_SQL}`);
    const columns = this.#stored.columns.map(({ name }) => foldName(name));
    const missing = columns.find((it) => !model.columns.some(({ name }) => foldName(name) === it));
    if (missing !== undefined) {
      throw this.#refusal(
        `it would lose the column ${missing}, which was added after TypeORM had read the table. Call getTable() first`,
      );
    }
    const known = new Set(model.constraints.map(signature));
    return this.#stored.constraints.flatMap((constraint) => {
      if (known.has(signature(constraint))) return [];
      const text = textOf(constraint.nodes);
      const names = flatten(constraint.nodes).filter(isName).map(nameOf);
      const used = [...names, constraint.owner ?? '']
        .map(foldName)
        .filter((it) => columns.includes(it));
      const isObsolete = used.length > 0 && used.every((it) => this.#removed.includes(it));
      if (isObsolete && this.#dropsColumns) return [];
      if (constraint.kind !== 'check') throw this.#refusal(`it would lose ${text}. ${USE_SQL}`);
      this.#requireColumns(text, constraint.value);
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

  #copy(sql: string, created: ParsedTable): BuiltQuery[] {
    // Copy the rowids, because a full-text index may refer to them.
    const hasRowids = !this.#stored.options.some(({ nodes }) => is(nodes[0], 'WITHOUT'));
    const copy =
      hasRowids && !hasRowidColumn(created) ? sql.replace(COPY, '$1_rowid_, $2_rowid_, ') : sql;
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
    const column = this.#removedIn(nodes);
    if (column === undefined) return;
    throw this.#refusal(
      `${subject} uses the column ${column}. Drop it first, or use ALTER TABLE with RENAME COLUMN or DROP COLUMN in SQL`,
    );
  }

  #removedIn(nodes: Nodes): string | undefined {
    const names = flatten(nodes).filter(isName).map(nameOf);
    return names.find((name) => this.#removed.includes(foldName(name)));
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
    ? ['PRAGMA writable_schema = ON', ...definitions, 'PRAGMA writable_schema = OFF']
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

function hasCounter({ constraints }: ParsedTable): boolean {
  return constraints.some((it) => it.kind === 'primary key' && it.isAutoincrement);
}

/** Whether the primary key is the rowid. TypeORM writes a key of one column in that column. */
function hasRowidColumn({ columns, constraints }: ParsedTable): boolean {
  const key = constraints.find(({ kind }) => kind === 'primary key')?.owner;
  return columns.some(({ name, type }) => name === key && comparable(type) === 'integer');
}
