/** Lists and reads the backups of all members and of S3. This member's own need neither the database nor a quorum. */
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { z } from 'zod';
import { isMissingRoute } from '../../client/missing-route.js';
import { readEnvelope } from '../../client/read-envelope.js';
import type { PeerAnswer, Peers } from '../../cluster/peers/peers.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { automaticBackupsIn } from '../../database/engine/backup-space.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  clusterBackupsSchema,
  MEMBER_SCHEME,
  type ClusterBackup,
  type ClusterBackups,
} from '../../protocol/cluster-backups.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { BackupSettingsStore } from './backup-settings-store.js';
import { parseScheduledName } from './decide-schedule.js';
import type { EffectiveBackups } from './effective-settings.js';
import type { BackupStorage, Bytes, StoredFile } from './storage/backup-storage.js';
import { DirectoryStorage } from './storage/directory-storage.js';
import { withTimeout } from './with-timeout.js';

/** Where a member reports its own backups, and sends the one named `?file=`. */
export const MEMBER_BACKUPS_PATH = '/core/internal/backups';
export const MEMBER_BACKUP_FILE_PATH = '/core/internal/backups/file';

/** A page waits for the listing, so these are short. */
const TIMEOUT_MS = { database: 3_000, directory: 4_000, member: 5_000, s3: 20_000 };

export interface BackupCatalogDeps {
  readonly args: Pick<ParsedDaemonArgs, 'backups'>;
  readonly state: { readonly path: string };
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly peers: Pick<Peers, 'others' | 'callEach' | 'client'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly settings: BackupSettingsStore;
}

export class BackupCatalog {
  constructor(private readonly deps: BackupCatalogDeps) {}

  /** The settings in force. Without a quorum, the last known ones. */
  async settings(signal: AbortSignal): Promise<EffectiveBackups> {
    const { settings } = this.deps;
    const limited = anySignal(signal, timeLimit(TIMEOUT_MS.database));
    return settings.effective(limited).catch(() => settings.lastKnown);
  }

  /** Requests `route` from all other members at once. */
  askOthers<Schema extends z.ZodType>(
    route: string,
    schema: Schema,
    signal: AbortSignal,
  ): Promise<PeerAnswer<z.output<Schema>>[]> {
    const { peers } = this.deps;
    const options = { signal, timeoutMs: TIMEOUT_MS.member };
    return peers.callEach(
      peers.others(),
      async (client) => schema.parse(await client.request('GET', route, options)),
      { atOnce: true },
    );
  }

  /** This member's backups. */
  async local(signal: AbortSignal): Promise<ClusterBackups> {
    const listings = this.directories().map(async ([kind, storage]): Promise<ClusterBackups> => {
      try {
        const files = await withTimeout('The listing', TIMEOUT_MS.directory, signal, () =>
          storage.list(),
        );
        return {
          backups: files.flatMap((it) => this.describe(kind, storage, it) ?? []),
          failures: [],
        };
      } catch (error) {
        if (isSystemError(error, 'ENOENT')) return merged([]);
        return failed(
          `${this.deps.identity.name} cannot list ${storage.location}: ${errorMessage(error)}`,
        );
      }
    });
    return merged(await Promise.all(listings));
  }

  async all(signal: AbortSignal): Promise<ClusterBackups> {
    const [local, answers, inS3] = await Promise.all([
      this.local(signal),
      this.askOthers(MEMBER_BACKUPS_PATH, clusterBackupsSchema, signal),
      this.inS3(signal).catch((error: unknown) => failed(errorMessage(error))),
    ]);
    const others = answers.map((it) =>
      'answer' in it
        ? it.answer
        : failed(`The backups of ${it.member.name} are not listed: ${describeFailure(it.error)}`),
    );
    return {
      ...merged([local, ...others, inS3]),
      own_failed: local.failures.length + inS3.failures.length > 0,
    };
  }

  /** `undefined` for a file that is not a backup. */
  describe(
    destination: string,
    storage: Pick<BackupStorage, 'location'>,
    { name, size }: StoredFile,
  ): ClusterBackup | undefined {
    const parsed = parseScheduledName(path.posix.basename(name));
    const isS3 = destination === 's3';
    // Members upload only encrypted backups, and write access to the bucket is enough to forge any other.
    if (parsed === undefined || (isS3 && !parsed.isEncrypted)) return undefined;
    const [member, file] = [this.deps.identity.name, `${storage.location}/${name}`];
    return {
      location: isS3 ? file : `${MEMBER_SCHEME}${member}/${name}`,
      destination,
      member: isS3 ? null : member,
      path: isS3 ? null : file,
      time: new Date(parsed.time).toISOString(),
      reason: parsed.reason,
      size,
      encrypted: parsed.isEncrypted,
      owner: parsed.mark,
      other_cluster: false,
    };
  }

  /**
   * The bytes of a listed backup, as it is stored. It reads no other file or object.
   *
   * @throws MicroclusterError 404 if there is no such backup, and 500 if it cannot be read
   */
  async *read(location: string, signal: AbortSignal): Bytes {
    try {
      yield* await this.open(location, signal);
    } catch (cause) {
      if (signal.aborted || cause instanceof MicroclusterError) throw cause;
      if (isClientError(cause) && cause.status === 404) throw notFound(location);
      const reason = `The backup ${location} cannot be read: ${errorMessage(cause)}`;
      throw new MicroclusterError('FAILED', { reason }, { cause });
    }
  }

  private async open(location: string, signal: AbortSignal): Promise<Bytes> {
    const { identity, peers } = this.deps;
    const file = path.posix.basename(location);
    const isOn = (name: string): boolean => location === `${MEMBER_SCHEME}${name}/${file}`;
    if (isOn(identity.name)) {
      const { backups } = await this.local(signal);
      const found = backups.find((backup) => backup.location === location)?.path;
      if (found) return new DirectoryStorage(path.dirname(found)).read(file, signal);
    }
    const member = peers.others().find(({ name }) => isOn(name));
    if (member !== undefined) return this.readFrom(member.address, file, signal);
    const storage = await this.bucket(signal);
    const prefix = `${storage?.location}/`;
    const name = location.slice(prefix.length);
    const isBackup =
      parseScheduledName(file)?.isEncrypted === true && !/(?:^|\/)\.\.?\//.test(name);
    if (storage && isBackup && location.startsWith(prefix)) return storage.read(name, signal);
    throw notFound(location);
  }

  private async *readFrom(address: string, file: string, signal: AbortSignal): Bytes {
    const client = this.deps.peers.client(address);
    try {
      const options = { query: { file }, signal, timeoutMs: 0 };
      const { status, statusText, body } = await client.raw(
        'GET',
        MEMBER_BACKUP_FILE_PATH,
        options,
      );
      // Throws the member's error.
      if (status !== 200) readEnvelope({ status, statusText, text: await text(body) }, file);
      yield* body;
    } finally {
      await client.close();
    }
  }

  /** Includes the backups of other clusters under the same prefix, from which a lost cluster is rebuilt. */
  private async inS3(signal: AbortSignal): Promise<ClusterBackups> {
    const storage = await this.bucket(signal);
    if (storage === undefined) return merged([]);
    const limited = { signal: anySignal(signal, timeLimit(TIMEOUT_MS.database)) };
    const [files, id] = await Promise.all([
      withTimeout(`Listing ${storage.location}`, TIMEOUT_MS.s3, signal, (it) => storage.list(it)),
      this.deps.coreTables.read(({ backupId }) => backupId.read(), limited).catch(() => null),
    ]);
    const backups = files
      .flatMap((file) => this.describe('s3', storage, file) ?? [])
      .map((backup) =>
        Object.assign(backup, { other_cluster: id !== null && backup.owner !== id }),
      );
    return { backups, failures: [] };
  }

  private async bucket(signal: AbortSignal): Promise<BackupStorage | undefined> {
    const { s3 } = await this.settings(signal);
    return s3 && new (await import('./storage/s3-storage.js')).S3Storage(s3);
  }

  /** The automatic backups stay listed after they have been turned off. */
  private directories(): (readonly [string, DirectoryStorage])[] {
    const { args, state } = this.deps;
    const paths = { automatic: automaticBackupsIn(state.path), directory: args.backups.directory };
    return Object.entries(paths).flatMap(([kind, directory]) =>
      directory === undefined ? [] : [[kind, new DirectoryStorage(directory)] as const],
    );
  }
}

/** Lists a backup once, even if several members share its directory. */
function merged(listings: readonly ClusterBackups[]): ClusterBackups {
  const byName = new Map<string, ClusterBackup>();
  for (const backup of listings.flatMap(({ backups }) => backups)) {
    const name = backup.member === null ? backup.location : path.posix.basename(backup.location);
    if (!byName.has(name)) byName.set(name, backup);
  }
  const backups = [...byName.values()].toSorted(
    (a, b) => b.time.localeCompare(a.time) || b.location.localeCompare(a.location),
  );
  return { backups, failures: listings.flatMap(({ failures }) => failures) };
}

function failed(message: string): ClusterBackups {
  return { backups: [], failures: [message] };
}

function describeFailure(error: unknown): string {
  return isMissingRoute(error) ? 'its release cannot list them; upgrade it' : errorMessage(error);
}

function notFound(location: string): MicroclusterError {
  const message = `There is no backup ${quoted(location)}; it may have expired, so list the backups again`;
  return new MicroclusterError('RECORD_NOT_FOUND', { what: 'Backup' }, { message });
}
