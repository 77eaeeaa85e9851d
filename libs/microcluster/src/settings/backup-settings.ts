/** Validates the option `backups` and its environment variables. */
import path from 'node:path';
import { z } from 'zod';
import { errorMessage } from '../errors/causes.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { parseTimeLimit } from '../protocol/operator-input/typed-duration.js';
import { quoted, wordFault } from '../protocol/operator-input/typed-word.js';
import { parseS3Location, variableIn, type Environment, type S3Location } from './s3-settings.js';

const HOUR_MS = 3_600_000;
const DEFAULT_INTERVAL_MS = 24 * HOUR_MS;
const DEFAULT_KEEP = 7;
/** An X25519 or a post-quantum recipient, in the Bech32 alphabet. The checksum is verified when age is loaded. */
const RECIPIENT = /^age1(?:[02-9ac-hj-np-z]{58}|pq1[02-9ac-hj-np-z]+)$/;

/** The option `backups` with all defaults applied. It has at least one destination. */
export interface ParsedBackups {
  /** An absolute path. */
  readonly directory?: string | undefined;
  readonly s3?: S3Location | undefined;
  /** Empty if backups are not encrypted. */
  readonly recipients: readonly string[];
  /** Whether post-quantum keys were listed with classical ones. `recipients` then has only the classical keys. */
  readonly hasMixedRecipients?: boolean;
  readonly intervalMs: number;
  readonly keep: number;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

const text = (error: string) => z.string({ error }).min(1, { error });
const milliseconds = (minimum: number, maximum: number) =>
  z
    .int({ error: `must be a whole number of milliseconds from ${minimum} to ${maximum}` })
    .min(minimum, { error: `must be at least ${minimum} ms` })
    .max(maximum, { error: `must be at most ${maximum} ms` });

const KEEP_RANGE = { error: 'must be a whole number from 1 to 10,000' };
const keepSchema = z.int(KEEP_RANGE).min(1, KEEP_RANGE).max(10_000, KEEP_RANGE);
const PERIODS_RANGE = { error: 'must be a whole number from 0 to 10,000' };
const periodsSchema = z.int(PERIODS_RANGE).min(0, PERIODS_RANGE).max(10_000, PERIODS_RANGE);
const intervalSchema = milliseconds(1_000, 365 * 24 * HOUR_MS);

const s3Options = z.strictObject(
  {
    url: text('must be a URL such as s3://bucket/prefix').optional(),
    endpoint: text('must be a URL such as https://s3.example.com').optional(),
    addressingStyle: z.enum(['path', 'virtual'], { error: 'must be path or virtual' }).optional(),
    region: text('must name a region').optional(),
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
    credentialsFile: text('must be the path of a file').optional(),
    requestTimeoutMs: milliseconds(100, HOUR_MS).optional(),
  },
  {
    error:
      'must be an object with only url, endpoint, addressingStyle, region, credentials, credentialsFile and requestTimeoutMs',
  },
);

/** The option's fields, each by itself. {@link parseBackups} validates their combination. */
export const backupOptions = z.object({
  directory: text('must name a directory').optional(),
  s3: s3Options.optional(),
  recipients: z.array(z.string(), { error: 'must be an array of age public keys' }).optional(),
  intervalMs: intervalSchema.optional(),
  keep: keepSchema.optional(),
  keepHourly: periodsSchema.optional(),
  keepDaily: periodsSchema.optional(),
});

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
  const directory = options?.directory ?? directoryIn(environment);
  const url = options?.s3?.url ?? variableIn(environment, 'MICROCLUSTER_BACKUP_S3_URL');
  if (directory === undefined && url === undefined) {
    if (options === undefined) return undefined;
    throw new InvalidValueError(
      'Scheduled backups need a destination; set backups.directory or backups.s3.url, or the variable MICROCLUSTER_BACKUP_DIRECTORY or MICROCLUSTER_BACKUP_S3_URL',
    );
  }
  const listed = (options?.recipients ?? recipientsIn(environment)).map(parseRecipient);
  // The age specification advises against one file for both kinds, which is only as strong as its classical key.
  const classical = listed.filter((recipient) => !recipient.startsWith('age1pq1'));
  const recipients = classical.length > 0 ? classical : listed;
  if (url !== undefined && recipients.length === 0) {
    throw new InvalidValueError(
      'Backups in S3 are encrypted; create a key with age-keygen on another machine, and set backups.recipients or MICROCLUSTER_BACKUP_RECIPIENTS to its public key',
    );
  }
  return {
    directory: directory === undefined ? undefined : path.resolve(directory),
    s3: url === undefined ? undefined : parseS3Location(url, options?.s3 ?? {}, environment),
    recipients,
    ...(recipients.length < listed.length && { hasMixedRecipients: true }),
    intervalMs:
      options?.intervalMs ??
      numberIn(environment, 'MICROCLUSTER_BACKUP_INTERVAL', parseTimeLimit, intervalSchema) ??
      DEFAULT_INTERVAL_MS,
    keep:
      options?.keep ??
      numberIn(environment, 'MICROCLUSTER_BACKUP_KEEP', Number, keepSchema) ??
      DEFAULT_KEEP,
    keepHourly:
      options?.keepHourly ??
      numberIn(environment, 'MICROCLUSTER_BACKUP_KEEP_HOURLY', Number, periodsSchema),
    keepDaily:
      options?.keepDaily ??
      numberIn(environment, 'MICROCLUSTER_BACKUP_KEEP_DAILY', Number, periodsSchema),
  };
}

function directoryIn(environment: Environment): string | undefined {
  const directory = variableIn(environment, 'MICROCLUSTER_BACKUP_DIRECTORY');
  const fault = wordFault(directory ?? '');
  if (fault !== undefined) throw new InvalidValueError(`MICROCLUSTER_BACKUP_DIRECTORY ${fault}`);
  return directory;
}

function recipientsIn(environment: Environment): string[] {
  const list = variableIn(environment, 'MICROCLUSTER_BACKUP_RECIPIENTS') ?? '';
  return list.split(/[\s,]+/).filter((entry) => entry !== '');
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

function numberIn(
  environment: Environment,
  name: string,
  parse: (text: string) => number,
  schema: z.ZodNumber,
): number | undefined {
  const value = variableIn(environment, name);
  if (value === undefined) return undefined;
  try {
    return schema.parse(parse(value));
  } catch (error) {
    throw new InvalidValueError(
      error instanceof z.ZodError
        ? `${name} is ${quoted(value)}, but ${error.issues[0]?.message}`
        : `${name}: ${errorMessage(error)}`,
    );
  }
}
