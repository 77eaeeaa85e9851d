/** Validates the option `backups` and its environment variables. */
import path from 'node:path';
import { z } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { wordFault } from '../protocol/operator-input/typed-word.js';
import { readSettings, readVariable, schemasOf, type Environment } from './read-settings.js';
import { parseS3Destination, type S3Location } from './s3-settings.js';
import { SETTINGS } from './settings-table.js';
import { isTestProcess } from './test-process.js';

/** An X25519 or a post-quantum recipient, in the Bech32 alphabet. The checksum is verified when age is loaded. */
const RECIPIENT = /^age1(?:[02-9ac-hj-np-z]{58}|pq1[02-9ac-hj-np-z]+)$/;

/** A member's own backup settings. Where it has none, the cluster's apply. */
export interface ParsedBackups {
  /** Whether it keeps backups in the state directory. */
  readonly automatic: boolean;
  /** An absolute path. */
  readonly directory?: string | undefined;
  readonly s3?: S3Location | undefined;
  readonly recipients: readonly string[];
  readonly intervalMs?: number | undefined;
  readonly keep?: number | undefined;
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
      'must be an object with only automatic, directory, s3, recipients, intervalMs, keep, keepHourly and keepDaily',
  },
);

/**
 * Combines the option with the environment, field by field. An empty variable counts as not set.
 *
 * @throws InvalidValueError that names the setting and its expected value
 */
export function parseBackups(
  options: z.output<typeof backupOptions> | undefined,
  environment: Environment,
): ParsedBackups {
  const directory = options?.directory ?? readVariable(SETTINGS['backups.directory'], environment);
  const url = options?.s3?.url ?? readVariable(SETTINGS['backups.s3.url'], environment);
  const settings = readSettings('backups.', options, environment);
  const recipients = parseRecipients(settings.recipients ?? []);
  const isGiven = (name: 'intervalMs' | 'keep'): boolean =>
    (options?.[name] ?? readVariable(SETTINGS[`backups.${name}`], environment)) !== undefined;
  if (url !== undefined && recipients.length === 0) {
    throw new InvalidValueError(
      'Backups in S3 are encrypted; create a key with age-keygen on another machine, and set backups.recipients or MICROCLUSTER_BACKUP_RECIPIENTS to its public key',
    );
  }
  return {
    ...settings,
    automatic: settings.automatic ?? !isTestProcess(),
    intervalMs: isGiven('intervalMs') ? settings.intervalMs : undefined,
    keep: isGiven('keep') ? settings.keep : undefined,
    directory: directory === undefined ? undefined : path.resolve(directory),
    s3: url === undefined ? undefined : parseS3Destination(url, options?.s3 ?? {}, environment),
    recipients,
  };
}

/** @throws InvalidValueError unless all are age public keys of one kind */
export function parseRecipients(entries: readonly string[]): string[] {
  const recipients = entries.map(parseRecipient);
  // Reject a mix of both kinds, as the age specification advises. Such a file is only as strong as its classical key.
  if (new Set(recipients.map((recipient) => recipient.startsWith('age1pq1'))).size > 1) {
    throw new InvalidValueError(
      'The backup recipients mix post-quantum keys (age1pq1) with classical ones; list keys of one kind',
    );
  }
  return recipients;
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
