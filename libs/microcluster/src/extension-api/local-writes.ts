/** Tells a library when this member has written to the database, and lets it name the writer. */
import { inCopiedContext } from '@microcluster/dqlite/internal/root-context';
import { Injectable } from '@nestjs/common';
import { WriteLabels } from '../database/application/write-labels.js';
import { EngineSlot } from '../database/engine/engine-slot.js';

/** Injectable anywhere in an application that imports `MicroclusterModule`. */
@Injectable()
export class LocalWrites {
  /** @internal */
  constructor(
    private readonly slot: EngineSlot,
    private readonly labels: WriteLabels = new WriteLabels(),
  ) {}

  /**
   * Calls `listener` after each write of this member that may have committed. That includes failed writes, because
   * their outcome can be unknown. Read the database to learn what has changed.
   *
   * @param listener sees the writer's async context. It delays the writer, so it must be fast and must not throw
   * @returns a function that unsubscribes
   */
  onWrite(listener: () => void): () => void {
    return this.slot.observe(({ writes, outcome }) => {
      if (writes && outcome !== 'rolled-back') inCopiedContext(listener);
    });
  }

  /**
   * Runs `work`. If its writes keep other writers waiting, the doctor names it by `label`.
   *
   * @param label such as `the job "import"`. It must not contain application data, because support archives include it.
   */
  label<T>(label: string, work: () => Promise<T>): Promise<T> {
    return this.labels.runTask(label, work);
  }
}
