/**
 * Parenthesizes long chains of OR and AND, to limit the depth of the expression tree.
 *
 * SQLite parses `a OR b OR c` as `(a OR b) OR c`, and rejects expressions deeper than 1000. TypeORM generates such a
 * chain to remove a thousand entities. The parentheses change neither the value nor the query plan.
 */
import { isPunctuation, isWord, tokens, type Token } from '../sql-tokens.js';

/** The maximum number of operands in a chain. */
const MAX_CHAIN_LENGTH = 100;

/** After these keywords, and after most punctuation, SQLite expects an operand and treats most keywords as names. */
const OPERAND_FOLLOWS =
  /^(?:AND|OR|NOT|IS|IN|LIKE|GLOB|REGEXP|MATCH|ESCAPE|BETWEEN|FROM|COLLATE|CASE|WHEN|THEN|ELSE|WHERE|HAVING|ON)$/;
const EXPRESSION_FOLLOWS = /^(?:WHERE|HAVING|ON|WHEN|THEN|ELSE)$/;
const EXPRESSION_ENDS =
  /^(?:WHERE|HAVING|ON|WHEN|THEN|ELSE|GROUP|WINDOW|ORDER|LIMIT|OFFSET|UNION|INTERSECT|EXCEPT|RETURNING|DO|AS|LEFT|RIGHT|FULL|INNER|CROSS|NATURAL|JOIN)$/;
/** If a parenthesis starts with one of these words, it contains more than expressions. */
const NO_EXPRESSION = /^(?:SELECT|VALUES|WITH|DISTINCT|PARTITION|ORDER|ROWS|RANGE|GROUPS)$/;

interface Span {
  readonly start: number;
  readonly end: number;
}

/** The parser state for one expression. */
interface Expression {
  /** The completed operands of OR. */
  readonly alternatives: Span[];
  /** The completed operands of AND, within the current operand of OR. */
  conditions: Span[];
  /** Where the current operand starts. */
  start: number | undefined;
  /** Whether the next AND belongs to a BETWEEN. */
  isRange: boolean;
}

/** @param length the maximum chain length. SQL without a longer chain is returned unchanged. */
export function limitExpressionDepth(sql: string, length = MAX_CHAIN_LENGTH): string {
  if (!hasOperators(sql, length)) return sql;
  const reader = new ChainReader(length);
  for (const token of tokens(sql)) reader.read(token);
  return withParentheses(sql, reader.end());
}

/** A fast check for at least `count` occurrences of the words AND and OR. */
function hasOperators(sql: string, count: number): boolean {
  const operators = /\b(?:and|or)\b/gi;
  for (let found = 0; found < count; found += 1) if (!operators.test(sql)) return false;
  return true;
}

class ChainReader {
  /** The spans to parenthesize. */
  private readonly groups: Span[] = [];
  /**
   * A stack with one entry for the statement, and one for each open parenthesis or CASE. An entry is undefined outside
   * an expression.
   */
  private readonly open: (Expression | undefined)[] = [undefined];
  private previous: Token | undefined;

  constructor(private readonly length: number) {}

  read(token: Token): void {
    const { previous } = this;
    const expression = this.open.at(-1);
    if (isPunctuation(token, '(') || isWord(token, 'CASE')) {
      if (expression) expression.start ??= token.start;
      this.open.push(newExpression());
    } else if (isPunctuation(token, ')') || (isWord(token, 'END') && this.isAfterOperand)) {
      this.finish(undefined);
      if (this.open.length > 1) this.open.pop();
    } else if (isPunctuation(token, ',') || isPunctuation(token, ';')) {
      this.finish(expression && newExpression());
    } else if (isPunctuation(previous, '(') && NO_EXPRESSION.test(token.text)) {
      this.open[this.open.length - 1] = undefined;
    } else if (this.endsExpression(token)) {
      this.finish(EXPRESSION_FOLLOWS.test(token.text) ? newExpression() : undefined);
    } else if (expression) {
      this.readWithin(expression, token);
    }
    this.previous = token;
  }

  end(): readonly Span[] {
    this.finish(undefined);
    return this.groups;
  }

  private get isAfterOperand(): boolean {
    const { previous } = this;
    if (previous === undefined) return false;
    if (previous.kind === 'word') return !OPERAND_FOLLOWS.test(previous.text);
    return previous.kind !== 'punctuation' || previous.text === ')';
  }

  private endsExpression({ kind, text }: Token): boolean {
    const isKeyword = this.isAfterOperand || isWord(this.previous, 'CASE');
    return kind === 'word' && isKeyword && EXPRESSION_ENDS.test(text);
  }

  private readWithin(expression: Expression, token: Token): void {
    if (isWord(token, 'OR')) {
      this.endAlternative(expression);
    } else if (isWord(token, 'AND') && !expression.isRange) {
      this.endCondition(expression);
    } else {
      expression.start ??= token.start;
      if (isWord(token, 'BETWEEN')) expression.isRange = true;
      else if (isWord(token, 'AND')) expression.isRange = false;
    }
  }

  private finish(next: Expression | undefined): void {
    const expression = this.open.pop();
    this.open.push(next);
    if (expression === undefined) return;
    this.endAlternative(expression);
    this.group(expression.alternatives);
  }

  private endAlternative(expression: Expression): void {
    this.endCondition(expression);
    const [first, last] = [expression.conditions[0], expression.conditions.at(-1)];
    if (first && last) expression.alternatives.push({ start: first.start, end: last.end });
    this.group(expression.conditions);
    expression.conditions = [];
  }

  private endCondition(expression: Expression): void {
    const { start } = expression;
    if (start === undefined || this.previous === undefined) return;
    expression.conditions.push({ start, end: this.previous.end });
    expression.start = undefined;
  }

  /** Groups operands, and then the groups, until no chain is too long. */
  private group(operands: readonly Span[]): void {
    for (let chain = operands; chain.length > this.length;) {
      const parts: Span[] = [];
      for (let i = 0; i < chain.length; i += this.length) {
        const [first, last] = [chain[i], chain[Math.min(i + this.length, chain.length) - 1]];
        if (first && last) parts.push({ start: first.start, end: last.end });
      }
      this.groups.push(...parts);
      chain = parts;
    }
  }
}

function newExpression(): Expression {
  return { alternatives: [], conditions: [], start: undefined, isRange: false };
}

function withParentheses(sql: string, groups: readonly Span[]): string {
  const marks = groups.flatMap(({ start, end }) => [
    { at: start, text: '(' },
    { at: end, text: ')' },
  ]);
  marks.sort((a, b) => a.at - b.at);
  let text = '';
  let copied = 0;
  for (const mark of marks) {
    text += sql.slice(copied, mark.at) + mark.text;
    copied = mark.at;
  }
  return text + sql.slice(copied);
}
