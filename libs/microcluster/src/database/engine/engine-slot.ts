/** Holds the engine that the daemon has opened, for the data sources. */
import type { SqlEngine } from '@microcluster/dqlite';
import { observeEngine, type TransactionObserver } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ReplaceGuard } from './replace-guard.js';
import { withPriority } from './priority-engine.js';

/** Empty until the daemon is initialized. A data source reads the slot in each `initialize()`. */
export class EngineSlot {
  private engines: Readonly<Record<'ordinary' | 'priority' | 'operator', SqlEngine>> | undefined;
  private readonly observers = new Set<TransactionObserver>();

  /** The engine for the application. @throws MicroclusterError `NOT_INITIALISED` while the slot is empty */
  readonly current = (): SqlEngine => this.filled().ordinary;

  /** Like {@link current}, for the framework and for migrations. */
  readonly withPriority = (): SqlEngine => this.filled().priority;

  /** Like {@link withPriority}, for operators' commands. Their SQL is checked as the application's is. */
  readonly forOperators = (): SqlEngine => this.filled().operator;

  set(engine: SqlEngine | undefined, guard?: ReplaceGuard): void {
    const observed =
      engine &&
      observeEngine(engine, (transaction) => {
        for (const observer of this.observers) observer(transaction);
      });
    const ordinary = observed && (guard?.wrap(observed) ?? observed);
    this.engines = observed &&
      ordinary && { ordinary, priority: withPriority(observed), operator: withPriority(ordinary) };
  }

  /** Reports the transactions of every engine to `observer`. @returns a function that ends this */
  observe(observer: TransactionObserver): () => void {
    this.observers.add(observer);
    return () => void this.observers.delete(observer);
  }

  private filled(): NonNullable<EngineSlot['engines']> {
    if (this.engines === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.engines;
  }
}
