/**
 * An engine wrapper that reports the duration of transactions, for metrics. It does not depend on a metrics library.
 */
import { classify } from '../sql/statement.js';
import { performance } from '../timers.js';
import type { Interceptor, PromiseCall, Wrapper } from './wrappers.js';

/** A finished transaction. */
export interface ObservedTransaction {
  /** `read` and `write` are single statements or batches; `transaction` is an explicit transaction. */
  readonly kind: 'read' | 'write' | 'transaction';
  /** `failed` means that BEGIN, COMMIT or the single statement failed. */
  readonly outcome: 'committed' | 'rolled-back' | 'failed';
  /** Whether it has run a statement that writes. An explicit transaction may only read. */
  readonly writes: boolean;
  /** Includes retries and the wait for a connection or for other writers. */
  readonly durationMs: number;
}

/** Called synchronously on the statement's path. It must be fast and must not throw. */
export type TransactionObserver = (transaction: ObservedTransaction) => void;

type Outcome = ObservedTransaction['outcome'];

/** Calls `observe` for every transaction. Streams are not reported, because the consumer determines their duration. */
export function observing(observe: TransactionObserver): Wrapper {
  return () => observer(observe);
}

function observer(observe: TransactionObserver): Interceptor {
  /** When the connection was requested, until its first call. The duration of its first transaction starts then. */
  let requestedAt: number | undefined;
  /** When the open transaction began. */
  let beganAt: number | undefined;
  let hasWritten = false;

  const report = (outcome: Outcome, since: number): void => {
    const durationMs = performance.now() - since;
    observe({ kind: 'transaction', outcome, writes: hasWritten, durationMs });
  };
  const end = (outcome: Outcome): void => {
    if (beganAt !== undefined) report(outcome, beganAt);
    beganAt = undefined;
  };

  return (call) => {
    const now = performance.now();
    const startedAt = requestedAt ?? now;
    requestedAt = call.method === 'acquire' ? now : undefined;
    const inTransaction = call.connection?.inTransaction === true;
    const isWrite = call.statements.some(writes);
    if (inTransaction) hasWritten ||= isWrite;
    else if (call.method === 'begin') hasWritten = false;
    switch (call.method) {
      case 'run':
      case 'batch':
        if (inTransaction) return call.next();
        return withOutcome(call, (outcome) => {
          const durationMs = performance.now() - now;
          observe({ kind: isWrite ? 'write' : 'read', outcome, writes: isWrite, durationMs });
        });
      case 'begin':
        return withOutcome(call, (outcome) => {
          if (outcome === 'failed') report(outcome, startedAt);
          else beganAt = startedAt;
        });
      case 'commit':
        return withOutcome(call, end);
      case 'rollback':
      case 'release':
        return withOutcome(call, () => end('rolled-back'));
      default:
        return call.next();
    }
  };
}

async function withOutcome(call: PromiseCall, done: (outcome: Outcome) => void): Promise<unknown> {
  let outcome: Outcome = 'failed';
  try {
    const result = await call.next();
    outcome = 'committed';
    return result;
  } finally {
    done(outcome);
  }
}

function writes({ sql }: { readonly sql: string }): boolean {
  try {
    return classify(sql).writes;
  } catch {
    // Ignore the error here. The engine rejects the statement, and the caller gets that error.
    return false;
  }
}
