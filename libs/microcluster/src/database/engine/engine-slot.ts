/** Holds the engine that the daemon has opened, for the data sources. */
import type { SqlEngine } from '@microcluster/dqlite';
import { observeEngine, type TransactionObserver } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { withPriority } from './priority-engine.js';

/** Empty until the daemon is initialized. A data source reads the slot in each `initialize()`. */
export class EngineSlot {
  private engines: { readonly ordinary: SqlEngine; readonly priority: SqlEngine } | undefined;
  private readonly observers = new Set<TransactionObserver>();

  /** The engine for the application. @throws MicroclusterError `NOT_INITIALISED` while the slot is empty */
  readonly current = (): SqlEngine => this.filled().ordinary;

  /** Like {@link current}, for the framework and for operators' commands. */
  readonly withPriority = (): SqlEngine => this.filled().priority;

  set(engine: SqlEngine | undefined): void {
    const ordinary =
      engine &&
      observeEngine(engine, (transaction) => {
        for (const observer of this.observers) observer(transaction);
      });
    this.engines = ordinary && { ordinary, priority: withPriority(ordinary) };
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
