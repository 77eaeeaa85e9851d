import { classify, type Statement } from '../statement.js';
import type { SqlParameter, SqlStatement } from '../../values.js';

/** One SQL statement with its parameter values. Every rewrite takes and returns one. Immutable. */
export class BoundStatement implements SqlStatement {
  #parsed: Statement | undefined;

  constructor(
    readonly sql: string,
    readonly parameters: readonly SqlParameter[] = [],
    /** The column names that the caller expects, if a rewrite has replaced them. */
    readonly columnNames?: readonly string[],
  ) {}

  /**
   * The classification of {@link sql}. It is computed on first use, so the SQL between two rewrites is parsed only if the
   * second one needs that.
   *
   * @throws DqliteError `STATEMENT_REFUSED`, as {@link classify} does
   */
  get parsed(): Statement {
    return (this.#parsed ??= classify(this.sql));
  }

  /** Returns the statement with different SQL or parameters, or this instance if nothing changed. */
  with(sql: string, parameters: readonly SqlParameter[] = this.parameters): BoundStatement {
    if (sql === this.sql && parameters === this.parameters) return this;
    return new BoundStatement(sql, parameters, this.columnNames);
  }
}
