/** Converts and checks the values that the application's SQL compares directly with a column, or assigns to one. */
import { is, type Nodes, split } from '../../../sql/sql-tree.js';
import { selectedValues } from '../select-list.js';
import { CONVERTED } from '../statement-editor.js';
import { resolve } from '../expression-types.js';
import type { Column, Columns, Scope } from '../scope.js';
import { StatementWalker } from '../statement-walker.js';
import { familyOf } from '../value-type.js';
import { branchesOf, comparisonsIn } from '../syntax.js';
import { Comparisons } from './comparisons.js';
import { type ExactType, isExact } from './exact-type.js';

/** A literal that can be in another zone than UTC. Conditions would not find it. */
const ZONED_TIME = /^'\d{4}-\d\d-\d\d(?:T| .*[Z+-])[^']*'$/;

export class ExactWalker extends StatementWalker {
  private readonly comparisons = new Comparisons(this.editor);

  protected convertExpressions(nodes: Nodes, scope: Scope): void {
    for (const comparison of comparisonsIn(nodes))
      if (comparison.operator !== 'LIKE') this.comparisons.convert(comparison, scope);
  }

  protected convertAssignment(
    column: Column | undefined,
    value: Nodes,
    previous: string,
    scope: Scope,
  ): void {
    const type = column?.type;
    if (!isExact(type) || column?.origin?.isVersion) return;
    const use = previous === 'NULL' ? 'insert' : 'encode';
    // TypeORM repeats a default in each inserted row, and the database would store it unchecked too.
    if (use === 'insert' && this.editor.textOf(value) === column?.defaultSql?.()) {
      if (ZONED_TIME.test(column.defaultSql() ?? ''))
        this.editor.convert(value, type.encode.bind(type));
      return;
    }
    const computed = branchesOf(value).filter((it) => !this.convertStored(it, type, use));
    if (computed.length === 0 || type.encodeSql === undefined) return;
    const terms = split(value, /^[+-]$/);
    // Check the constants of a sum. Binding them would change another expression, such as `size / -2.0`.
    const isSum = terms.length > 1 && terms.every((it) => it.at(-1)?.kind !== 'punctuation');
    if (isSum) for (const term of terms) this.convertStored(term, type, 'operand');
    const [first = [], ...others] = terms;
    const step = others.flat();
    const isIncrement = resolve(first, scope) === column && step.length === 1;
    const sum = isIncrement ? type.sumSql : undefined;
    if (isIncrement && !sum && step[0]?.kind !== 'group') {
      // Repeat the sum, which is faster to prepare than a subquery.
      const repeated = `(${this.editor.editedTextOf(value)})`;
      this.editor.replace(value, type.encodeSql({ value: repeated, previous, literals: [] }));
      return;
    }
    const stored = sum ?? type.encodeSql({ value: 'computed', previous: 'previous', literals: [] });
    const result = `${this.editor.editedTextOf(value)} AS computed, ${previous} AS previous`;
    const stepSql = sum
      ? `, ${this.editor.editedTextOf(step)} * 1 AS step, ${this.editor.textOf(step)} AS amount`
      : '';
    // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
    this.editor.replace(value, `(SELECT ${stored} FROM (SELECT ${result}${stepSql}))`);
  }

  protected visitInsertedQuery(columns: Columns, query: Nodes, scope: Scope): void {
    this.visit(query, scope);
    for (const [column, value] of selectedValues(columns, query))
      if (isExact(column?.type)) this.convertStored(value, column.type, 'insert');
  }

  /** @returns false unless the value is a constant */
  private convertStored(
    value: Nodes,
    type: ExactType,
    use: 'insert' | 'encode' | 'operand',
  ): boolean {
    const text = this.editor.textOf(value);
    if (CONVERTED.test(text) || this.comparisons.convertValue(value, type, use)) return true;
    const number = is(value[0], '-') ? value.slice(1) : value;
    const isNumber = number.length === 1 && number[0]?.kind === 'number' && !/[x_]/i.test(text);
    if (!isNumber || familyOf(type) !== 'number')
      return value[0]?.kind === 'string' && value.length === 1;
    const checked = use === 'operand' ? type.operand(text, false) : type.encode(text);
    this.editor.replace(value, this.editor.bind(constant(checked, text)));
    return true;
  }
}

/** The value of a numeric literal. */
function constant(checked: unknown, text: string): () => unknown {
  if (typeof checked !== 'string') return () => checked;
  // Only a bigint keeps all digits of a long integer.
  const number = /^-?\d{16,}$/.test(text) ? BigInt(text) : Number(text);
  return () => number;
}
