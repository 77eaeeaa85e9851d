/** Restores a backup, and previews a restore. Go Microcluster has no such endpoints. */
import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { isDqliteError } from '@microcluster/dqlite';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { MAX_TRANSACTION_BYTES } from '../../database/engine/memory-model.js';
import { withPriority } from '../../database/engine/engine-wrappers.js';
import { databaseCauseOf } from '../../errors/error-mapping.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { BackupCatalog } from '../../operations/backup/backup-catalog.js';
import { decrypted } from '../../operations/backup/decrypt-backup.js';
import { previewContents } from '../../operations/backup/preview-contents.js';
import {
  RestoreAnnouncer,
  type RestoreAnnouncement,
} from '../../operations/backup/restore-announcer.js';
import { restoreBackup } from '../../operations/backup/restore-backup.js';
import {
  inspectBackup,
  previewRestore,
  type InspectedBackup,
  type ReleaseVersions,
} from '../../operations/backup/restore-plan.js';
import { RestoreWatcher } from '../../operations/backup/restore-watcher.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { isSqliteBackup } from '../../operations/backup/sqlite-backup.js';
import type { Bytes } from '../../operations/backup/storage/backup-storage.js';
import { discardUpload } from '../../operations/import/discard-upload.js';
import { receiveUpload } from '../../operations/import/receive-upload.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import { DATA_SIZE_DOC, statedDataSize } from '../../operations/resources/upload-size.js';
import { BACKUP_KEY_HEADER } from '../../protocol/cluster-backups.js';
import { parseValue } from '../../protocol/parse-body.js';
import {
  RESTORE_NOTICE_PATH,
  RESTORE_PREVIEW_PATH,
  restoreNoticeReplySchema,
  restoreNoticeSchema,
  restorePreviewSchema,
  restoreReplySchema,
  type RestoreReply,
} from '../../protocol/restore.js';
import { Features } from '../../settings/features.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';

const QUERY_DOC = {
  ...DATA_SIZE_DOC,
  source:
    'The file name of the upload. An automatic backup with this name is not deleted for space meanwhile.',
  location: `A stored backup to use instead of the request body. An encrypted backup needs the header ${BACKUP_KEY_HEADER}.`,
};

const NO_UNDO: Pick<RestoreReply, 'undo_location' | 'undo_failure'> = {
  undo_location: null,
  undo_failure: null,
};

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
    private readonly catalog: BackupCatalog,
    private readonly backups: ScheduledBackups,
    private readonly announcer: RestoreAnnouncer,
    private readonly watcher: RestoreWatcher,
    private readonly coreTables: CoreTables,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('POST', '/core/control/restore', {
    scope: 'restore',
    audit: 'backup.restore',
    streamsBody: true,
    doc: {
      summary: "Replace the cluster's data with the backup in the request body",
      query: QUERY_DOC,
      reply: restoreReplySchema.loose(),
    },
  })
  async restore(request: CoreRequest) {
    if (this.isRestoring) {
      throw new MicroclusterError('CONFLICT', { reason: 'A restore is already in progress' });
    }
    this.isRestoring = true;
    try {
      const location = request.query.get('location');
      if (location !== null) request.audit({ target: location });
      const announcement = this.announcer.begin(request);
      return await this.withUpload(request, (file, signal) =>
        this.restoreFile(file, announcement, signal),
      );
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
      query: QUERY_DOC,
      reply: restorePreviewSchema,
    },
  })
  preview(request: CoreRequest) {
    return this.withUpload(request, async (file, signal) => {
      const sql = withPriority(this.runtime.opened.sql);
      const backup = await inspectBackup(file, 'The backup', sql.name, signal);
      const plan = await previewRestore(sql, backup, this.versions(), signal);
      const { all } = this.features;
      const { orphanedRows, notices } = await previewContents(sql, file, backup, plan, signal, all);
      const { created, member, application } = backup.header;
      const summary = { created, member, application };
      return {
        ...summary,
        dropped_tables: plan.droppedTables,
        orphaned_rows: orphanedRows,
        notices,
      };
    });
  }

  @CoreRoute('POST', RESTORE_NOTICE_PATH, {
    audit: false,
    doc: {
      summary: 'Notify this member of a restore',
      body: restoreNoticeSchema,
      reply: restoreNoticeReplySchema,
    },
  })
  async notice({ body }: CoreRequest) {
    const { id } = parseValue(restoreNoticeSchema, body, 'request');
    return { needs_manual_restart: await this.watcher.notice(id) };
  }

  private versions(): ReleaseVersions {
    const { versions, featureVersions, migrationLists } = this.upgrades;
    return { ...versions, features: featureVersions, migrations: migrationLists };
  }

  private async withUpload<T>(
    request: CoreRequest,
    work: (file: string, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { bodyStream, headers, query, signal } = request;
    using _pin = this.runtime.opened.backupSpace?.pin(
      path.basename(query.get('location') ?? query.get('source') ?? ''),
    );
    try {
      const combined = anySignal(signal, this.daemon.drained);
      await this.coreTables.read(({ update }) => update.requireNoRollout('restore a backup'), {
        signal: combined,
      });
      // A browser states only the length. A version 1 backup is larger than its pages, but never this large.
      const [stated, length] = [statedDataSize(query), Number(headers['content-length'])];
      const size = stated ?? (length > MAX_TRANSACTION_BYTES ? length : 0);
      await this.survey.requireRoom('restore', size, combined);
      return await withScratchDirectory(this.state.path, randomUUID(), async (directory) => {
        const file = path.join(directory, 'backup');
        const plain = Readable.from(await this.plainBytes(request, combined));
        await receiveUpload(plain, [{ file, bytes: Infinity }], {
          directory: this.state.path,
          minimumFreeBytes: this.args.minimumFreeBytes,
        }).finally(() => plain.destroy());
        if (stated === undefined && (await isSqliteBackup(file))) {
          await this.survey.requireRoom('restore', (await stat(file)).size, combined);
        }
        return work(file, combined);
      });
    } catch (cause) {
      if (isLeaderLost(cause)) {
        const reason = isDqliteError(databaseCauseOf(cause), 'NO_LEADER')
          ? 'The cluster has no leader. Check that a majority of the voters is running. Nothing has changed. Try again'
          : 'This member lost its connection to the leader. Nothing has changed. Try again';
        throw new MicroclusterError('UNAVAILABLE', { reason }, { cause });
      }
      // A canceled upload is not a bug in the daemon.
      if (!signal.aborted || bodyStream?.readableEnded !== false) throw cause;
      throw new InvalidValueError('The client aborted the upload of the backup', { cause });
    }
  }

  /** The uploaded backup, or the stored one that the query names. */
  private async plainBytes(
    { bodyStream, headers, query }: CoreRequest,
    signal: AbortSignal,
  ): Promise<Bytes> {
    const [location, fileKey] = [query.get('location'), headers[BACKUP_KEY_HEADER]];
    const identity =
      fileKey === undefined
        ? undefined
        : (await import('../../operations/backup/age.js')).withFileKey(String(fileKey));
    if (location !== null)
      return decrypted(this.catalog.read(location, signal), location, identity);
    // Do not destroy the request, which would also destroy the connection on which an error is sent.
    const upload = (bodyStream ?? Readable.from([])).iterator({ destroyOnReturn: false });
    return decrypted(upload, 'The backup', identity);
  }

  /** Takes the backup with which the restore can be undone. A backup that the restore would reject causes none. */
  private async backUpBefore(backup: InspectedBackup, signal: AbortSignal) {
    if (!this.args.backups.automatic) return NO_UNDO;
    await previewRestore(withPriority(this.runtime.opened.sql), backup, this.versions(), signal);
    const { backup: undo, failure = null } = await this.backups.takeBefore('restore', signal);
    const described = undo && this.catalog.describe('automatic', undo.storage, undo.file);
    return { undo_location: described?.location ?? null, undo_failure: failure };
  }

  private async restoreFile(
    file: string,
    { record, publish }: RestoreAnnouncement,
    signal: AbortSignal,
  ) {
    const { upgrades } = this;
    let undo = NO_UNDO;
    const onVerified = async (backup: InspectedBackup): Promise<void> => {
      undo = await this.backUpBefore(backup, signal);
    };
    const { header, tables, rows, droppedTables, orphanedRows } = await restoreBackup(
      this.runtime.observedSql,
      file,
      'The backup',
      this.versions(),
      (engine, targets) => upgrades.applyOn(engine, signal, { upTo: () => targets }),
      signal,
      { features: this.features.all, onVerified, record, onRead: () => discardUpload(file) },
    );
    const { features: _features, ...summary } = { ...header, tables, rows };
    this.args.logger.log({ event: 'backup-restored', ...summary, droppedTables, orphanedRows });
    return { ...summary, ...undo, orphaned_rows: orphanedRows, restart_members: await publish() };
  }
}

/** A restore is one transaction, and nothing fails after its commit. A commit that may have succeeded has another outcome. */
function isLeaderLost(error: unknown): boolean {
  const cause = databaseCauseOf(error);
  const codes = ['NO_LEADER', 'NOT_LEADER', 'LEADERSHIP_LOST', 'CONNECTION_LOST'] as const;
  return isDqliteError(cause, ...codes) && cause.outcome === 'not-executed';
}
