/** Backup format version 2: a SQLite database followed by two JSON lines. SQLite ignores data after the last page. */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { pipeline, Transform, type Readable } from 'node:stream';
import { endSchema, headerSchema, invalidBackupError, type BackupHeader } from './backup-format.js';

/** The first bytes of every SQLite database. */
const MAGIC = Buffer.from('SQLite format 3\0');
/** An upper bound on the size of the two trailing lines. */
const MAX_TRAILER_BYTES = 64 * 1024;
const NEWLINE = '\n';
const READ_BYTES = 512 * 1024;

/** Whether the file starts with the SQLite magic bytes. */
export async function isSqliteBackup(file: string): Promise<boolean> {
  const handle = await open(file);
  try {
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(MAGIC.length), 0, MAGIC.length, 0);
    return bytesRead === MAGIC.length && buffer.equals(MAGIC);
  } finally {
    await handle.close();
  }
}

/**
 * Turns a complete, closed database file into a backup by appending the header and checksum lines.
 *
 * @param database the file's bytes; destroyed together with the returned stream
 */
export function sealBackup(database: Readable, header: BackupHeader): Readable {
  const hash = createHash('sha256');
  const sealed = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      hash.update(chunk);
      done(null, chunk);
    },
    flush(done) {
      const line = `${NEWLINE}${JSON.stringify(header)}${NEWLINE}`;
      const sha256 = hash.update(line).digest('hex');
      done(null, `${line}${JSON.stringify({ kind: 'end', sha256 })}${NEWLINE}`);
    },
  });
  // Errors reach the consumer through the returned stream.
  return pipeline(database, sealed, () => undefined);
}

/**
 * Reads the whole backup and verifies its checksum.
 *
 * @throws MicroclusterError `BAD_REQUEST` if it is corrupt, truncated or modified
 */
export async function verifySqliteBackup(
  file: string,
  source: string,
  signal?: AbortSignal,
): Promise<BackupHeader> {
  try {
    const { header, end, endsAt } = await readTrailer(file);
    const sha256 = await hashOf(file, endsAt, signal);
    if (sha256 !== end.sha256) throw new Error('its checksum does not match');
    return header;
  } catch (cause) {
    signal?.throwIfAborted();
    throw invalidBackupError(source, cause);
  }
}

/** Reads the header without verifying the checksum. @throws Error if there is no valid header */
export async function readSqliteHeader(file: string): Promise<BackupHeader> {
  return (await readTrailer(file)).header;
}

interface Trailer {
  readonly header: BackupHeader;
  readonly end: { readonly sha256: string };
  /** The offset of the last line. */
  readonly endsAt: number;
}

async function readTrailer(file: string): Promise<Trailer> {
  const handle = await open(file);
  try {
    const { size } = await handle.stat();
    const length = Math.min(size, MAX_TRAILER_BYTES);
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(length), 0, length, size - length);
    const bytes = buffer.subarray(0, bytesRead);
    const last = bytes.lastIndexOf(NEWLINE, -2) + 1;
    const first = bytes.lastIndexOf(NEWLINE, last - 2) + 1;
    const end = endSchema.safeParse(jsonOf(bytes.subarray(last)));
    const value = last > 1 ? jsonOf(bytes.subarray(first, last)) : undefined;
    if (bytes.at(-1) !== 0x0a || !end.success || value === undefined) {
      throw new Error('it was truncated, or modified by another program');
    }
    const header = headerSchema.safeParse(value);
    if (!header.success)
      throw new Error(header.error.issues[0]?.message ?? 'its header is invalid');
    return { header: header.data, end: end.data, endsAt: size - (bytes.length - last) };
  } finally {
    await handle.close();
  }
}

function jsonOf(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    return undefined;
  }
}

/** SHA-256 of the first `length` bytes, lower-case hex. */
async function hashOf(file: string, length: number, signal?: AbortSignal): Promise<string> {
  const hash = createHash('sha256');
  const handle = await open(file);
  try {
    // Reuse one buffer. A stream would allocate a new one for each chunk, as much as the whole file in total.
    const buffer = Buffer.alloc(READ_BYTES);
    for (let at = 0; at < length;) {
      signal?.throwIfAborted();
      const { bytesRead } = await handle.read(buffer, 0, Math.min(READ_BYTES, length - at), at);
      if (bytesRead === 0) break;
      hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
  } finally {
    await handle.close();
  }
  return hash.digest('hex');
}
