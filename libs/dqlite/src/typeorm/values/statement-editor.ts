/** Collects the changes to the SQL and the parameters of one statement. */
import type { ObjectLiteral } from 'typeorm';
import { flatten, type Nodes, type SqlNode } from '../../sql/sql-tree.js';
import { unquoteString } from '../../sql/sql-tokens.js';
import { InvalidValue } from './parameters.js';
import { type Difference, difference } from './differences.js';

/** Computes an added parameter from the parameters of the query builder. */
export type Derivation = (parameters: ObjectLiteral) => unknown;

type Conversion = (value: unknown) => unknown;

/** The parameters that TypeORM and we create are converted, and an upsert assigns the values of its INSERT. */
export const CONVERTED =
  /^(?::(?:orm|ported)_param_\d+|json\(:orm_param_\d+\)|NULL|EXCLUDED\.(?:[\w\u0080-\uFFFF]+|"(?:[^"]|"")+"|`[^`]+`))$/i;

interface Edit {
  readonly end: number;
  readonly text: string;
}

/** A change hides all other changes within its nodes, so change the inner nodes first. */
export class StatementEditor {
  /** The added parameters, by name. Each use of a parameter gets its own, because the columns may differ. */
  readonly parameters = new Map<string, Derivation>();
  /** The fragments whose result can differ even after the changes. */
  readonly differences: Difference[] = [];
  /** Keyed by the first node that is replaced. */
  private readonly edits = new Map<SqlNode | undefined, Edit>();
  private readonly frozen = new Set<SqlNode | undefined>();

  /** @param kind the changes to a view are discarded, because the database already has its definition */
  constructor(
    private readonly sql: string,
    readonly kind: 'query' | 'write' | 'view',
  ) {}

  textOf(nodes: Nodes): string {
    const { start, end } = spanOf(nodes);
    return this.sql.slice(start, end);
  }

  /** The SQL of the nodes with the changes so far. */
  editedTextOf(nodes: Nodes, { start, end } = spanOf(nodes)): string {
    const parts: string[] = [];
    let copied = start;
    const copy = (node: SqlNode): void => {
      if (node.start < copied) return;
      const edit = this.edits.get(node);
      if (edit !== undefined) {
        parts.push(this.sql.slice(copied, node.start), edit.text);
        copied = edit.end;
      } else if (node.kind === 'group') {
        node.nodes.forEach(copy);
      }
    };
    nodes.forEach(copy);
    return parts.join('') + this.sql.slice(copied, end);
  }

  replace(nodes: Nodes, text: string): void {
    if (this.frozen.has(nodes[0])) return;
    this.edits.set(nodes[0], { end: spanOf(nodes).end, text });
  }

  addDifference(fragment: string, reason: string): void {
    this.differences.push(difference(fragment, reason));
  }

  /** Ignores all further changes to the nodes. */
  freeze(nodes: Nodes): void {
    for (const node of flatten(nodes)) this.frozen.add(node);
  }

  wrap(nodes: Nodes, before: string, after: string): void {
    this.replace(nodes, before + this.editedTextOf(nodes) + after);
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
   * @param isList whether an array, given or converted, is a list even without the three dots
   * @returns false if the nodes are any other expression
   */
  convert(nodes: Nodes, conversion: Conversion, isList = false): boolean {
    if (nodes.length !== 1) return false;
    const text = this.textOf(nodes);
    const [, spread = isList ? '...' : '', name] = /^:(\.\.\.)?([\w.]+)$/.exec(text) ?? [];
    if (name === undefined && !text.startsWith("'")) return false;
    const derive: Derivation =
      name === undefined
        ? () => conversion(unquoteString(text))
        : converted(name, spread !== '', conversion);
    this.replace(nodes, this.bind(derive, spread));
    return true;
  }
}

function converted(name: string, isList: boolean, conversion: Conversion): Derivation {
  return (parameters) => {
    if (!Object.hasOwn(parameters, name))
      return new InvalidValue(`the query has no value for :${name}`);
    const convert = (value: unknown): unknown =>
      value === null || value === undefined ? value : conversion(value);
    const value: unknown = parameters[name];
    return isList && Array.isArray(value) ? value.flatMap(convert) : convert(value);
  };
}

function spanOf(nodes: Nodes): { start: number; end: number } {
  return { start: nodes[0]?.start ?? 0, end: nodes.at(-1)?.end ?? 0 };
}
