/** Rewrites statements and passes them to a client or a lease. It repeats a read whose rewrite was outdated. */
import { atStatement, batchOf, EMPTY_RESULT } from '../client/connection/sequence.js';
import type { ClientLease, DqliteClient, SqlBatchStatement } from '../client/index.js';
import { BoundStatement } from '../sql/rewrites/bound-statement.js';
import { rewriteToSend, type RewriteContext } from '../sql/rewrites/rewrites.js';
import type { StoredColumns } from '../sql/rewrites/stored-values.js';
import { copyParameters, type SqlParameter, type SqlValue } from '../values.js';
import type { SqlBatchOptions, SqlCallOptions, SqlExecutor, SqlResult, SqlRow } from './engine.js';
import { checkRunOptions, checkStreamed } from './run-options.js';
import { hasConvertedValues, isColumnMismatch, type StoredValues } from './stored-values.js';

/** How often a statement is sent if the schema keeps changing between its lookup and its execution. */
const MAX_ATTEMPTS = 4;

export class DqliteExecutor<Runner extends DqliteClient | ClientLease> implements SqlExecutor {
  /** Set when a statement changes the schema. */
  protected changedSchema = false;

  constructor(
    protected readonly runner: Runner,
    protected readonly stored: StoredValues,
  ) {}

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return this.streamBound(new BoundStatement(sql, copyParameters(parameters)), options);
  }

  async run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    const statement = new BoundStatement(sql, copyParameters(parameters));
    checkRunOptions(options);
    const { kind, returning } = statement.parsed;
    const returnsRows = returning || kind === 'read';
    // A plain write must reach the client without an await, to keep its place before a COMMIT that follows at once.
    if (returnsRows && options?.asStored === true) {
      return this.runAsStored(statement, options);
    }
    if (kind !== 'ddl') return this.send(statement, options);
    this.changedSchema = true;
    try {
      return await this.send(statement, options);
    } finally {
      this.stored.invalidate();
    }
  }

  /** Starts again if the result shows that another client has changed the schema since the lookup. */
  private async runAsStored(
    statement: BoundStatement,
    options: SqlCallOptions,
  ): Promise<SqlResult> {
    for (let attempt = 1; ; attempt += 1) {
      const storedColumns = await this.lookUpColumns(statement, options);
      const lookup = { statement, storedColumns, attempt };
      try {
        const result = await this.send(statement, options, lookup);
        if (!isStaleResult(lookup, result)) return result;
      } catch (error) {
        if (!isStaleError(lookup, error)) throw error;
      }
      this.stored.invalidate();
    }
  }

  /** Like {@link runAsStored}. A batch that has written is not repeated. */
  async batch(
    batch: readonly SqlBatchStatement[],
    options: SqlBatchOptions = {},
  ): Promise<SqlResult[]> {
    const steps = batchOf(batch, options) ?? [];
    const asStored = options.asStored === true;
    const writes = steps.some(({ statement }) => statement.writes);
    const lookupOptions: SqlCallOptions = writes ? { ...options, consistency: 'leader' } : options;
    for (let attempt = 1; ; attempt += 1) {
      const lookups: Lookup[] = [];
      const known = new Map<string, SqlResult>();
      for (const { statement: parsed, parameters, index } of steps) {
        const statement = new BoundStatement(parsed.sql, parameters);
        try {
          // Without a lookup, the write reaches the client before a COMMIT that follows at once.
          const completesWrite = options.asOneWrite === true && lookups.length > 0;
          const lookup =
            asStored &&
            parsed.useQuery &&
            !completesWrite &&
            this.lookUpColumns(statement, lookupOptions, known);
          lookups.push({ statement, storedColumns: lookup ? await lookup : undefined, attempt });
        } catch (error) {
          throw atStatement(error, index);
        }
      }
      try {
        const results = await this.sendBatch(batch, lookups, options);
        const isStale =
          asStored && lookups.some((it, at) => isStaleResult(it, results[at] ?? EMPTY_RESULT));
        if (isStale) this.stored.invalidate();
        if (!isStale || writes) return results;
      } catch (error) {
        if (!lookups.some((lookup) => isStaleError(lookup, error))) throw error;
        this.stored.invalidate();
      }
    }
  }

  private async sendBatch(
    batch: readonly SqlBatchStatement[],
    lookups: readonly Lookup[],
    options: SqlBatchOptions,
  ): Promise<SqlResult[]> {
    const sent = lookups.map((lookup) =>
      rewriteToSend(lookup.statement, 'dqlite', options, lookup),
    );
    const statements = sent.map(({ sql, parameters }, at) => ({ ...batch[at], sql, parameters }));
    const results = await this.runner.batch(statements, options);
    return results.map((it, at) => ({ ...it, columns: sent[at]?.columnNames ?? it.columns }));
  }

  /** Finds the columns whose values the protocol would convert. May query the schema. */
  private lookUpColumns(
    statement: BoundStatement,
    options: SqlCallOptions | undefined,
    /** The results of the schema queries that the statements of one batch share. */
    known?: Map<string, SqlResult>,
  ): Promise<StoredColumns | undefined> {
    // The schema query need not be linearizable. If a result shows that it was stale, the read runs again.
    const consistency =
      options?.consistency === 'local' && !statement.parsed.writes ? 'local' : 'leader';
    return this.stored.lookUp(statement, async (query) => {
      const result = known?.get(query.sql) ?? (await this.send(query, { ...options, consistency }));
      known?.set(query.sql, result);
      return result;
    });
  }

  /** Rewrites a statement and passes it to the client. */
  private async send(
    statement: BoundStatement,
    options: SqlCallOptions | undefined,
    context?: RewriteContext,
  ): Promise<SqlResult> {
    const { useQuery, returning } = statement.parsed;
    const { sql, parameters, columnNames } = rewriteToSend(statement, 'dqlite', options, context);
    if (!useQuery) {
      const { lastInsertId, rowsAffected } = await this.runner.exec(sql, parameters, options);
      return { columns: [], rows: [], lastInsertId, rowsAffected };
    }
    const { columns, rows } = await this.runner.query(sql, parameters, options);
    const rowsAffected = returning ? rows.length : 0;
    return { columns: columnNames ?? columns, rows, rowsAffected, lastInsertId: 0 };
  }

  private async *streamBound(
    statement: BoundStatement,
    options: SqlCallOptions | undefined,
  ): AsyncGenerator<SqlRow, void, undefined> {
    checkStreamed(statement.parsed);
    const asStored = options?.asStored === true;
    for (let attempt = 1; ; attempt += 1) {
      const storedColumns = asStored ? await this.lookUpColumns(statement, options) : undefined;
      const lookup = { statement, storedColumns, attempt };
      const { sql, parameters, columnNames } = rewriteToSend(statement, 'dqlite', options, lookup);
      // As in runAsStored(), but only until the consumer has received a row.
      let canRestart = asStored;
      let isStale = false;
      try {
        for await (const part of this.runner.streamParts(sql, parameters, options)) {
          isStale = canRestart && isStaleResult(lookup, part);
          if (isStale) break;
          canRestart = false;
          for (const row of part.rows) yield toRow(columnNames ?? part.columns, row);
        }
        if (!isStale) return;
      } catch (error) {
        if (!canRestart || !isStaleError(lookup, error)) throw error;
      }
      this.stored.invalidate();
    }
  }
}

interface Lookup extends RewriteContext {
  readonly statement: BoundStatement;
  readonly attempt: number;
}

function isStaleResult(
  { statement, storedColumns, attempt }: Lookup,
  result: Pick<SqlResult, 'rows'>,
): boolean {
  const canRepeat = statement.parsed.kind === 'read' && attempt < MAX_ATTEMPTS;
  return canRepeat && storedColumns === undefined && hasConvertedValues(result);
}

function isStaleError({ statement, storedColumns, attempt }: Lookup, error: unknown): boolean {
  const isExpanded = statement.parsed.followsSchema && storedColumns !== undefined;
  return isExpanded && attempt < MAX_ATTEMPTS && isColumnMismatch(error);
}

function toRow(columns: readonly string[], row: readonly SqlValue[]): SqlRow {
  const record: SqlRow = {};
  for (let i = 0; i < columns.length; i += 1) record[columns[i] ?? ''] = row[i] ?? null;
  return record;
}
