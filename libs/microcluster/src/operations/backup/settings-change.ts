/** Validates an administrator's change to the cluster's backup settings. */
import type { StoredBackupSettings } from '../../database/tables/backup-settings-table.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { BackupSettingsChange, S3DestinationChange } from '../../protocol/cluster-backups.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { parseRecipients } from '../../settings/backup-settings.js';
import { schemaOf } from '../../settings/read-settings.js';
import type { S3Connection, S3Credentials } from '../../settings/s3-options.js';
import { parseS3Destination, s3UrlOf, type S3Location } from '../../settings/s3-settings.js';
import { SETTINGS } from '../../settings/settings-table.js';

type StoredS3 = NonNullable<StoredBackupSettings['s3']>;
export type S3Destination = Omit<StoredS3, 'sealed_access_key'>;

/** Stands in for an access key that is read later. */
const UNREAD: S3Credentials = { accessKeyId: 'unread', secretAccessKey: 'unread' };

/** The location of a stored destination. No variable of this member applies to it. */
export function locationOf(s3: S3Destination, credentials = UNREAD): S3Location {
  const addressingStyle = s3.addressing_style as S3Connection['addressingStyle'];
  const { url, endpoint, region } = s3;
  return parseS3Destination(url, { endpoint, region, addressingStyle, credentials }, {});
}

/**
 * The fields of `change` other than `s3`, as they are stored. A cleared field is `undefined`.
 *
 * @throws InvalidValueError
 */
export async function parseSchedule(
  change: BackupSettingsChange,
): Promise<Partial<StoredBackupSettings>> {
  const { time, time_zone: timeZone, keep } = change;
  const recipients = change.recipients && parseRecipients(change.recipients);
  // Only the library verifies a key's checksum.
  if (recipients !== undefined) (await import('./age.js')).encryptionFor(recipients);
  return {
    ...(time !== undefined && { time: time === null ? undefined : parseTime(time) }),
    ...(timeZone !== undefined && {
      time_zone: timeZone === null ? undefined : parseZone(timeZone),
    }),
    ...(keep !== undefined && { keep: keep === null ? undefined : parseKeep(keep) }),
    ...(recipients !== undefined && { recipients }),
  };
}

/**
 * Empty fields count as absent, and the white space around a pasted value is ignored.
 *
 * @returns no credentials if the stored ones are to be kept
 * @throws InvalidValueError
 */
export function parseS3Change(change: S3DestinationChange): {
  readonly destination: S3Destination;
  readonly credentials: S3Credentials | undefined;
} {
  const field = (name: keyof S3DestinationChange) => change[name]?.trim() || undefined;
  const [accessKeyId, secretAccessKey] = [field('access_key_id'), field('secret_access_key')];
  if ((accessKeyId === undefined) !== (secretAccessKey === undefined)) {
    throw new InvalidValueError('The access key is incomplete; enter both its ID and its secret');
  }
  const credentials = accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : undefined;
  const typed = {
    url: field('url') ?? '',
    endpoint: field('endpoint'),
    region: field('region'),
    addressing_style: field('addressing_style'),
  };
  const location = locationOf(typed, credentials);
  const destination = { ...typed, url: s3UrlOf(location), endpoint: location.endpoint };
  return { destination, credentials };
}

/**
 * The stored access key, for a destination that was given without one. Another server must not receive it.
 *
 * @throws InvalidValueError if there is none for this endpoint
 */
export function keptAccessKey(stored: StoredS3 | undefined, { endpoint }: S3Destination): string {
  if (stored !== undefined && stored.endpoint === endpoint) return stored.sealed_access_key;
  const reason = stored === undefined ? 'S3 needs an access key' : 'The endpoint has changed';
  throw new InvalidValueError(`${reason}; enter the ID and the secret of the access key`);
}

function parseTime(text: string): string {
  const [, hour, minute] = /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(text.trim()) ?? [];
  if (hour !== undefined) return `${hour.padStart(2, '0')}:${minute}`;
  throw new InvalidValueError(
    `The time of day ${quoted(text)} is invalid; write it as HH:MM, from 00:00 to 23:59`,
  );
}

function parseZone(text: string): string {
  try {
    return new Temporal.ZonedDateTime(0n, text.trim()).timeZoneId;
  } catch {
    throw new InvalidValueError(
      `The time zone ${quoted(text)} is unknown; use a name such as Europe/Berlin or UTC`,
    );
  }
}

function parseKeep(keep: number): number {
  const { error } = schemaOf(SETTINGS['backups.keep'].type).safeParse(keep);
  if (error === undefined) return keep;
  throw new InvalidValueError(`The number of backups to keep ${error.issues[0]?.message}`);
}
