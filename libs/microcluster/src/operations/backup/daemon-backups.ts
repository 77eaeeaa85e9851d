/** Lists and reads stored backups through a daemon, which can reach every member and has the access key for S3. */
import { text as textOf } from 'node:stream/consumers';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { explainMissingRoute, isMissingRoute } from '../../client/missing-route.js';
import { readEnvelope } from '../../client/read-envelope.js';
import { isClientError, MicroclusterClientError } from '../../errors/client-error.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { BACKUP_SETTINGS_PATH, backupSettingsSchema } from '../../protocol/backup-status.js';
import {
  BACKUP_FILE_PATH,
  clusterBackupsSchema,
  MEMBER_SCHEME,
  STORED_BACKUPS_PATH,
  type ClusterBackups,
} from '../../protocol/cluster-backups.js';
import type { Environment } from '../../settings/read-settings.js';
import type { S3Connection } from '../../settings/s3-options.js';
import {
  hasS3Credentials,
  isS3Url,
  parseS3Url,
  s3EndpointOf,
  s3UrlOf,
} from '../../settings/s3-settings.js';
import type { Bytes } from './storage/backup-storage.js';

/** The minimum size of a chunk, because the first one must show whether the backup is encrypted. */
const MIN_CHUNK_BYTES = 1024;

/** The option of the callers that have a daemon. */
export interface DaemonOption {
  readonly daemon?: MicroclusterClient | undefined;
}

interface Access extends DaemonOption {
  readonly s3?: S3Connection;
  readonly environment?: Environment;
  readonly signal?: AbortSignal;
}

export function isMemberUrl(text: string): boolean {
  return text.startsWith(MEMBER_SCHEME);
}

/**
 * The daemon through which to read `location`, or `undefined` if this process reads it itself. The daemon reads the
 * backups of members, and those in its own S3 destination if this process has no credentials.
 */
export async function daemonFor(
  location: string,
  { daemon, s3 = {}, environment = process.env, signal }: Access,
): Promise<MicroclusterClient | undefined> {
  if (isMemberUrl(location)) {
    if (daemon !== undefined) return daemon;
    throw new InvalidValueError(
      `Only a daemon of the cluster can read ${location}; pass --state-dir or --url`,
    );
  }
  if (daemon === undefined || !isS3Url(location) || hasS3Credentials(s3, environment)) {
    return undefined;
  }
  const own = await daemon.request('GET', BACKUP_SETTINGS_PATH, signal && { signal }).then(
    (response) => backupSettingsSchema.parse(response).s3,
    (error: unknown) => {
      if (isClientError(error, 'UNREACHABLE') || isMissingRoute(error)) return undefined;
      throw error;
    },
  );
  if (own === undefined || !`${canonical(location)}/`.startsWith(`${own.url}/`)) return undefined;
  // Another server can have a bucket of the same name.
  return (s3EndpointOf(s3, environment) ?? own.endpoint) === own.endpoint ? daemon : undefined;
}

/** The backups under `location`, newest first, and the failures of the whole cluster. */
export async function listThrough(
  daemon: MicroclusterClient,
  location: string,
  signal: AbortSignal,
): Promise<ClusterBackups> {
  const { backups, failures } = clusterBackupsSchema.parse(
    await daemon
      .request('GET', STORED_BACKUPS_PATH, { timeoutMs: 0, signal })
      .catch(explainMissingRoute),
  );
  const prefix = `${canonical(location)}/`;
  return { backups: backups.filter((backup) => backup.location.startsWith(prefix)), failures };
}

/** Yields the backup as it is stored. */
export async function* readThrough(
  daemon: MicroclusterClient,
  location: string,
  signal: AbortSignal,
): Bytes {
  const query = { location: canonical(location) };
  const { body, ...head } = await daemon.raw('GET', BACKUP_FILE_PATH, {
    query,
    timeoutMs: 0,
    signal,
  });
  if (head.status !== 200) {
    await textOf(body)
      .then((text) => readEnvelope({ ...head, text }, BACKUP_FILE_PATH))
      .catch(explainMissingRoute);
    const text = `${BACKUP_FILE_PATH} responded with status ${head.status} but no error`;
    throw MicroclusterClientError.local('BAD_REPLY', text);
  }
  let pending: Buffer = Buffer.alloc(0);
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) {
      pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
      if (pending.length < MIN_CHUNK_BYTES) continue;
      yield pending;
      pending = Buffer.alloc(0);
    }
  } catch (error) {
    signal.throwIfAborted();
    const text = `The download of ${location} was interrupted; check the daemon's log, and retry`;
    throw MicroclusterClientError.local('DISCONNECTED', text, error);
  }
  if (pending.length > 0) yield pending;
}

/** The location as the daemon writes it. */
function canonical(location: string): string {
  return isS3Url(location) ? s3UrlOf(parseS3Url(location)) : location.replace(/\/$/, '');
}
