/** Resolves the names in a statement to the types of the entities' columns. */
import { countType, totalType } from './aggregates.js';
import type { PortedFrom } from './ported-from.js';
import { identifier, keyword, type Nodes } from './syntax.js';
import type { ValueType } from './value-type.js';

/** A column of a table or of a result. */
export interface Column {
  readonly type: ValueType | undefined;
  readonly isNullable: boolean;
  /** The name in a row of the result. */
  readonly name?: string;
  /** The SQL that selects a column of a result. */
  readonly expression?: Nodes | undefined;
  /** The SQL that TypeORM inserts if an entity has no value. */
  readonly defaultSql?: () => string | undefined;
}

/** Keyed by the name in lower case. */
export type Columns = ReadonlyMap<string, Column>;

const UNKNOWN: Column = { type: undefined, isNullable: true };

/** The names that one query or subquery defines. */
export class Scope {
  /** The tables of a WITH clause, or those of the entities in the outermost scope. */
  readonly tables = new Map<string, Columns>();
  /** Keyed by alias. The columns of a table without an entity are undefined. */
  readonly sources = new Map<string, Columns | undefined>();
  readonly results = new Map<string, Column>();

  constructor(
    readonly database: PortedFrom,
    private readonly outer?: Scope,
  ) {}

  table(name: string): Columns | undefined {
    return this.tables.get(name) ?? this.outer?.table(name);
  }

  /** Only a column, and an aggregate of a column, have a known type. */
  resolve(expression: Nodes): Column {
    const [first, second, third] = expression;
    const name = identifier(first);
    if (expression.length === 1) {
      if (first?.kind === 'group') return this.resolve(first.nodes);
      return name === undefined ? UNKNOWN : this.unqualified(name);
    }
    if (expression.length === 2 && second?.kind === 'group') {
      return { type: this.resultOf(keyword(first), second.nodes), isNullable: true };
    }
    if (expression.length !== 3 || keyword(second) !== '.' || name === undefined) return UNKNOWN;
    return this.source(name)?.get(identifier(third) ?? '') ?? UNKNOWN;
  }

  private source(alias: string): Columns | undefined {
    return this.sources.has(alias) ? this.sources.get(alias) : this.outer?.source(alias);
  }

  private unqualified(name: string): Column {
    const candidates = [...this.sources.values(), this.results];
    const column = candidates.find((columns) => columns?.has(name))?.get(name);
    if (column !== undefined) return column;
    return candidates.includes(undefined) ? UNKNOWN : (this.outer?.unqualified(name) ?? UNKNOWN);
  }

  private resultOf(call: string, argument: Nodes): ValueType | undefined {
    if (call === 'COUNT') return countType(this.database);
    const { type } = this.resolve(argument);
    if (call === 'SUM' || call === 'AVG') return type && totalType(call, type.declaration);
    // TypeORM selects a jsonb column through json().
    return call === 'MIN' || call === 'MAX' || call === 'JSON' ? type : undefined;
  }
}
