/** Decides where a command finds backups, from its arguments, the environment and the daemon. */
import { access, constants } from 'node:fs/promises';
import {
  isClientError,
  type BackupSourceOptions,
  type DaemonBackupSettings,
  type StorageOptions,
} from '@microcluster/nest/client';
import {
  clusterBackupsSchema,
  STORED_BACKUPS_PATH,
  MEMBER_SCHEME,
  type DaemonOption,
} from '@microcluster/nest/internal/backups';
import { rawFields, serverSchema } from '@microcluster/nest/internal/protocol';
import { appOf, parseResponse, request, requestCurrent } from '../connection.js';
import type { Settings } from '../settings.js';

/** The daemon only provides defaults, so the commands do not wait long for it. */
const DAEMON_TIMEOUT_MS = 5_000;

export interface S3Flags {
  readonly endpoint?: string;
  readonly addressingStyle?: string;
  readonly region?: string;
  readonly credentialsFile?: string;
}

export interface SourceFlags extends S3Flags {
  readonly latest?: boolean;
  readonly identity?: string;
}

export function hasS3Flag({
  endpoint,
  addressingStyle,
  region,
  credentialsFile,
}: S3Flags): boolean {
  return (endpoint ?? addressingStyle ?? region ?? credentialsFile) !== undefined;
}

/** The arguments for the client, with defaults from the environment and the daemon. */
export async function selectBackup(
  settings: Settings,
  named: string | undefined,
  flags: SourceFlags,
): Promise<{ readonly source: string; readonly options: BackupSourceOptions }> {
  const { latest = false, identity } = flags;
  const needsDefaults = named === undefined || bucketOf(named) !== undefined;
  const daemon = needsDefaults ? await daemonSettings(settings, named) : undefined;
  const source =
    named ?? destinationsOf(settings, daemon)[0] ?? (await newestMember(settings, daemon));
  return {
    source,
    options: {
      ...storageOptions(settings, source, flags, daemon),
      latest,
      ...(identity !== undefined && { identityFile: identity }),
    },
  };
}

/** Calls `work` with a client for the command's daemon, if it has one. The client connects only if `work` uses it. */
export async function withDaemonOption<T>(
  settings: Settings,
  work: (option: DaemonOption) => Promise<T>,
): Promise<T> {
  if (!hasDaemon(settings)) return work({});
  return (await appOf(settings)).withClient((daemon) => work({ daemon }));
}

/** `undefined` if there is no daemon, if it is a Go daemon, or if the API token lacks the scope and a location is known. */
export async function daemonSettings(
  settings: Settings,
  named: string | undefined,
): Promise<DaemonBackupSettings | undefined> {
  if (!hasDaemon(settings)) return undefined;
  const options = { timeoutMs: DAEMON_TIMEOUT_MS, signal: settings.signal };
  const isNeeded = named === undefined && destinationsOf(settings, undefined).length === 0;
  const daemon = await (await appOf(settings)).backupSettings(options).catch((error: unknown) => {
    if (!isClientError(error)) return undefined;
    const { code, status } = error;
    if (code === 'UNTRUSTED' || status === 401 || (status === 403 && isNeeded)) throw error;
    return undefined;
  });
  const file = daemon?.s3?.credentials_file;
  if (daemon?.s3 === undefined || file === undefined) return daemon;
  // With `--url`, the credentials file is on the member's machine.
  if (settings.remote === undefined && (await isReadable(file))) return daemon;
  return { ...daemon, s3: { ...daemon.s3, credentials_file: undefined } };
}

/** The configured destinations, S3 first. With `--url`, the daemon's directory is on another machine. */
export function destinationsOf(
  { remote }: Settings,
  daemon: DaemonBackupSettings | undefined,
): string[] {
  return [
    process.env['MICROCLUSTER_BACKUP_S3_URL']?.trim() || daemon?.s3?.url,
    process.env['MICROCLUSTER_BACKUP_DIRECTORY']?.trim() ||
      (remote === undefined ? daemon?.directory : undefined),
  ].filter((location) => location !== undefined);
}

export function missingLocation(daemon: DaemonBackupSettings | undefined): Error {
  const reason =
    daemon === undefined
      ? 'no daemon could name its own'
      : 'the daemon has no scheduled backups that this machine can read';
  return new Error(`Missing location: pass a directory or s3://BUCKET/PREFIX, because ${reason}`);
}

/** Flags take precedence over variables. The daemon's settings come last, and apply only to its own bucket. */
export function storageOptions(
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

/** The name of the member that serves the command. */
export async function memberName(settings: Settings): Promise<string> {
  const response = await request(settings, 'GET', '/core/1.0');
  return parseResponse(rawFields(serverSchema, ['name']), 'GET /core/1.0', response).name;
}

/** The member with the newest backup, which need not be this one: only voters take automatic backups. */
async function newestMember(
  settings: Settings,
  daemon: DaemonBackupSettings | undefined,
): Promise<string> {
  if ((daemon?.automatic ?? daemon?.directory) === undefined) throw missingLocation(daemon);
  const response = await requestCurrent(settings, 'GET', STORED_BACKUPS_PATH);
  const { backups } = parseResponse(clusterBackupsSchema, `GET ${STORED_BACKUPS_PATH}`, response);
  const newest = backups.find(({ member, reason }) => member !== null && reason !== 'restore');
  return MEMBER_SCHEME + (newest?.member ?? (await memberName(settings)));
}

function hasDaemon({ stateDir, remote }: Settings): boolean {
  return stateDir !== '' || remote !== undefined;
}

function isReadable(file: string): Promise<boolean> {
  return access(file, constants.R_OK).then(
    () => true,
    () => false,
  );
}

function bucketOf(location: string): string | undefined {
  return /^s3:\/\/([^/]+)/i.exec(location)?.[1];
}
