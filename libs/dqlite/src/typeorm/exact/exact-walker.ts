/** Converts and checks the values that the application's SQL compares directly with a column, or assigns to one. */
import { is, itemsOf, type Nodes, split } from '../../client/sql/sql-tree.js';
import { unquoteString } from '../../client/sql/sql-tokens.js';
import { InvalidValue } from '../parameters.js';
import { CONVERTED, selectedValues } from '../ported/assignments.js';
import { resolve } from '../ported/expression-types.js';
import type { Column, Columns, Scope } from '../ported/scope.js';
import { StatementWalker } from '../ported/statement-walker.js';
import { familyOf } from '../ported/stored-forms.js';
import { branchesOf, type Comparison, comparisonsIn, isList } from '../ported/syntax.js';
import { type ExactType, isExact } from './exact-type.js';

/** What a statement needs of a value: the form to store, the first or the last form, all forms, or any of them. */
type Use = 'stored' | 'lowest' | 'highest' | 'all' | 'any';

export class ExactWalker extends StatementWalker {
  protected convertExpressions(nodes: Nodes, scope: Scope): void {
    for (const comparison of comparisonsIn(nodes)) {
      const { operator, operands } = comparison;
      if (operator === 'LIKE') continue;
      const [left = []] = operands;
      if (!isList(left) || itemsOf(left[0]).length === 1) {
        this.convertComparison(comparison, scope);
        continue;
      }
      itemsOf(left[0]).forEach((_, at) => {
        const values = operands.map(([row]) => itemsOf(row)[at] ?? []);
        this.convertComparison({ operator: 'ROW', operands: values }, scope);
      });
    }
  }

  private convertComparison({ operator, operands }: Comparison, scope: Scope): void {
    const types = operands
      .flatMap(branchesOf)
      .map((it) => resolve(it, scope).type)
      .filter(isExact);
    const [type] = types;
    if (!type || types.some((it) => it.declaration.type !== type.declaration.type)) return;
    const isEquality = /^(?:==?|!=|<>)$/.test(operator);
    operands.forEach((value, at) => {
      const isListed = type.forms && (isEquality || (operator === 'IN' && at > 0));
      if (isListed && this.convert(value, type, 'all')) {
        if (!isEquality) return;
        const [column, list] = [operands[1 - at] ?? [], value].map((it) =>
          this.editor.editedTextOf(it),
        );
        const not = operator.startsWith('=') ? '' : 'NOT ';
        this.editor.replace(operands.flat(), ` ${column} ${not}IN (${list}) `);
      } else {
        for (const branch of branchesOf(value)) this.convert(branch, type, useOf(operator, at));
      }
    });
  }

  protected convertAssignment(
    column: Column | undefined,
    value: Nodes,
    previous: string,
    scope: Scope,
  ): void {
    const type = column?.type;
    if (!isExact(type) || column?.origin?.isVersion) return;
    const computed = branchesOf(value).filter((it) => !this.convertStored(it, type));
    if (computed.length === 0 || type.encodeSql === undefined) return;
    const terms = split(value, /^[+-]$/);
    // Check the constants of a sum. Binding them would change another expression, such as `size / -2.0`.
    const isSum = terms.length > 1 && terms.every((it) => it.at(-1)?.kind !== 'punctuation');
    if (isSum) for (const term of terms) this.convertStored(term, type, 'highest');
    const [first = [], ...others] = terms;
    const step = others.flat();
    const isIncrement = resolve(first, scope) === column && step.length === 1;
    const sum = isIncrement ? type.sumSql : undefined;
    const stored = sum ?? type.encodeSql({ value: 'computed', previous: 'previous', literals: [] });
    const result = `${this.editor.editedTextOf(value)} AS computed, ${previous} AS previous`;
    const stepSql = sum ? `, ${this.editor.editedTextOf(step)} * 1 AS step` : '';
    // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
    this.editor.replace(value, `(SELECT ${stored} FROM (SELECT ${result}${stepSql}))`);
  }

  protected visitInsertedQuery(columns: Columns, query: Nodes, scope: Scope): void {
    this.visit(query, scope);
    for (const [column, value] of selectedValues(columns, query))
      if (isExact(column?.type)) this.convertStored(value, column.type);
  }

  /** @returns false unless the value is a constant */
  private convertStored(value: Nodes, type: ExactType, use: Use = 'stored'): boolean {
    const text = this.editor.textOf(value);
    if (CONVERTED.test(text) || this.convert(value, type, use)) return true;
    const number = is(value[0], '-') ? value.slice(1) : value;
    const isNumber = number.length === 1 && number[0]?.kind === 'number' && !/[x_]/i.test(text);
    if (!isNumber || familyOf(type) !== 'number')
      return value[0]?.kind === 'string' && value.length === 1;
    this.editor.replace(value, this.editor.bind(constant(conversionOf(type, use), text)));
    return true;
  }

  /** @returns false unless the value is a parameter or a string that needs the conversion */
  private convert(value: Nodes, type: ExactType, use: Use): boolean {
    const text = this.editor.textOf(value);
    if (value.length !== 1 || /^:(?:\.\.\.)?orm_/.test(text)) return false;
    if (text.startsWith("'") && familyOf(type) !== 'number') {
      // SQL uses text such as '' or '2026-01' as a placeholder or as a bound.
      const literal = type.literal?.(unquoteString(text)) ?? unquoteString(text);
      if (type.operand(literal, false) instanceof InvalidValue) return false;
    }
    return this.editor.convert(value, conversionOf(type, use, text.startsWith("'")), use === 'all');
  }
}

/** @param at the position of the operand. The column is at the other side. */
function useOf(operator: string, at: number): Use {
  if (operator === 'BETWEEN') return at === 1 ? 'lowest' : 'highest';
  if (!/^[<>]=?$/.test(operator)) return 'any';
  return (operator === '<' || operator === '>=') === at > 0 ? 'lowest' : 'highest';
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function conversionOf(type: ExactType, use: Use, isLiteral = false): (value: unknown) => unknown {
  return (given) => {
    const value = (isLiteral && type.literal?.(String(given))) || given;
    if (use === 'stored') return type.encode(value);
    if (use === 'lowest') return type.lowest(value);
    if (use === 'all') return type.forms?.(value);
    // Keep a string that already is one of the forms, because it may come from the column.
    if (
      use === 'any' &&
      typeof given === 'string' &&
      !given.includes('T') &&
      type.forms?.(value).includes(given)
    )
      return given;
    return type.operand(value, false);
  };
}

/** The value of a numeric literal. */
function constant(convert: (value: unknown) => unknown, text: string): () => unknown {
  const checked = convert(text);
  if (typeof checked !== 'string') return () => checked;
  // Only a bigint keeps all digits of a long integer.
  const number = /^-?\d{16,}$/.test(text) ? BigInt(text) : Number(text);
  return () => number;
}
