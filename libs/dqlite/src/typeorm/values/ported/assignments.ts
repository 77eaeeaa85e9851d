/** Converts the values that SQL expressions assign to columns, as in `increment()`, or rejects them. */
import { isDeepStrictEqual } from 'node:util';
import { quoteWithBackticks } from '../../../sql/sql-names.js';
import { contentsOf, type Nodes } from '../../../sql/sql-tree.js';
import { NOW } from '../column-types.js';
import { defaultInUtc, holdsTime, localLiteralOf } from '../defaults.js';
import { resolve } from '../expression-types.js';
import { keepExtractedType } from './operations.js';
import { type Column, type Columns, type Scope, UNKNOWN } from '../scope.js';
import { selectedValues } from '../select-list.js';
import { serializedType } from './json.js';
import { CONVERTED, type StatementEditor } from '../statement-editor.js';
import { StatementWalker } from '../statement-walker.js';
import { operandSql } from './stored-forms.js';
import { branchesOf } from '../syntax.js';
import { isUtc, timestampSql } from '../times.js';
import { untranslated } from './untranslated.js';
import { raiseInvalid } from '../value-errors.js';
import {
  checked,
  type ComputedValue,
  type Declaration,
  familyOf,
  needs,
  type ValueType,
} from '../value-type.js';

export abstract class AssignmentWalker extends StatementWalker {
  /** @throws DqliteError `MISUSE` if the expression would give another value than in the original database */
  protected convertAssignment(
    column: Column | undefined,
    expression: Nodes,
    previous: string,
    scope: Scope,
  ): void {
    const type = assignedType(column);
    if (column === undefined || type === undefined) return;
    const text = this.editor.textOf(expression);
    if (text === column.storedDefault?.()) {
      this.editor.replace(expression, this.defaultSql(type, text));
      return;
    }
    for (const branch of branchesOf(expression)) {
      if (this.convertConstant(type, branch)) continue;
      const literals = branch.flatMap((node) => (node.kind === 'number' ? [node.text] : []));
      if (scope.database === 'mysql' && type.declaration.type === 'json')
        keepExtractedType(branch, this.editor);
      const computed = { value: this.editor.editedTextOf(branch), previous, literals };
      const source = { ...resolve(branch, scope), sql: this.editor.textOf(branch) };
      this.editor.replace(branch, this.storedSql(type, source, computed));
    }
    if (column.missingKey)
      this.editor.replace(expression, keySql(column, this.editor.editedTextOf(expression)));
  }

  /** @returns false unless the value is a parameter, a literal or the current time */
  private convertConstant(type: ValueType, value: Nodes): boolean {
    const text = this.editor.textOf(value);
    if (CONVERTED.test(text) || this.editor.convert(value, type.encode)) return true;
    const isNow = text === NOW || text.toUpperCase() === 'CURRENT_TIMESTAMP';
    if (isNow) this.editor.replace(value, this.currentTimeSql(type));
    else if (/^\d+$/.test(text)) this.editor.replace(value, bindConstant(type, text, this.editor));
    else return false;
    return true;
  }

  /** TypeORM assigns the current time to its date columns, whatever their type. */
  private currentTimeSql(type: ValueType): string {
    const family = familyOf(type);
    if (family === 'timestamp') return timestampSql("'now'", type.declaration.precision);
    const value = family === 'text' ? NOW : timestampSql("'now', 'localtime'", 0);
    const computed = { value, previous: 'NULL', literals: [] };
    return this.storedSql(type, { ...UNKNOWN, sql: 'CURRENT_TIMESTAMP', isSqlite: true }, computed);
  }

  /** Converts the constants that the query selects, and then its rows. Those need an outer query, because they may be aggregates. */
  protected visitInsertedQuery(columns: Columns, query: Nodes, scope: Scope): void {
    for (const [column, value] of selectedValues(columns, query)) {
      const type = assignedType(column);
      if (type) this.editor.convert(value, type.encode);
    }
    const selected = this.visit(query, scope);
    if (columns.length === 0) return;
    const names = columns.map((_, at) => `c${at}`);
    const values = columns.map((column, at) => {
      const source = (selected.length === columns.length && selected[at]) || UNKNOWN;
      const value = `c${at}`;
      const type = assignedType(column);
      const isConverted = type === undefined || CONVERTED.test(source.sql?.trim() ?? '');
      const computed = { value, previous: 'NULL', literals: [] };
      return keySql(column, isConverted ? value : this.storedSql(type, source, computed));
    });
    // Add a WHERE, or SQLite would read ON CONFLICT as a join condition.
    this.editor.wrap(
      query,
      `WITH ported_rows(${names.join(', ')}) AS (`,
      `) SELECT ${values.join(', ')} FROM ported_rows WHERE true`,
    );
  }

  /**
   * Adds the columns that an INSERT omits and that the table would fill wrongly. SQLite generates a key even if it has a
   * default, and an existing table can have a default in UTC.
   */
  protected override addOmitted(omitted: Columns, insert: Nodes): void {
    const added = new Map<string, string>();
    for (const column of omitted) {
      const { name = '', origin, type, missingKey } = column;
      if (!type || !(missingKey || (origin && holdsTime(origin) && !isUtc()))) continue;
      const sql = origin?.entityMetadata.dataSource.driver.normalizeDefault(origin) ?? 'NULL';
      if (!missingKey && defaultInUtc(sql) === sql) continue;
      added.set(quoteWithBackticks(name), keySql(column, this.defaultSql(type, sql)));
    }
    if (added.size === 0) return;
    const [names, values] = [added.keys(), added.values()].map((it) => [...it].join(', '));
    const [list, ...rows] = insert;
    const listed = this.editor.textOf(contentsOf(list));
    // Add a WHERE, or SQLite would read ON CONFLICT as a join condition.
    const sql =
      listed === ''
        ? `(${names}) VALUES (${values})`
        : `(${listed}, ${names}) SELECT *, ${values} FROM (${this.editor.editedTextOf(rows)}) WHERE true`;
    this.editor.replace(insert, sql);
  }

  /** This process converts a local time, because the engine's rules for old and distant years are approximate. */
  private defaultSql(type: ValueType, sql: string): string {
    const time = localLiteralOf(sql);
    return time === undefined ? sql : bindConstant(type, time, this.editor);
  }

  /** @param source describes the computed value */
  private storedSql(target: ValueType, source: Column, computed: ComputedValue): string {
    const isSameType = hasSameValues(assignedType(source)?.declaration, target.declaration);
    if (isSameType && (source.origin || !target.encodeSql)) return computed.value;
    const { name } = target.declaration;
    const fragment = `${name} = ${source.sql ?? source.name}`;
    const operation = { use: familyOf(target), label: `Setting ${name} from`, fragment };
    const value = operandSql(source, `(${computed.value})`, operation, this.editor);
    const isLocal = familyOf(target) === 'timestamp' && this.isLocalTime(source, target, fragment);
    const { literals, previous } = isLocal ? { ...computed, previous: 'NULL' } : computed;
    const stored =
      target.encodeSql?.({ value: 'computed', previous: 'previous', literals, isLocal }) ??
      this.uncheckedSql(target, source.type ?? target, fragment);
    if (stored === 'computed') return value;
    // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
    return `(SELECT CASE WHEN computed IS NOT NULL THEN ${stored} END FROM (SELECT ${value} AS computed, ${previous} AS previous))`;
  }

  /** Stores the value `computed` in a type that has no conversion in SQL. */
  private uncheckedSql(target: ValueType, source: ValueType, fragment: string): string {
    const { name, type } = target.declaration;
    const advice = 'pass the value as a parameter, or copy a column of the same type';
    if (familyOf(source) !== 'text' && source.declaration.type !== type)
      throw untranslated(`The expression for the column ${name}`, `it has another type; ${advice}`);
    this.editor.addDifference(
      fragment,
      `SQLite neither checks nor normalizes the value; ${advice}`,
    );
    if (type !== 'array') return 'computed';
    const isArray = "json_valid(computed) AND json_type(computed) = 'array'";
    return checked(isArray, 'computed', needs(target.declaration, `a JSON array; ${advice}`));
  }

  /** Whether the value for a timestamp is in another zone than UTC. PostgreSQL assigns no text to it without a cast. */
  private isLocalTime(source: Column, target: ValueType, fragment: string): boolean {
    const family = source.type ? familyOf(source.type) : source.isText && 'text';
    if (isUtc() || source.isSqlite || family === 'timestamp') return false;
    if (family === 'date' || (family && target.declaration.database === 'mysql')) return true;
    this.editor.addDifference(
      fragment,
      "SQLite reads the value as UTC; write datetime(value, 'utc') for a local time, or datetime(value) for UTC",
    );
    return false;
  }
}

function assignedType(column: Column | undefined): ValueType | undefined {
  return column?.type ?? (column?.origin && serializedType(column.origin));
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function bindConstant(type: ValueType, text: string, editor: StatementEditor): string {
  return editor.bind(() => type.encode(text));
}

/** Fails the statement for NULL, if SQLite would generate a key instead. */
function keySql({ missingKey }: Column, value: string): string {
  return missingKey ? `coalesce(${value}, ${raiseInvalid(missingKey)})` : value;
}

function hasSameValues(first: Declaration | undefined, second: Declaration): boolean {
  const [a, b] = [first, second].map((it) => ({ ...it, name: '' }));
  return isDeepStrictEqual(a, b);
}
