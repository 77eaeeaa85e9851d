/** Restores a backup, and previews a restore. Go Microcluster has no such endpoints. */
import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { MAX_TRANSACTION_BYTES } from '../../database/engine/memory-model.js';
import { withPriority } from '../../database/engine/priority-engine.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { previewOrphanedRows } from '../../operations/backup/preview-orphans.js';
import { restoreBackup } from '../../operations/backup/restore-backup.js';
import {
  inspectBackup,
  previewRestore,
  type ReleaseVersions,
} from '../../operations/backup/restore-plan.js';
import { isSqliteBackup } from '../../operations/backup/sqlite-backup.js';
import { discardUpload } from '../../operations/import/discard-upload.js';
import { receiveUpload } from '../../operations/import/receive-upload.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import { DATA_SIZE_DOC, statedDataSize } from '../../operations/resources/upload-size.js';
import {
  RESTORE_PREVIEW_PATH,
  restorePreviewSchema,
  restoreReplySchema,
} from '../../protocol/restore.js';
import { Features } from '../../settings/features.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';

@Injectable()
export class RestoreEndpoints {
  private isRestoring = false;

  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
    private readonly upgrades: UpgradeCoordinator,
    private readonly state: StateDirectory,
    private readonly features: Features,
    private readonly survey: StorageSurvey,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('POST', '/core/control/restore', {
    scope: 'restore',
    audit: 'backup.restore',
    streamsBody: true,
    doc: {
      summary: "Replace the cluster's data with the backup in the request body",
      query: DATA_SIZE_DOC,
      reply: restoreReplySchema.loose(),
    },
  })
  async restore(request: CoreRequest) {
    if (this.isRestoring) {
      throw new MicroclusterError('CONFLICT', { reason: 'A restore is already in progress' });
    }
    this.isRestoring = true;
    try {
      return await this.withUpload(request, (file, signal) => this.restoreFile(file, signal));
    } finally {
      this.isRestoring = false;
    }
  }

  @CoreRoute('POST', RESTORE_PREVIEW_PATH, {
    scope: 'restore',
    audit: false,
    streamsBody: true,
    doc: {
      summary: 'List the tables and rows that restoring the backup in the request body would drop',
      query: DATA_SIZE_DOC,
      reply: restorePreviewSchema,
    },
  })
  preview(request: CoreRequest) {
    return this.withUpload(request, async (file, signal) => {
      const sql = withPriority(this.runtime.opened.sql);
      const backup = await inspectBackup(file, 'The backup', sql.name, signal);
      const plan = await previewRestore(sql, backup, this.versions(), signal);
      const orphanedRows = await previewOrphanedRows(sql, file, backup, plan, signal);
      return { dropped_tables: plan.droppedTables, orphaned_rows: orphanedRows };
    });
  }

  private versions(): ReleaseVersions {
    const { versions, featureVersions, migrationLists } = this.upgrades;
    return { ...versions, features: featureVersions, migrations: migrationLists };
  }

  private async withUpload<T>(
    { bodyStream, headers, query, signal }: CoreRequest,
    work: (file: string, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    try {
      const combined = anySignal(signal, this.daemon.drained);
      // A browser states only the length. A version 1 backup is larger than its pages, but never this large.
      const [stated, length] = [statedDataSize(query), Number(headers['content-length'])];
      const size = stated ?? (length > MAX_TRANSACTION_BYTES ? length : 0);
      await this.survey.requireRoom('restore', size, combined);
      return await withScratchDirectory(this.state.path, randomUUID(), async (directory) => {
        const file = path.join(directory, 'backup');
        await receiveUpload(bodyStream ?? Readable.from([]), [{ file, bytes: Infinity }], {
          directory: this.state.path,
          minimumFreeBytes: this.args.minimumFreeBytes,
        });
        if (stated === undefined && (await isSqliteBackup(file))) {
          await this.survey.requireRoom('restore', (await stat(file)).size, combined);
        }
        return work(file, combined);
      });
    } catch (cause) {
      // A canceled upload is not a bug in the daemon.
      if (!signal.aborted || bodyStream?.readableEnded !== false) throw cause;
      throw new InvalidValueError('The client aborted the upload of the backup', { cause });
    }
  }

  private async restoreFile(file: string, signal: AbortSignal) {
    const { upgrades } = this;
    const { header, tables, rows, droppedTables, orphanedRows } = await restoreBackup(
      this.runtime.observedSql,
      file,
      'The backup',
      this.versions(),
      (engine, targets) => upgrades.applyOn(engine, signal, { upTo: () => targets }),
      signal,
      { features: this.features.all, onRead: () => discardUpload(file) },
    );
    const { features: _features, ...summary } = { ...header, tables, rows };
    this.args.logger.log({ event: 'backup-restored', ...summary, droppedTables, orphanedRows });
    return { ...summary, orphaned_rows: orphanedRows };
  }
}
