/** Holds the engine that the daemon has opened, for the data sources. */
import type { SqlEngine } from '@microcluster/dqlite';
import { observeEngine, type TransactionObserver } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** Empty until the daemon is initialized. A data source reads the slot in each `initialize()`. */
export class EngineSlot {
  private engine: SqlEngine | undefined;
  private readonly observers = new Set<TransactionObserver>();

  /** @throws MicroclusterError `NOT_INITIALISED` while the slot is empty */
  readonly current = (): SqlEngine => {
    if (this.engine === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.engine;
  };

  set(engine: SqlEngine | undefined): void {
    this.engine =
      engine &&
      observeEngine(engine, (transaction) => {
        for (const observer of this.observers) observer(transaction);
      });
  }

  /** Reports the transactions of every engine to `observer`. @returns a function that ends this */
  observe(observer: TransactionObserver): () => void {
    this.observers.add(observer);
    return () => void this.observers.delete(observer);
  }
}
