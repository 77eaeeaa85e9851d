/** Stores uploaded documents. */
import { Injectable } from '@nestjs/common';
import { DqliteDataSource } from '@microcluster/dqlite';
import { FileStore } from '@microcluster/services/files';
import { JobQueue } from '@microcluster/services/queue';
import { Document } from './document.entity.js';
import { COUNT_WORDS, type CountWordsData } from './word-counter.js';

@Injectable()
export class Uploads {
  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly files: FileStore,
    private readonly queue: JobQueue,
  ) {}

  /**
   * Creates or replaces a document. The file, the row and the job commit together, so a crash cannot leave a document
   * without its job.
   *
   * @param content the whole text. With a stream, the transaction would block other writers until the client is done.
   * @returns the id of the job that counts its words
   */
  async store(name: string, content: string, stallMs: number): Promise<string> {
    const { id } = await this.dataSource.retryableTransaction(async (manager) => {
      const file = await this.files.put(name, content, {
        contentType: 'text/plain; charset=utf-8',
      });
      await manager.save(Document, { name, bytes: file.size, words: null, countedBy: null });
      return this.queue.add(COUNT_WORDS, { name, stallMs } satisfies CountWordsData);
    });
    return id;
  }
}
