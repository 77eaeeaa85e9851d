/** Converts the values that a statement compares with a column. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { unquoteString } from '../../../sql/sql-tokens.js';
import { itemsOf, type Nodes } from '../../../sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { resolve } from '../expression-types.js';
import type { Scope } from '../scope.js';
import { familyOf } from '../value-type.js';
import type { Derivation, StatementEditor } from '../statement-editor.js';
import { branchesOf, type Comparison, isList } from '../syntax.js';
import { type ExactType, isExact } from './exact-type.js';
import { probedBounds } from './range-probes.js';

/** The conversion that a statement needs of a value. */
type Use =
  | 'insert'
  | 'encode'
  | 'wholeDay'
  | 'operand'
  | 'lowest'
  | 'highest'
  | 'forms'
  | 'anyForm';

type Conversion = (value: unknown) => unknown;

const RANGE = /^(?:[<>]=?|BETWEEN)$/;

export class Comparisons {
  private readonly lookups = new Map<ColumnMetadata, number>();

  constructor(private readonly editor: StatementEditor) {}

  convert(comparison: Comparison, scope: Scope): void {
    const { operator, operands, isNegated, nodes = [] } = comparison;
    const items = itemsOf(operands[0]?.[0]);
    const isRow = items.length > 1 && operands.every(isList);
    // The operands that are compared with each other, for each position of a row.
    const positions = isRow
      ? items.map((_, at) => operands.map(([row]) => itemsOf(row)[at] ?? []))
      : [operands];
    let ranges: string[] | undefined;
    for (const [position, values] of positions.entries()) {
      const type = this.typeOf(values, operator, scope);
      if (!type) continue;
      const days = !isRow && this.wholeDaysSql(operator, values, type);
      if (!isRow && this.convertDirectly(operator, values, type)) {
        const join = isNegated || /!=|<>/.test(operator) ? 'AND NOT' : 'OR';
        if (days) this.editor.wrap(nodes, ' (', ` ${join} (${days})) `);
        continue;
      }
      if (type.normalizedSql && !isNegated && RANGE.test(operator))
        ranges ??= this.indexRanges(operator, positions.slice(0, position), values, type, scope);
      this.normalize(values, type);
    }
    if (ranges?.length) this.editor.wrap(operands.flat(), ` (${ranges.join(' AND ')} AND `, ') ');
  }

  /** @returns false unless the value is a parameter or a string that needs the conversion */
  convertValue(value: Nodes, type: ExactType, use: Use | Conversion): boolean {
    const isLiteral = this.editor.textOf(value).startsWith("'");
    return (
      this.isConstant(value, type) &&
      this.editor.convert(value, conversionOf(type, use, isLiteral), use === 'forms')
    );
  }

  /** @returns undefined unless a value needs the conversion */
  private typeOf(values: readonly Nodes[], operator: string, scope: Scope): ExactType | undefined {
    const branches = values.flatMap(branchesOf);
    const types = branches.map((it) => resolve(it, scope).type).filter(isExact);
    const [type] = types;
    // SQLite compares any value with an integer correctly.
    if (type?.declaration.type === 'integer') return undefined;
    if (!type || types.some((it) => it.declaration.type !== type.declaration.type))
      return undefined;
    // `exactOperator()` has converted the other operands of find options.
    const isConverted = (it: Nodes): boolean =>
      this.editor.textOf(it).startsWith(':orm_param_') && !(type.tighten && RANGE.test(operator));
    return branches.some((it) => this.isConstant(it, type) && !isConverted(it)) ? type : undefined;
  }

  private isConstant(value: Nodes, type: ExactType): boolean {
    if (value.length !== 1) return false;
    const text = this.editor.textOf(value);
    if (!text.startsWith("'")) return /^:(?!(?:\.\.\.)?orm_(?!param_))/.test(text);
    // SQL uses other text as a placeholder.
    const operand = type.operand(unquoteString(text), false);
    return familyOf(type) === 'number' || !(operand instanceof InvalidValue);
  }

  /** SQL that tests whether the column of an equality is on one of the days that its values name. It can use an index. */
  private wholeDaysSql(
    operator: string,
    values: readonly Nodes[],
    type: ExactType,
  ): string | false {
    if (!type.wholeDay || !/^(?:==?|!=|<>|IN)$/.test(operator)) return false;
    const { editor } = this;
    const [column = [], ...items] =
      operator !== 'IN' && this.isConstant(values[0] ?? [], type) ? values.toReversed() : values;
    const sql = `(${editor.editedTextOf(column)})`;
    const known = editor.parameters.size;
    for (const it of items) this.convertValue(it, type, 'wholeDay');
    const [days, first, last] = daysOf([...editor.parameters.values()].slice(known));
    return `${sql} BETWEEN ${editor.bind(first)} AND ${editor.bind(last)} || '~' AND substr(${sql}, 1, 10) IN (${editor.bind(days, '...')})`;
  }

  /** @returns false if the comparison needs the normalized form of the column */
  private convertDirectly(operator: string, values: readonly Nodes[], type: ExactType): boolean {
    if (type.forms && /^(?:==?|!=|<>)$/.test(operator)) {
      const at = values.findIndex((it) => this.convertValue(it, type, 'forms'));
      if (at === -1) return false;
      const [column, list] = [1 - at, at].map((it) => this.editor.editedTextOf(values[it] ?? []));
      const not = operator.startsWith('=') ? '' : 'NOT ';
      this.editor.replace(values.flat(), ` ${column} ${not}IN (${list}) `);
      return true;
    }
    if (type.forms && operator === 'IN') {
      values.forEach((value, at) => {
        if (at > 0 && this.convertValue(value, type, 'forms')) return;
        for (const it of branchesOf(value)) this.convertValue(it, type, 'anyForm');
      });
      return true;
    }
    if (!RANGE.test(operator) || type.tighten) return false;
    if (
      operator === 'BETWEEN' &&
      branchesOf(values[0] ?? []).some((it) => this.isConstant(it, type))
    )
      return false;
    values.forEach((value, at) => {
      for (const it of branchesOf(value)) this.convertValue(it, type, boundAt(operator, at));
    });
    return true;
  }

  private normalize(values: readonly Nodes[], type: ExactType): void {
    const { editor } = this;
    const { isOpaqueSql } = type;
    const given = values.map((value) => {
      if (isOpaqueSql) for (const it of branchesOf(value)) this.convertValue(it, type, unlessDate);
      return `(${editor.editedTextOf(value)})`;
    });
    const areOpaque = isOpaqueSql && given.map(isOpaqueSql).join(' AND ');
    for (const [at, value] of values.entries()) {
      if (value.length === 0) continue;
      if (!this.convertValue(value, type, 'operand')) {
        for (const it of branchesOf(value)) this.convertValue(it, type, 'operand');
        const sql = type.normalizedSql?.(`(${editor.editedTextOf(value)})`);
        if (sql) editor.replace(value, ` ${sql} `);
      }
      if (areOpaque) editor.wrap(value, ` CASE WHEN ${areOpaque} THEN ${given[at]} ELSE `, ' END ');
    }
  }

  /**
   * Conditions that the comparison implies, and that can use an index, which the normalized form cannot.
   *
   * @param before the preceding positions of a row
   */
  private indexRanges(
    operator: string,
    before: readonly (readonly Nodes[])[],
    values: readonly Nodes[],
    type: ExactType,
    scope: Scope,
  ): string[] {
    const { editor } = this;
    const row = (at: number, last: string): string =>
      `(${[...before.map((it) => editor.editedTextOf(it[at] ?? [])), last].join(', ')})`;
    return values.slice(1).flatMap((_, index) => {
      const isFirstConstant = this.isConstant(values[0] ?? [], type);
      const [columnAt, boundIndex] = isFirstConstant ? [index + 1, 0] : [0, index + 1];
      const [column = [], bound = []] = [values[columnAt], values[boundIndex]];
      const isLower = operator === 'BETWEEN' ? index === 0 : operator.startsWith('>');
      const isUpper = isLower === isFirstConstant;
      // A constant within the expression is not yet converted.
      if (branchesOf(column).some((it) => this.isConstant(it, type))) return [];
      if (!this.isConstant(bound, type)) return [];
      const sqlOf = (use: Use | Conversion): string => {
        this.convertValue(bound, type, use);
        return editor.editedTextOf(bound);
      };
      const wide = sqlOf(isUpper ? 'highest' : 'lowest');
      const part = (name: 'tight' | 'edge'): string => sqlOf(tightening(type, isUpper, name));
      const bounds = type.tighten && { isUpper, wide, tight: part('tight'), edge: part('edge') };
      const pairs = before.map((it) => [it[columnAt] ?? [], it[boundIndex] ?? []]);
      const limits = bounds
        ? probedBounds(bounds, column, pairs, scope, editor, this.lookups)
        : [wide];
      const left = row(columnAt, editor.editedTextOf(column));
      return limits.map((it) => `${left} ${isUpper ? '<=' : '>='} ${row(boundIndex, it)}`);
    });
  }
}

/** @param at the position of the operand. The column is at the other side. */
function boundAt(operator: string, at: number): Use {
  if (operator === 'BETWEEN') return at === 1 ? 'lowest' : 'highest';
  return (operator === '<' || operator === '>=') === at > 0 ? 'lowest' : 'highest';
}

function daysOf(
  items: readonly Derivation[],
): [all: Derivation, first: Derivation, last: Derivation] {
  const all = (parameters: object): string[] =>
    items
      .flatMap((derive) => derive(parameters))
      .filter((it) => typeof it === 'string')
      .toSorted();
  return [all, (it) => all(it)[0] ?? null, (it) => all(it).at(-1) ?? null];
}

/** A `Date` never has a transformer's form. */
function unlessDate(value: unknown): unknown {
  return value instanceof Date ? null : value;
}

function tightening(type: ExactType, isUpper: boolean, part: 'tight' | 'edge'): Conversion {
  return (value) => type.tighten?.(value, isUpper)[part];
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function conversionOf(type: ExactType, use: Use | Conversion, isLiteral: boolean): Conversion {
  return (value) => {
    const invalid = isLiteral && type.checkLiteral?.(String(value));
    if (invalid) return invalid;
    if (typeof use === 'function') return use(value);
    if (use === 'insert')
      return (isLiteral && type.preserveLiteral?.(String(value))) || type.encode(value);
    if (use !== 'anyForm') return type[use]?.(value, false);
    // Keep a string that already is one of the forms, because it may come from the column.
    const isForm = typeof value === 'string' && !value.includes('T');
    return isForm && type.forms?.(value).includes(value) ? value : type.operand(value, false);
  };
}
