/**
 * Reads backup format version 1: gzipped JSON Lines, with a header first and a checksum last. This format is no longer
 * written, but must always stay readable.
 */
import { createHash } from 'node:crypto';
import { pipeline, Readable, type Transform } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { z } from 'zod';
import { SEQUENCES, type ContentsRecord } from '../../../database/copy/contents.js';
import { badRequest, MicroclusterError } from '../../../errors/microcluster-error.js';
import {
  endSchema,
  headerSchema,
  invalidBackupError,
  type BackupHeader,
} from '../backup-format.js';

/** Each line is held in memory. A row with two values of SQLite's maximum size would not fit anyway. */
const MAX_LINE_BYTES = 512 * 1024 * 1024;
const NEWLINE = 0x0a;
const OPENING_BRACE = 0x7b;
/** The first byte of a gzip stream. */
const GZIP = 0x1f;

/** Accepts only SQL literals, because each cell is interpolated into a statement. */
const literal = z
  .string()
  .regex(
    /^(NULL|[+-]?\d+(\.\d+)?(e[+-]?\d+)?(\/\d+(\.\d+)?e[+-]?\d+)?|X'[0-9A-F]*'|CAST\(X'[0-9A-F]*' AS TEXT\)|'(?:[^'\0]|'')*')$/i,
    { error: 'is not a literal' },
  );

const lineSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('object'),
    type: z.enum(['table', 'index', 'trigger', 'view']),
    name: z.string(),
    table: z.string(),
    sql: z.string(),
  }),
  z.object({
    kind: z.literal('rows'),
    table: z.string(),
    columns: z.array(z.string()).min(1),
    rows: z.array(z.array(literal)),
  }),
]);
/** A line between the header and the checksum. */
export type BackupLine = z.output<typeof lineSchema>;

/** A backup that is being read. */
export interface TextBackup {
  readonly header: BackupHeader;
  /** Completes only after the checksum is verified. Consume it fully or call `return()`, to release the stream. */
  readonly records: AsyncGenerator<ContentsRecord, void, undefined>;
}

/**
 * Reads a version 1 backup.
 *
 * @param source how error messages refer to the file
 * @throws MicroclusterError `BAD_REQUEST` if it is corrupt, truncated or not a backup; `records` can throw the same
 */
export async function readTextBackup(bytes: Readable, source: string): Promise<TextBackup> {
  const hash = createHash('sha256');
  const lines = splitLines(decompressed(bytes, source));
  async function* recordsOf(): AsyncGenerator<ContentsRecord, void, undefined> {
    try {
      for await (const line of lines) {
        const value = jsonOf(line);
        const end = endSchema.safeParse(value);
        if (end.success) {
          if (end.data.sha256 !== hash.digest('hex'))
            throw new Error('its checksum does not match');
          return;
        }
        hash.update(line);
        const record = lineSchema.safeParse(value);
        if (!record.success) throw new Error('it has a record of an unknown kind');
        yield* recordsIn(record.data);
      }
      throw new Error('it was truncated');
    } catch (cause) {
      throw invalidBackupError(source, cause);
    } finally {
      bytes.destroy();
    }
  }
  try {
    const first = await lines.next();
    if (first.done === true) throw new Error('it is empty');
    if (first.value[0] !== OPENING_BRACE) throw notABackupError(source);
    hash.update(first.value);
    const header = headerSchema.safeParse(jsonOf(first.value));
    if (!header.success)
      throw new Error(header.error.issues[0]?.message ?? 'its header is invalid');
    return { header: header.data, records: recordsOf() };
  } catch (cause) {
    bytes.destroy();
    throw invalidBackupError(source, cause);
  }
}

/** Replaces the parser's error message, which would quote user data. */
function jsonOf(line: Buffer): unknown {
  try {
    return JSON.parse(line.toString('utf8'));
  } catch (cause) {
    throw new Error('it has a line that is not JSON', { cause });
  }
}

function* recordsIn(line: BackupLine): Generator<ContentsRecord, void, undefined> {
  if (line.kind === 'object') {
    yield line;
    return;
  }
  const { table, columns, rows } = line;
  if (rows.some((cells) => cells.length !== columns.length)) {
    throw new Error(`a row of its table "${table}" has the wrong number of values`);
  }
  if (table !== SEQUENCES) {
    yield { kind: 'rows', table, columns, rows: rows.map((cells) => `(${cells.join(',')})`) };
    return;
  }
  const [name, sequence] = [columns.indexOf('name'), columns.indexOf('seq')];
  for (const row of rows) {
    const [counted = '', value = ''] = [row[name], row[sequence]];
    // Skip any other kind of literal, because it could encode the name of a framework table.
    if (!/^'.*'$/s.test(counted) || !/^\d+$/.test(value)) continue;
    yield { kind: 'counter', table: counted.slice(1, -1).replaceAll("''", "'"), value };
  }
}

/** An error in either stream destroys the other. */
function pipeThrough(from: Readable, through: Transform): Readable {
  pipeline(from, through, () => undefined);
  return through;
}

/** Also accepts uncompressed input, because browsers and download tools may have decompressed the file. */
async function* decompressed(
  bytes: Readable,
  source: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  const chunks: AsyncIterator<Uint8Array> = bytes[Symbol.asyncIterator]();
  const first = await chunks.next();
  if (first.done === true) return;
  async function* all(): AsyncGenerator<Uint8Array, void, undefined> {
    if (first.done !== true) yield first.value;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  if (first.value[0] === OPENING_BRACE) yield* all();
  else if (first.value[0] === GZIP) yield* pipeThrough(Readable.from(all()), createGunzip());
  else throw notABackupError(source);
}

/** The error for a SQL dump or a compressed backup. Such a file is not corrupt, so it needs different advice. */
function notABackupError(source: string): MicroclusterError {
  const reason = `${source} is not a backup, or is a compressed one; decompress it, or use another file`;
  return badRequest(reason);
}

/** Yields each line including its newline. */
async function* splitLines(
  bytes: AsyncIterable<Uint8Array>,
): AsyncGenerator<Buffer, void, undefined> {
  let parts: Buffer[] = [];
  let length = 0;
  for await (const chunk of bytes) {
    let rest = Buffer.from(chunk);
    for (let end = rest.indexOf(NEWLINE); end !== -1; end = rest.indexOf(NEWLINE)) {
      yield Buffer.concat([...parts, rest.subarray(0, end + 1)]);
      parts = [];
      length = 0;
      rest = rest.subarray(end + 1);
    }
    parts.push(rest);
    length += rest.length;
    if (length > MAX_LINE_BYTES) throw new Error('it has a line that is too long');
  }
  if (length > 0) throw new Error('it was truncated');
}
