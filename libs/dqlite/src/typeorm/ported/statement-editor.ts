/** Collects the changes to the SQL and the parameters of one statement. */
import type { ObjectLiteral } from 'typeorm';
import { unquoteString } from '../../client/sql/sql-lists.js';
import { InvalidValue } from '../parameters.js';
import type { Nodes } from './syntax.js';

/** Computes an added parameter from the parameters of the query builder. */
export type Derivation = (parameters: ObjectLiteral) => unknown;

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export class StatementEditor {
  /** The added parameters, by name. Each use of a parameter gets its own, because the columns may differ. */
  readonly parameters = new Map<string, Derivation>();
  private readonly edits: Edit[] = [];

  constructor(
    private readonly sql: string,
    readonly isWrite: boolean,
  ) {}

  textOf(nodes: Nodes): string {
    const { start, end } = spanOf(nodes);
    return this.sql.slice(start, end);
  }

  replace(nodes: Nodes, text: string): void {
    this.edits.push({ ...spanOf(nodes), text });
  }

  /** Unlike `replace()`, this allows further changes within the nodes. */
  wrap(nodes: Nodes, before: string, after: string): void {
    const { start, end } = spanOf(nodes);
    this.edits.push({ start, end: start, text: before }, { start: end, end, text: after });
  }

  /** @returns the placeholder of a new parameter */
  bind(derive: Derivation, spread = ''): string {
    const name = `ported_param_${this.parameters.size}`;
    this.parameters.set(name, derive);
    return ` :${spread}${name} `;
  }

  /**
   * Converts the value of a parameter, of a list such as `:...ids`, or of a string literal.
   *
   * @returns false if the nodes are any other expression
   */
  convert(nodes: Nodes, conversion: (value: unknown) => unknown): boolean {
    if (nodes.length !== 1) return false;
    const text = this.textOf(nodes);
    if (text.startsWith("'")) {
      this.replace(
        nodes,
        this.bind(() => conversion(unquoteString(text))),
      );
      return true;
    }
    const [, spread, name] = /^:(\.\.\.)?([\w.]+)$/.exec(text) ?? [];
    if (name === undefined) return false;
    const convertOne = (value: unknown): unknown =>
      value === null || value === undefined ? value : conversion(value);
    const derive: Derivation = (parameters) => {
      if (!Object.hasOwn(parameters, name))
        return new InvalidValue(`the query has no value for :${name}`);
      const value: unknown = parameters[name];
      return spread && Array.isArray(value) ? value.map(convertOne) : convertOne(value);
    };
    this.replace(nodes, this.bind(derive, spread));
    return true;
  }

  /** The SQL with all changes. */
  apply(): string {
    let result = '';
    let copied = 0;
    for (const { start, end, text } of this.edits.toSorted(
      (a, b) => a.start - b.start || a.end - b.end,
    )) {
      result += this.sql.slice(copied, start) + text;
      copied = end;
    }
    return result + this.sql.slice(copied);
  }
}

function spanOf(nodes: Nodes): { start: number; end: number } {
  return { start: nodes[0]?.start ?? 0, end: nodes.at(-1)?.end ?? 0 };
}
