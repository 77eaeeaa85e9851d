/**
 * Gives statements, batches and transactions OpenTelemetry spans. It wraps the engine, because that sees each call in its
 * caller's context, and every way in which a transaction ends.
 *
 * It only adds to a trace, and never starts one. Polls and heartbeats therefore have no spans, and without an SDK a call
 * costs one look-up of the active span.
 */
import {
  context,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Span,
} from '@opentelemetry/api';
import type {
  SqlAcquireOptions,
  SqlCallOptions,
  SqlConnection,
  SqlExecutor,
  SqlRow,
  TransactionMode,
} from '../engine/engine.js';
import {
  ForwardingConnection,
  ForwardingEngine,
  type Statements,
} from '../engine/forwarding-engine.js';
import { isDqliteError, toError } from '../errors/index.js';
import { endSpan, startSpan } from '../spans.js';
import {
  operationAttributes,
  statementAttributes,
  type OperationAttributes,
} from './span-attributes.js';

type StreamCall = Parameters<SqlExecutor['stream']>;

interface Transaction {
  readonly span: Span;
  /** The span in which the transaction has begun. */
  readonly caller: Span;
}

export class TracedEngine extends ForwardingEngine {
  protected override intercept<T>(statements: Statements, send: () => Promise<T>): Promise<T> {
    return traceCall(sampledSpan(), statements, send);
  }

  override stream(...call: StreamCall): AsyncIterable<SqlRow> {
    return traceStream(sampledSpan(), this.inner, call);
  }

  /** A write transaction begins with its wait for the write lock. */
  override async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    const transaction = options?.write === true ? startTransaction() : undefined;
    try {
      return new TracedConnection(await super.acquire(options), transaction);
    } catch (error) {
      if (transaction) endSpan(fail(transaction.span, error));
      throw error;
    }
  }
}

export class TracedConnection extends ForwardingConnection {
  constructor(
    inner: SqlConnection,
    private transaction: Transaction | undefined,
  ) {
    super(inner);
  }

  protected override intercept<T>(statements: Statements, send: () => Promise<T>): Promise<T> {
    return traceCall(this.parent(), statements, send);
  }

  override stream(...call: StreamCall): AsyncIterable<SqlRow> {
    return traceStream(this.parent(), this.inner, call);
  }

  override begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    this.transaction ??= startTransaction();
    return this.control('BEGIN', () => super.begin(mode, options));
  }

  override commit(options?: SqlCallOptions): Promise<void> {
    return this.control('COMMIT', () => super.commit(options));
  }

  override rollback(options?: SqlCallOptions): Promise<void> {
    return this.control('ROLLBACK', () => super.rollback(options));
  }

  override release(error?: Error): Promise<void> {
    this.endTransaction();
    return super.release(error);
  }

  /** The transaction, unless the application has started another span inside it. */
  private parent(): Span | undefined {
    const active = sampledSpan();
    const { span, caller } = this.transaction ?? {};
    return active === undefined || active === caller ? span : active;
  }

  private control(
    operation: 'BEGIN' | 'COMMIT' | 'ROLLBACK',
    run: () => Promise<void>,
  ): Promise<void> {
    const parent = this.transaction?.span;
    if (parent === undefined) return run();
    return inSpan(startChild(parent, statementAttributes([operation])), run)
      .catch((error: unknown) => {
        fail(parent, error);
        throw error;
      })
      .finally(() => {
        if (!this.inTransaction) this.endTransaction();
      });
  }

  private endTransaction(): void {
    if (this.transaction) endSpan(this.transaction.span);
    this.transaction = undefined;
  }
}

/** The active span, if its trace is recorded. */
function sampledSpan(): Span | undefined {
  const span = trace.getSpan(context.active());
  return span && span.spanContext().traceFlags & TraceFlags.SAMPLED ? span : undefined;
}

function startChild(parent: Span, attributes: OperationAttributes): Span {
  return startSpan(
    '@microcluster/dqlite',
    attributes['db.query.summary'],
    { kind: SpanKind.CLIENT, attributes },
    trace.setSpan(context.active(), parent),
  );
}

function startTransaction(): Transaction | undefined {
  const caller = sampledSpan();
  return caller && { caller, span: startChild(caller, operationAttributes('TRANSACTION')) };
}

/** The reads that complete a write's entities are part of that write. */
function traceCall<T>(
  parent: Span | undefined,
  statements: Statements,
  send: () => Promise<T>,
): Promise<T> {
  if (parent === undefined) return send();
  const sql = statements.filter((it) => it.isContinuation !== true).map((it) => it.sql);
  return inSpan(startChild(parent, statementAttributes(sql)), send);
}

function traceStream(
  parent: Span | undefined,
  inner: SqlExecutor,
  call: StreamCall,
): AsyncIterable<SqlRow> {
  const rows = inner.stream(...call);
  return parent === undefined ? rows : tracedRows(parent, call[0], rows);
}

async function* tracedRows(
  parent: Span,
  sql: string,
  rows: AsyncIterable<SqlRow>,
): AsyncGenerator<SqlRow, void, undefined> {
  const span = startChild(parent, statementAttributes([sql]));
  try {
    yield* rows;
  } catch (error) {
    fail(span, error);
    throw error;
  } finally {
    endSpan(span);
  }
}

async function inSpan<T>(span: Span, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    fail(span, error);
    throw error;
  } finally {
    endSpan(span);
  }
}

/** Omits the error's message, which can quote a value. */
function fail(span: Span, error: unknown): Span {
  const known = isDqliteError(error) ? error : undefined;
  if (known?.sqliteCode !== undefined)
    span.setAttribute('db.response.status_code', String(known.sqliteCode));
  return span
    .setAttribute('error.type', known?.code ?? toError(error).name)
    .setStatus({ code: SpanStatusCode.ERROR });
}
