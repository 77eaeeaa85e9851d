/** Holds the engine that the daemon has opened, for the data sources. */
import type { SqlEngine } from '@microcluster/dqlite';
import { observeEngine, type TransactionObserver } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** Empty until the daemon is initialized. A data source reads the slot in each `initialize()`. */
export class EngineSlot {
  private engine: SqlEngine | undefined;
  private observer: TransactionObserver | undefined;

  /** @throws MicroclusterError `NOT_INITIALISED` while the slot is empty */
  readonly current = (): SqlEngine => {
    if (this.engine === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.engine;
  };

  set(engine: SqlEngine | undefined): void {
    const { observer } = this;
    this.engine = engine && observer ? observeEngine(engine, observer) : engine;
  }

  /** Reports the transactions of every engine that is set from now on to `observer`. */
  observe(observer: TransactionObserver): void {
    this.observer = observer;
  }
}
