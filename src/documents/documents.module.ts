/** The documents feature of `microd --services`: an upload, a queued job, a lock, a scheduled job and a live list. */
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { expand, MicroclusterModule } from '@microcluster/nest';
import { ClusterChangesModule, watchTable } from '@microcluster/services/changes';
import { ClusterFilesModule } from '@microcluster/services/files';
import { ClusterLocksModule } from '@microcluster/services/locks';
import { ClusterQueueModule } from '@microcluster/services/queue';
import { ClusterScheduleModule } from '@microcluster/services/schedule';
import { createDocuments } from './create-documents.migration.js';
import { DocumentList } from './document-list.js';
import { Document } from './document.entity.js';
import { DocumentsController } from './documents.controller.js';
import { Summaries } from './summaries.js';
import { Summary } from './summary.entity.js';
import { Uploads } from './uploads.js';
import { WordCounter } from './word-counter.js';

/**
 * How long a queued job and its lock outlive their member. The demo sets 3 s, so that it sees a takeover soon. In
 * production, keep the default: an election or an overload that outlasts the TTL also interrupts healthy members' jobs.
 */
const JOB_TTL_MS = Number(process.env['DOCUMENTS_JOB_TTL_MS'] ?? 60_000);
/** Short, because the next run replaces an interrupted summary a second later. */
const SUMMARY_TTL_MS = 3_000;

@Module({
  imports: [
    MicroclusterModule.forFeature({
      name: 'documents',
      migrations: [createDocuments],
      entities: [Document, Summary],
    }),
    // Use a feature of its own. A second migration of `documents` would wait for release 0.1, which lacks `expand()`.
    MicroclusterModule.forFeature({
      name: 'documents-live',
      migrations: [expand(watchTable('documents'))],
    }),
    TypeOrmModule.forFeature([Document]),
    ClusterChangesModule.forRoot(),
    ClusterFilesModule.forRoot(),
    ClusterLocksModule.forRoot({ ttlMs: JOB_TTL_MS }),
    ClusterQueueModule.forRoot({ leaseTtlMs: JOB_TTL_MS }),
    ClusterScheduleModule.forRoot({ leaseTtlMs: SUMMARY_TTL_MS }),
  ],
  controllers: [DocumentsController],
  providers: [DocumentList, Summaries, Uploads, WordCounter],
})
export class DocumentsModule {}
