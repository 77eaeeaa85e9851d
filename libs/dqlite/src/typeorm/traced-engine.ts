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
import type { SqlConnection, SqlEngine, SqlRow } from '../engine/engine.js';
import {
  type Interceptor,
  type PromiseCall,
  wrapEngine,
  WrappedConnection,
} from '../engine/wrappers.js';
import { isDqliteError, toError } from '../errors/index.js';
import { endSpan, startSpan } from '../spans.js';
import {
  operationAttributes,
  statementAttributes,
  type OperationAttributes,
} from './span-attributes.js';

interface Transaction {
  readonly span: Span;
  /** The span in which the transaction has begun. */
  readonly caller: Span;
}

const tracedEngines = new WeakMap<SqlEngine, SqlEngine>();

/** Wraps each engine only once. */
export function tracedEngine(engine: SqlEngine): SqlEngine {
  return tracedEngines.getOrInsertComputed(engine, () => wrapEngine(engine, tracer));
}

export function tracedConnection(connection: SqlConnection): SqlConnection {
  return new WrappedConnection(connection, tracer());
}

function tracer(): Interceptor {
  let transaction: Transaction | undefined;

  const endTransaction = (): void => {
    if (transaction) endSpan(transaction.span);
    transaction = undefined;
  };
  const control = async (call: PromiseCall, { span }: Transaction): Promise<unknown> => {
    try {
      if (call.method === 'acquire') return await call.next();
      return await inSpan(startChild(span, statementAttributes([call.method.toUpperCase()])), call);
    } catch (error) {
      fail(span, error);
      if (call.method === 'acquire') endTransaction();
      throw error;
    } finally {
      if (call.connection?.inTransaction === false) endTransaction();
    }
  };

  return (call) => {
    const { method, statements, options } = call;
    if (method === 'run' || method === 'batch' || method === 'stream') {
      // The parent is the transaction, unless the application has started another span inside it.
      const active = sampledSpan();
      const parent =
        active === undefined || active === transaction?.caller ? transaction?.span : active;
      if (parent === undefined) return call.next();
      // The reads that complete a write's entities are part of that write.
      const sql = statements.filter((it) => it.isContinuation !== true).map((it) => it.sql);
      const start = (): Span => startChild(parent, statementAttributes(sql));
      return call.method === 'stream' ? tracedRows(start, call.next()) : inSpan(start(), call);
    }
    // A write transaction begins with its wait for the write lock.
    if (method === 'begin' || (method === 'acquire' && options?.write === true))
      transaction ??= startTransaction();
    if (method === 'release') endTransaction();
    return transaction ? control(call, transaction) : call.next();
  };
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

async function* tracedRows(start: () => Span, rows: AsyncIterable<SqlRow>): AsyncGenerator<SqlRow> {
  const span = start();
  try {
    yield* rows;
  } catch (error) {
    fail(span, error);
    throw error;
  } finally {
    endSpan(span);
  }
}

async function inSpan(span: Span, call: PromiseCall): Promise<unknown> {
  try {
    return await call.next();
  } catch (error) {
    fail(span, error);
    throw error;
  } finally {
    endSpan(span);
  }
}

/** Omits the error's message, which can quote a value. */
function fail(span: Span, error: unknown): void {
  const known = isDqliteError(error) ? error : undefined;
  if (known?.sqliteCode !== undefined)
    span.setAttribute('db.response.status_code', String(known.sqliteCode));
  span.setAttribute('error.type', known?.code ?? toError(error).name);
  span.setStatus({ code: SpanStatusCode.ERROR });
}
