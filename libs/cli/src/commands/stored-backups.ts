/** `microctl backups list` and `microctl backups verify`, and the selection of a backup, which `restore` shares. */
import {
  isClientError,
  listBackups,
  verifyStoredBackup,
  type BackupHeader,
  type BackupSourceOptions,
  type DaemonBackupSettings,
  type StorageOptions,
} from '@microcluster/nest/client';
import { visible } from '@microcluster/nest/operator-input';
import { appOf } from '../connection.js';
import { isoSeconds } from '../output/iso-seconds.js';
import { assertFormat, printListing, type FormatFlag } from '../output/render.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** The daemon only provides defaults, so the commands do not wait long for it. */
const DAEMON_TIMEOUT_MS = 5_000;

interface S3Flags {
  readonly endpoint?: string;
  readonly addressingStyle?: string;
  readonly region?: string;
  readonly credentialsFile?: string;
}

export interface SourceFlags extends S3Flags {
  readonly latest?: boolean;
  readonly identity?: string;
}

export async function list(
  settings: Settings,
  named: string | undefined,
  flags: S3Flags & FormatFlag,
): Promise<void> {
  const { format } = flags;
  assertFormat(format);
  const daemon = await daemonSettings(settings);
  const listings = (named === undefined ? destinationsOf(daemon) : [named]).map((location) =>
    listBackups(location, storageOptions(settings, location, flags, daemon)),
  );
  const backups = (await Promise.all(listings)).flat();
  const own = daemon?.status.find(({ destination }) => destination === 's3')?.location;
  const isOwn = (owner: string): boolean => own?.endsWith(`/${owner}`) === true;
  await printListing(settings, format, {
    header: ['TIME', 'OWNER', 'BYTES', 'LOCATION'],
    rows: backups.map(({ time, owner, size, location }) => [
      isoSeconds(time),
      isOwn(owner) && format !== 'csv' ? `${owner} (this cluster)` : owner,
      String(size),
      location,
    ]),
    objects: backups.map(({ time, isEncrypted, ...backup }) => ({
      time: isoSeconds(time),
      ...backup,
      encrypted: isEncrypted,
    })),
    isSorted: true,
  });
}

export async function verify(
  settings: Settings,
  named: string | undefined,
  flags: SourceFlags,
): Promise<void> {
  const { source, options } = await selectBackup(settings, named, flags);
  const { location, header } = await withProgress(settings, 'Reading the backup', () =>
    verifyStoredBackup(source, options),
  );
  settings.terminal.out(`${describeBackup(header)}${visible(location)} is intact\n`);
}

/** The arguments for the client, with defaults from the environment and the daemon. */
export async function selectBackup(
  settings: Settings,
  named: string | undefined,
  flags: SourceFlags,
): Promise<{ readonly source: string; readonly options: BackupSourceOptions }> {
  const { latest = false, identity } = flags;
  const isLocal = named !== undefined && bucketOf(named) === undefined;
  const daemon = isLocal ? undefined : await daemonSettings(settings);
  const source = named ?? destinationsOf(daemon)[0];
  return {
    source,
    options: {
      ...storageOptions(settings, source, flags, daemon),
      latest,
      ...(identity !== undefined && { identityFile: identity }),
    },
  };
}

export function describeBackup({ created, member, application, schema }: BackupHeader): string {
  const version = application === '' ? '' : ` by version ${application}`;
  return visible(
    `Backup of ${created}, created on ${member}${version}, schema version ${schema.external}\n`,
  );
}

/** `undefined` if there is no daemon, if it is a Go daemon, or if the API token lacks the scope. */
async function daemonSettings(settings: Settings): Promise<DaemonBackupSettings | undefined> {
  if (settings.stateDir === '' && settings.remote === undefined) return undefined;
  const options = { timeoutMs: DAEMON_TIMEOUT_MS, signal: settings.signal };
  const daemon = await (await appOf(settings)).backupSettings(options).catch((error: unknown) => {
    if (isClientError(error) && (error.code === 'UNTRUSTED' || error.status === 401)) throw error;
    return undefined;
  });
  if (daemon === undefined || settings.remote === undefined) return daemon;
  // The directory and the credentials file are on the member's machine.
  return {
    status: daemon.status,
    ...(daemon.s3 && { s3: { ...daemon.s3, credentials_file: undefined } }),
  };
}

/** The configured destinations, S3 first. */
function destinationsOf(daemon: DaemonBackupSettings | undefined): readonly [string, ...string[]] {
  const [first, ...rest] = [
    process.env['MICROCLUSTER_BACKUP_S3_URL']?.trim() || daemon?.s3?.url,
    process.env['MICROCLUSTER_BACKUP_DIRECTORY']?.trim() || daemon?.directory,
  ].filter((location) => location !== undefined);
  if (first !== undefined) return [first, ...rest];
  const reason =
    daemon === undefined
      ? 'no daemon could name its own'
      : 'the daemon has no scheduled backups that this machine can read';
  throw new Error(`Missing location: pass a directory or s3://BUCKET/PREFIX, because ${reason}`);
}

/** Flags take precedence over variables. The daemon's settings come last, and apply only to its own bucket. */
function storageOptions(
  { signal }: Settings,
  location: string,
  { endpoint, addressingStyle, region, credentialsFile }: S3Flags,
  daemon: DaemonBackupSettings | undefined,
): StorageOptions {
  const own = bucketOf(daemon?.s3?.url ?? '') === bucketOf(location) ? daemon?.s3 : undefined;
  const { env } = process;
  // Each of these variables is the last one that the client consults for its setting.
  const environment = {
    ...env,
    AWS_ENDPOINT_URL: env['AWS_ENDPOINT_URL'] || own?.endpoint,
    MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE:
      addressingStyle ?? (env['MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE'] || own?.addressing_style),
    AWS_DEFAULT_REGION: env['AWS_DEFAULT_REGION'] || own?.region,
    AWS_SHARED_CREDENTIALS_FILE: env['AWS_SHARED_CREDENTIALS_FILE'] || own?.credentials_file,
  };
  return { s3: { endpoint, region, credentialsFile }, environment, signal };
}

function bucketOf(location: string): string | undefined {
  return /^s3:\/\/([^/]+)/i.exec(location)?.[1];
}
