/** Converts the values that a statement compares with a column. */
import { quoteAlways } from '../../../sql/sql-names.js';
import { unquoteString } from '../../../sql/sql-tokens.js';
import { itemsOf, type Nodes } from '../../../sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { resolve } from '../expression-types.js';
import type { Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { familyOf } from '../families.js';
import { branchesOf, type Comparison, isList } from '../syntax.js';
import { type ExactType, hasWideBounds, isExact } from './exact-type.js';

/** The conversion that a statement needs of a value. */
type Use = 'encode' | 'operand' | 'lowest' | 'highest' | 'forms' | 'anyForm';

const RANGE = /^(?:[<>]=?|BETWEEN)$/;

export class Comparisons {
  constructor(private readonly editor: StatementEditor) {}

  convert(comparison: Comparison, scope: Scope): void {
    const { operator, operands, isNegated } = comparison;
    const items = itemsOf(operands[0]?.[0]);
    const isRow = items.length > 1 && operands.every(isList);
    // The operands that are compared with each other, for each position of a row.
    const positions = isRow
      ? items.map((_, at) => operands.map(([row]) => itemsOf(row)[at] ?? []))
      : [operands];
    let ranges: string[] | undefined;
    for (const [position, values] of positions.entries()) {
      const type = this.typeOf(values, operator, scope);
      if (!type || (!isRow && this.convertDirectly(operator, values, type))) continue;
      if (type.normalizedSql && !isNegated && RANGE.test(operator))
        ranges ??= this.indexRanges(operator, positions.slice(0, position), values, type, scope);
      for (const value of values) this.normalize(value, type);
    }
    if (ranges?.length) this.editor.wrap(operands.flat(), ` (${ranges.join(' AND ')} AND `, ') ');
  }

  /** @returns false unless the value is a parameter or a string that needs the conversion */
  convertValue(value: Nodes, type: ExactType, use: Use): boolean {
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
    if (!type || types.some((it) => it.declaration.type !== type.declaration.type))
      return undefined;
    // `exactOperator()` has converted the other operands of find options.
    const isConverted = (it: Nodes): boolean =>
      this.editor.textOf(it).startsWith(':orm_param_') &&
      !(hasWideBounds(type) && RANGE.test(operator));
    return branches.some((it) => this.isConstant(it, type) && !isConverted(it)) ? type : undefined;
  }

  private isConstant(value: Nodes, type: ExactType): boolean {
    if (value.length !== 1) return false;
    const text = this.editor.textOf(value);
    if (!text.startsWith("'")) return /^:(?!(?:\.\.\.)?orm_(?!param_))/.test(text);
    // SQL uses other text as a placeholder.
    const operand = conversionOf(type, 'operand', true)(unquoteString(text));
    return familyOf(type) === 'number' || !(operand instanceof InvalidValue);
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
    if (!RANGE.test(operator) || hasWideBounds(type)) return false;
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

  private normalize(value: Nodes, type: ExactType): void {
    if (this.convertValue(value, type, 'operand')) return;
    for (const it of branchesOf(value)) this.convertValue(it, type, 'operand');
    const sql = type.normalizedSql?.(`(${this.editor.editedTextOf(value)})`);
    if (sql && value.length > 0) this.editor.replace(value, ` ${sql} `);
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
      const use = isLower === isFirstConstant ? 'highest' : 'lowest';
      // A constant within the expression is not yet converted.
      if (branchesOf(column).some((it) => this.isConstant(it, type))) return [];
      if (!this.convertValue(bound, type, use)) return [];
      const given = editor.editedTextOf(bound);
      const limit =
        use === 'highest' && hasWideBounds(type) ? narrowed(given, column, scope) : given;
      const sign = use === 'highest' ? '<=' : '>=';
      return [`${row(columnAt, editor.editedTextOf(column))} ${sign} ${row(boundIndex, limit)}`];
    });
  }
}

/**
 * The upper bound of a time is ISO text, so a descending scan would start at the end of the day. If an index can show that
 * the day has no such text, the bound becomes the stored form.
 */
function narrowed(bound: string, column: Nodes, scope: Scope): string {
  const { origin } = resolve(column, scope);
  if (origin === undefined) return bound;
  const { primaryColumns, uniques, indices, tableName } = origin.entityMetadata;
  const keys = [...uniques, ...indices.filter(({ where }) => !where)].map((it) => it.columns);
  if (![primaryColumns, ...keys].some(([first]) => first === origin)) return bound;
  const name = quoteAlways(origin.databaseName);
  const iso = `SELECT 1 FROM ${quoteAlways(tableName)} WHERE ${name} BETWEEN substr(${bound}, 1, 11) AND ${bound}`;
  return `CASE WHEN EXISTS (${iso}) THEN ${bound} ELSE replace(${bound}, 'T', ' ') END`;
}

/** @param at the position of the operand. The column is at the other side. */
function boundAt(operator: string, at: number): Use {
  if (operator === 'BETWEEN') return at === 1 ? 'lowest' : 'highest';
  return (operator === '<' || operator === '>=') === at > 0 ? 'lowest' : 'highest';
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function conversionOf(type: ExactType, use: Use, isLiteral: boolean): (value: unknown) => unknown {
  return (given) => {
    const value = (isLiteral && type.literal?.(String(given))) || given;
    if (use !== 'anyForm') return type[use]?.(value, false);
    // Keep a string that already is one of the forms, because it may come from the column.
    const isForm = typeof given === 'string' && !given.includes('T');
    return isForm && type.forms?.(value).includes(given) ? given : type.operand(value, false);
  };
}
