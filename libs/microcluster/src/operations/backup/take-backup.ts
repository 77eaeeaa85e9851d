/** Takes a consistent backup of a database without blocking writers. */
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import path from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import type { SqlEngine } from '@microcluster/dqlite';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { BackupSpace } from '../../database/engine/backup-space.js';
import type { CapacityGuard } from '../../database/engine/capacity-guard.js';
import { readDatabaseSize } from '../../database/engine/database-size.js';
import { withPriority } from '../../database/engine/engine-wrappers.js';
import { findTemporarySpace, type TemporarySpace } from '../../database/engine/temporary-space.js';
import type { ContentsRecord } from '../../database/copy/contents.js';
import { readContents } from '../../database/copy/read-contents.js';
import { TABLE_REGISTRY, type TableRegistry } from '../../database/tables/table-registry.js';
import { migrationHistory } from '../../database/migrations/apply/migration-order.js';
import { writeContents } from '../../database/copy/write-contents.js';
import { executorOn, withConnection } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { FeaturesTable, storedFeatureSchema } from '../../database/tables/features-table.js';
import { readSchemaVersions } from '../../database/tables/schema-versions.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';
import type { BackupHeader } from './backup-format.js';
import { openFileDatabase } from './file-database.js';
import { sealBackup } from './sqlite-backup.js';

const MIB = 1024 * 1024;
/** Large chunks reduce overhead, because each chunk passes through the event loops of two processes. */
const CHUNK_BYTES = MIB;

export interface BackupSource extends TemporarySpace {
  readonly sql: SqlEngine;
  /** The application's version. */
  readonly application: string;
  /** Name of this member. */
  readonly member: string;
  readonly capacity?: Pick<CapacityGuard, 'countAsReusable'> | undefined;
  readonly space?: BackupSpace | undefined;
}

/** The backup source for a running member. */
export function sourceOf({
  args,
  state,
  identity,
  runtime,
}: {
  readonly args: Pick<ParsedDaemonArgs, 'minimumFreeBytes' | 'version' | 'backups'>;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
}): BackupSource {
  return {
    sql: withPriority(runtime.opened.sql),
    capacity: runtime.opened.capacity,
    space: runtime.opened.backupSpace,
    application: args.version,
    member: identity.name,
    stateDir: state.path,
    backupDir: args.backups.directory,
    minimumFreeBytes: args.minimumFreeBytes,
  };
}

/**
 * Copies all tables in one read transaction, which does not block writers.
 *
 * @param onCopied receives the size of the backup, without its trailer. If it throws, there is no backup.
 * @returns a stream of the backup; the underlying file is already unlinked
 * @throws MicroclusterError `FAILED` if there is not enough disk space; the abort reason of `signal`
 */
export async function takeBackup(
  source: BackupSource,
  signal: AbortSignal,
  onCopied?: (bytes: number) => unknown,
): Promise<Readable> {
  const bytes = await estimateBackup(source, signal);
  using claim = source.space?.claim(bytes);
  const root = await findTemporarySpace(source, claim?.total ?? bytes);
  return await withScratchDirectory(root, randomUUID(), async (directory) => {
    const file = path.join(directory, 'backup');
    const handle = await open(file, 'w+', 0o600);
    try {
      source.capacity?.countAsReusable(handle);
      const combined = anySignal(signal, source.space?.watchCopy(handle));
      const header = await copyInto(file, source, combined).catch((error: unknown) => {
        combined.throwIfAborted();
        throw error;
      });
      claim?.[Symbol.dispose]();
      await onCopied?.((await handle.stat()).size);
      const database = handle.createReadStream({ highWaterMark: CHUNK_BYTES });
      return addAbortSignal(combined, sealBackup(database, header));
    } catch (error) {
      await handle.close();
      throw error;
    }
  });
}

/** The approximate size of a backup, in bytes. */
export async function estimateBackup({ sql }: BackupSource, signal: AbortSignal): Promise<number> {
  const { total, free } = await readDatabaseSize(sql, { signal });
  return total - free;
}

async function copyInto(
  file: string,
  source: BackupSource,
  signal: AbortSignal,
): Promise<BackupHeader> {
  const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  return withConnection(source.sql, signal, async (from) => {
    const to = await openFileDatabase(source.sql.name, file, 'write');
    try {
      // Unlink it now, so that a crash leaves no copy outside the state directory. The embedded engine needs the name.
      if (source.sql.name === 'dqlite') await unlink(file);
      await from.begin('deferred', options);
      const executor = executorOn(from, options);
      const schema = await readSchemaVersions(executor);
      const [first] = await migrationHistory(executor);
      const stored = await new FeaturesTable(executor).schemas();
      const features = stored.map((feature) => storedFeatureSchema.parse(feature));
      const epoch = await new DatabaseEpoch(executor).read();
      const created = currentDate().toISOString();
      const records = withoutExcludedRows(
        readContents(from, options),
        TABLE_REGISTRY.with(features),
      );
      await to.connection.run('PRAGMA foreign_keys = OFF', [], options);
      await to.connection.begin('immediate', options);
      await writeContents(to.connection, records, () => true, options);
      await to.connection.commit(options);
      const { application, member } = source;
      const format = 'microcluster-backup';
      return {
        format,
        version: 2,
        created,
        application,
        member,
        schema: { ...schema },
        exact: true,
        ...(first?.id !== undefined && { firstUpdate: first.name }),
        ...(epoch !== undefined && { features, epoch }),
      };
    } finally {
      await to.close();
    }
  });
}

async function* withoutExcludedRows(
  records: AsyncIterable<ContentsRecord>,
  registry: TableRegistry,
): AsyncGenerator<ContentsRecord, void, undefined> {
  for await (const record of records) {
    const isData = record.kind !== 'object' && record.kind !== 'header';
    if (!isData || registry.policyOf(record.table).backup === 'rows') yield record;
  }
}
