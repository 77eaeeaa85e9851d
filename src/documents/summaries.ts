/** The scheduled job that records the totals of all documents. One member runs it for each planned time. */
import { Injectable } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { DqliteDataSource } from '@microcluster/dqlite';
import { OncePerCluster, type ScheduledRun } from '@microcluster/services/schedule';
import { LessThanOrEqual } from 'typeorm';
import { Summary } from './summary.entity.js';

/** Short, so that the demo sees several runs. */
const INTERVAL_MS = 1_000;
const KEPT_SUMMARIES = 100;

@Injectable()
export class Summaries {
  constructor(private readonly dataSource: DqliteDataSource) {}

  /** The stored summaries, newest first. */
  read(): Promise<Summary[]> {
    return this.dataSource.manager.find(Summary, { order: { scheduledFor: 'DESC' } });
  }

  @Interval('summarize', INTERVAL_MS)
  @OncePerCluster()
  async summarize({ scheduledFor, signal }: ScheduledRun): Promise<void> {
    await this.dataSource.retryableTransaction(
      async (manager) => {
        const [totals] = await manager.query<[Pick<Summary, 'documents' | 'words'>]>(
          'SELECT count(*) AS documents, coalesce(sum(words), 0) AS words FROM documents',
        );
        const { id } = await manager.save(manager.create(Summary, { scheduledFor, ...totals }));
        await manager.delete(Summary, { id: LessThanOrEqual(id - KEPT_SUMMARIES) });
      },
      { signal },
    );
  }
}
