/** The queued job that counts the words of a document. If its member dies, another member retries it. */
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState } from '@microcluster/nest';
import { FileStore } from '@microcluster/services/files';
import { Locks } from '@microcluster/services/locks';
import { JobHandler, UnrecoverableError, type Job } from '@microcluster/services/queue';
import { Document } from './document.entity.js';

export const COUNT_WORDS = 'count-words';

export interface CountWordsData {
  readonly name: string;
  /** How long the first attempt waits, which leaves time to kill its member or to break its lock. */
  readonly stallMs: number;
}

@Injectable()
export class WordCounter {
  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly files: FileStore,
    private readonly locks: Locks,
    private readonly cluster: ClusterState,
  ) {}

  /**
   * Two uploads under one name add two jobs. Without the lock, the job that has read the older content could write its
   * result last.
   */
  @JobHandler(COUNT_WORDS, { concurrency: 4 })
  async count({ data: { name, stallMs }, attempt, signal }: Job<CountWordsData>): Promise<void> {
    await this.locks.withLock(`document:${name}`, { signal }, async (lock) => {
      const words = await this.wordsIn(name);
      if (attempt === 1) await sleep(stallMs, undefined, { signal: lock.signal });
      await this.dataSource.transaction(async (manager) => {
        // Check the lock, because a member that was frozen may have lost it without noticing.
        await lock.assertHeld(manager);
        await manager.update(Document, { name }, { words, countedBy: this.cluster.name });
      });
    });
  }

  private async wordsIn(name: string): Promise<number> {
    const file = await this.files.get(name);
    if (file === undefined) throw new UnrecoverableError(`The document "${name}" does not exist`);
    const content = await text(file.stream);
    if (content.includes('\0')) throw new UnrecoverableError(`The document "${name}" is binary`);
    return content.match(/\S+/g)?.length ?? 0;
  }
}
