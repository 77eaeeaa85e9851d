/** Validates the option `backups` and its environment variables. */
import path from 'node:path';
import { z } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { wordFault } from '../protocol/operator-input/typed-word.js';
import { readSettings, readVariable, schemasOf, type Environment } from './read-settings.js';
import { parseS3Location, type S3Location } from './s3-settings.js';
import { SETTINGS } from './settings-table.js';

/** An X25519 or a post-quantum recipient, in the Bech32 alphabet. The checksum is verified when age is loaded. */
const RECIPIENT = /^age1(?:[02-9ac-hj-np-z]{58}|pq1[02-9ac-hj-np-z]+)$/;

/** The option `backups` with all defaults applied. It has at least one destination. */
export interface ParsedBackups {
  /** An absolute path. */
  readonly directory?: string | undefined;
  readonly s3?: S3Location | undefined;
  /** Empty if backups are not encrypted. */
  readonly recipients: readonly string[];
  readonly intervalMs: number;
  readonly keep: number;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

const text = (error: string) => z.string({ error }).min(1, { error });

const s3Options = z.strictObject(
  {
    ...schemasOf('backups.s3.'),
    credentials: z
      .object(
        {
          accessKeyId: text('must be the ID of an access key'),
          secretAccessKey: text('must be the secret of an access key'),
          sessionToken: z.string({ error: 'must be a string' }).default(''),
        },
        { error: 'must be an object with accessKeyId and secretAccessKey' },
      )
      .optional(),
  },
  {
    error:
      'must be an object with only url, endpoint, addressingStyle, region, credentials, credentialsFile and requestTimeoutMs',
  },
);

/** The option's fields, each by itself. {@link parseBackups} validates their combination. */
export const backupOptions = z.strictObject(
  { ...schemasOf('backups.'), s3: s3Options.optional() },
  {
    error:
      'must be an object with only directory, s3, recipients, intervalMs, keep, keepHourly and keepDaily',
  },
);

/**
 * Combines the option with the environment, field by field. An empty variable counts as not set.
 *
 * @returns `undefined` if neither enables scheduled backups
 * @throws InvalidValueError that names the setting and its expected value
 */
export function parseBackups(
  options: z.output<typeof backupOptions> | undefined,
  environment: Environment,
): ParsedBackups | undefined {
  const directory = options?.directory ?? readVariable(SETTINGS['backups.directory'], environment);
  const url = options?.s3?.url ?? readVariable(SETTINGS['backups.s3.url'], environment);
  if (directory === undefined && url === undefined) {
    if (options === undefined) return undefined;
    throw new InvalidValueError(
      'Scheduled backups need a destination; set backups.directory or backups.s3.url, or the variable MICROCLUSTER_BACKUP_DIRECTORY or MICROCLUSTER_BACKUP_S3_URL',
    );
  }
  // Only now, because an invalid variable must not prevent a start without backups.
  const settings = readSettings('backups.', options, environment);
  const recipients = (settings.recipients ?? []).map(parseRecipient);
  // Reject a mix of both kinds, as the age specification advises. Such a file is only as strong as its classical key.
  if (new Set(recipients.map((recipient) => recipient.startsWith('age1pq1'))).size > 1) {
    throw new InvalidValueError(
      'The backup recipients mix post-quantum keys (age1pq1) with classical ones; list keys of one kind in backups.recipients or MICROCLUSTER_BACKUP_RECIPIENTS',
    );
  }
  if (url !== undefined && recipients.length === 0) {
    throw new InvalidValueError(
      'Backups in S3 are encrypted; create a key with age-keygen on another machine, and set backups.recipients or MICROCLUSTER_BACKUP_RECIPIENTS to its public key',
    );
  }
  return {
    ...settings,
    directory: directory === undefined ? undefined : path.resolve(directory),
    s3: url === undefined ? undefined : parseS3Location(url, options?.s3 ?? {}, environment),
    recipients,
  };
}

/** The errors never quote the value, because it may be a private key. */
function parseRecipient(entry: string, index: number): string {
  const recipient = entry.trim();
  if (RECIPIENT.test(recipient)) return recipient;
  const problem = /AGE-SECRET-KEY/i.test(recipient)
    ? 'is a private key, which members must not have; use the public key that "age-keygen -y FILE" prints'
    : (wordFault(recipient) ?? 'is not an age public key; use one that begins with age1');
  throw new InvalidValueError(`Backup recipient ${index + 1} ${problem}`);
}
