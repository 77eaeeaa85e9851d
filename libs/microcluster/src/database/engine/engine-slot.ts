/** Holds the engine that the daemon has opened, for the data sources. */
import type { SqlEngine } from '@microcluster/dqlite';
import type { TransactionObserver } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Feature } from '../../settings/features.js';
import { type CallerEngines, callerEngines } from './engine-wrappers.js';

/** Empty until the daemon is initialized. A data source reads the slot in each `initialize()`. */
export class EngineSlot {
  private engines: CallerEngines | undefined;
  private readonly observers = new Set<TransactionObserver>();

  /** The engine for the application. @throws MicroclusterError `NOT_INITIALISED` while the slot is empty */
  readonly current = (): SqlEngine => this.filled().application;

  /** Like {@link current}, for the framework and for migrations. */
  readonly withPriority = (): SqlEngine => this.filled().framework;

  /** Like {@link withPriority}, for operators' commands. Their SQL is checked as the application's is. */
  readonly forOperators = (): SqlEngine => this.filled().operator;

  set(engine: SqlEngine | undefined, features: readonly Feature[] = []): void {
    this.engines =
      engine &&
      callerEngines(engine, features, (transaction) => {
        for (const observer of this.observers) observer(transaction);
      });
  }

  /** Reports the transactions of every engine to `observer`. @returns a function that ends this */
  observe(observer: TransactionObserver): () => void {
    this.observers.add(observer);
    return () => void this.observers.delete(observer);
  }

  private filled(): CallerEngines {
    if (this.engines === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.engines;
  }
}
