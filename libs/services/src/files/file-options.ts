/** The options of the file store. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { integer, managerSchema, nameSchema, signalSchema } from '../common/validation.js';

export interface ClusterFilesOptions {
  /** The size limit of one file, in bytes, up to 128 MiB. Default 16 MiB. */
  readonly maxFileBytes?: number;
  /** The size limit of all files together, in bytes. Every voter keeps them in memory. Default 512 MiB. */
  readonly maxTotalBytes?: number;
  /** How long a stream may deliver no data before its upload fails, in milliseconds. Default 60,000. */
  readonly idleTimeoutMs?: number;
}

export interface PutFileOptions {
  /** Default: `application/octet-stream`, which also replaces an empty string. */
  readonly contentType?: string | undefined;
  /** The size, if it is known. A file that is too large is then rejected before it is read, and a shorter one too. */
  readonly size?: number | undefined;
  /**
   * The headers of a request. `If-Match`, `If-None-Match` and `If-Unmodified-Since` are evaluated atomically with the
   * write. The ETag of a file is its `sha256` in double quotes.
   */
  readonly conditions?: Readonly<Record<string, string | string[] | undefined>> | undefined;
  /** Aborts the upload. */
  readonly signal?: AbortSignal | undefined;
  /** The manager of a transaction that was started on a query runner. A `transaction()` callback does not need it. */
  readonly manager?: EntityManager | undefined;
}

export interface GetFileOptions {
  /** The first byte to read. Default 0. */
  readonly start?: number;
  /** The last byte to read, inclusive. Default: the end of the file. */
  readonly end?: number;
}

export interface ListFilesOptions {
  /** Lists only keys that start with this text. */
  readonly prefix?: string | undefined;
  /** Lists only keys that sort after this one. Pass the last key of a page to get the next page. */
  readonly after?: string | undefined;
  /** From 1 to 10,000. Default 1,000. */
  readonly limit?: number | undefined;
}

export type FilesSettings = Required<ClusterFilesOptions>;
export const FILES_SETTINGS = 'the options of ClusterFilesModule';

const MIB = 1024 * 1024;
const MAX_KEY_LENGTH = 1_024;
const offsetSchema = integer(0, Number.MAX_SAFE_INTEGER);
const keyPartSchema = z
  .union([z.literal(''), nameSchema(MAX_KEY_LENGTH)], 'must be a key or the start of one')
  .default('');

export const keySchema = nameSchema(MAX_KEY_LENGTH);

export const filesSettingsSchema = z.strictObject({
  maxFileBytes: integer(1, 128 * MIB).default(16 * MIB),
  maxTotalBytes: integer(1, Number.MAX_SAFE_INTEGER).default(512 * MIB),
  idleTimeoutMs: integer(1, 86_400_000).default(60_000),
});

const headerSchema = z.string('must be text').optional();

export const conditionsSchema = z
  // Reject a Map or Headers, whose entries would be ignored silently.
  .custom<object>(
    (value) => typeof value === 'object' && value !== null && !(Symbol.iterator in value),
    'must be a plain object, such as request.headers',
  )
  .transform((headers) =>
    Object.fromEntries<unknown>(
      Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
    ),
  )
  .pipe(
    z.object({
      'if-match': headerSchema,
      'if-none-match': headerSchema,
      'if-unmodified-since': headerSchema,
    }),
  )
  .default({});

/** Validates the type, because it becomes a response header. Clients send an empty type for a file that has none. */
const contentTypeSchema = z.preprocess(
  (type) => (type === '' ? undefined : type),
  z
    .string('must be a media type such as image/png')
    .regex(
      /^[\w!#$&^.+-]{1,127}\/[\w!#$&^.+-]{1,127}(?:[ \t]*;[\t -~]{0,200})?$/,
      'must be a media type such as image/png',
    )
    .default('application/octet-stream'),
);

export const putOptionsSchema = z.strictObject({
  contentType: contentTypeSchema,
  size: offsetSchema.optional(),
  conditions: conditionsSchema,
  signal: signalSchema,
  manager: managerSchema,
});

export const getOptionsSchema = z
  .strictObject({
    start: offsetSchema.default(0),
    end: offsetSchema.default(Number.MAX_SAFE_INTEGER),
  })
  .refine(({ start, end }) => start <= end, 'start must not be greater than end');

export const listOptionsSchema = z.strictObject({
  prefix: keyPartSchema,
  after: keyPartSchema,
  limit: integer(1, 10_000).default(1_000),
});
