/**
 * Reads and verifies an update file, for the daemon and for the installer. It is a tar archive with these entries, in
 * this order: the manifest, its signatures, and the manifest's packages.
 */
import { execFile } from 'node:child_process';
import { createHash, createPublicKey, verify, type KeyObject } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';
import { Header } from 'tar';
import { z } from 'zod';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { UpdateConfig } from '../../protocol/installer.js';
import { MAX_UPDATE_BYTES, UPDATE_FILE_EXTENSION, updateTooLarge } from '../../protocol/updates.js';

export const MANIFEST_ENTRY = 'manifest.json';
/** Each line is an Ed25519 signature of the manifest's bytes, in Base64. One by a trusted key is enough. */
export const SIGNATURES_ENTRY = 'signatures';
export const MAX_NOTES_LENGTH = 100_000;
export const TAR_BLOCK_BYTES = 512;
const MAX_MANIFEST_BYTES = 1024 * 1024;
const MAX_SIGNATURES_BYTES = 4096;
/** tar fills its last record with zeros. */
const MAX_PADDING_BYTES = 64 * 1024;
const CHUNK_BYTES = 256 * 1024;
/** Node's Base64 decoder and tar's checksum parser both skip stray bytes, so require the exact forms. */
const SIGNATURE_LINES = /(?<=^|\n)[A-Za-z\d+/]{85}[AQgw]==\n/g;
const HEADER_CHECKSUM = /^.{148}[0-7]{6}(?: \0|\0 )/s;
const KEY_PREFIX = 'ed25519:';
const DPKG_TIMEOUT_MS = 30_000;

export const publicKeySchema = z.string().regex(/^ed25519:[\w-]{43}$/);

export const manifestSchema = z.object({
  format: z.literal(1),
  name: z.string(),
  version: z.string().regex(/^\d[\w.+~]*$/),
  notes: z.string().max(MAX_NOTES_LENGTH),
  packages: z.array(
    z.object({ architecture: z.string(), file: z.string(), size: z.int(), sha256: z.string() }),
  ),
});
export type Manifest = z.output<typeof manifestSchema>;

/** The position of an entry's content in the archive. */
export interface ByteRange {
  readonly start: number;
  readonly size: number;
}

export interface VerifiedUpdate {
  readonly manifest: Manifest;
  /** The SHA-256 of the manifest, which identifies the file. */
  readonly digest: string;
  /** The package for this machine's architecture. */
  readonly package: ByteRange;
}

/** The form in which a project lists a key. @param key either half of an Ed25519 key pair */
export function publicKeyText(key: KeyObject): string {
  return `${KEY_PREFIX}${key.export({ format: 'jwk' }).x}`;
}

/**
 * Checks everything but the order of the versions. The caller closes `file`.
 *
 * @throws InvalidValueError that names the cause
 */
export async function verifyUpdateFile(
  file: FileHandle,
  { name, architecture, keys }: Pick<UpdateConfig, 'name' | 'architecture' | 'keys'>,
): Promise<VerifiedUpdate> {
  const { size } = await file.stat();
  if (size > MAX_UPDATE_BYTES) throw updateTooLarge();
  const archive = new Archive(file, size);
  await archive.requireManifestFirst();
  const signed = await archive.read(await archive.next(MANIFEST_ENTRY, MAX_MANIFEST_BYTES));
  const signatures = await archive.read(await archive.next(SIGNATURES_ENTRY, MAX_SIGNATURES_BYTES));
  if (!isSignedBy(keys, signed, signatures)) {
    throw new InvalidValueError(
      `The update file has no signature that this release of ${name} trusts. It was changed, is for another product, or was signed with another key. Download it again from the vendor`,
    );
  }
  const manifest = manifestSchema.safeParse(jsonOf(signed)).data;
  if (manifest === undefined) {
    throw new InvalidValueError(
      'The update file has a format that this release cannot read. Install an earlier update first',
    );
  }
  if (manifest.name !== name) {
    throw new InvalidValueError(`The update file is for ${manifest.name}, not for ${name}`);
  }
  let own: ByteRange | undefined;
  for (const entry of manifest.packages) {
    const range = await archive.next(entry.file, entry.size);
    if ((await archive.sha256(range)) !== entry.sha256) throw damaged();
    if (entry.architecture === architecture) own = range;
  }
  await archive.requireEnd();
  if (own === undefined) {
    const others = manifest.packages.map((entry) => entry.architecture).join(', ');
    throw new InvalidValueError(
      `The update file has packages for ${others}, but this machine's architecture is ${architecture}. Ask the vendor for a file that includes it`,
    );
  }
  return { manifest, digest: createHash('sha256').update(signed).digest('hex'), package: own };
}

/** Whether `version` is above `installed` by dpkg's ordering. */
export async function isNewerVersion(version: string, installed: string): Promise<boolean> {
  const args = ['--compare-versions', '--', version, 'gt', installed];
  try {
    await promisify(execFile)('dpkg', args, { timeout: DPKG_TIMEOUT_MS });
    return true;
  } catch (error) {
    if ((error as { code?: unknown }).code === 1) return false;
    throw error;
  }
}

export function notNewer(version: string, installed: string): InvalidValueError {
  return new InvalidValueError(
    version === installed
      ? `Version ${version} is already installed`
      : `The update file has version ${version}, which is older than the installed ${installed}. Choose a newer file`,
  );
}

/** The bytes of `range`. Uses no stream, which would close the file if the caller stops early. */
export async function* readRange(file: FileHandle, range: ByteRange): AsyncGenerator<Buffer> {
  const end = range.start + range.size;
  for (let position = range.start; position < end;) {
    const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, end - position));
    const { bytesRead } = await file.read(chunk, { position });
    if (bytesRead === 0) throw truncated();
    position += bytesRead;
    yield chunk.subarray(0, bytesRead);
  }
}

function isSignedBy(keys: readonly string[], signed: Buffer, signatures: Buffer): boolean {
  return keys.some((text) => {
    const jwk = { kty: 'OKP', crv: 'Ed25519', x: text.slice(KEY_PREFIX.length) };
    const key = createPublicKey({ key: jwk, format: 'jwk' });
    const lines = signatures.toString().match(SIGNATURE_LINES) ?? [];
    return lines.some((line) => verify(null, signed, key, Buffer.from(line, 'base64')));
  });
}

function jsonOf(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}

function truncated(): InvalidValueError {
  return new InvalidValueError('The update file is truncated. Download it again');
}

function damaged(): InvalidValueError {
  return new InvalidValueError('The update file is damaged. Download it again');
}

/** Reads by position, and extracts nothing. The file is untrusted, so it gets no decompression and no extended headers. */
class Archive {
  private offset = 0;

  constructor(
    private readonly file: FileHandle,
    private readonly size: number,
  ) {}

  async requireManifestFirst(): Promise<void> {
    const size = Math.min(this.size, MANIFEST_ENTRY.length);
    const begin = (await this.read({ start: 0, size })).toString('latin1');
    if (begin === MANIFEST_ENTRY) return;
    const kind = begin.startsWith('!<arch>')
      ? 'a Debian package, which has no signature'
      : 'not an update file';
    throw new InvalidValueError(
      `The file is ${kind}. Choose the vendor's file whose name ends in ${UPDATE_FILE_EXTENSION}, without unpacking it`,
    );
  }

  async next(name: string, maxBytes: number): Promise<ByteRange> {
    const block = await this.read({ start: this.offset, size: TAR_BLOCK_BYTES });
    const { cksumValid, type, path, size = -1 } = headerOf(block);
    if (!cksumValid || type !== 'File' || path !== name || !(size >= 0 && size <= maxBytes))
      throw damaged();
    const start = this.offset + TAR_BLOCK_BYTES;
    this.offset = start + Math.ceil(size / TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES;
    await this.requireZeros(start + size, this.offset);
    return { start, size };
  }

  /** An archive ends with at least two empty blocks. */
  async requireEnd(): Promise<void> {
    if (this.size - this.offset > MAX_PADDING_BYTES) throw damaged();
    await this.requireZeros(this.offset, Math.max(this.size, this.offset + 2 * TAR_BLOCK_BYTES));
  }

  async read({ start, size }: ByteRange): Promise<Buffer> {
    if (start + size > this.size) throw truncated();
    return (await this.file.read(Buffer.alloc(size), 0, size, start)).buffer;
  }

  async sha256(range: ByteRange): Promise<string> {
    const hash = createHash('sha256');
    for await (const chunk of readRange(this.file, range)) hash.update(chunk);
    return hash.digest('hex');
  }

  private async requireZeros(start: number, end: number): Promise<void> {
    if ((await this.read({ start, size: end - start })).some((byte) => byte !== 0)) throw damaged();
  }
}

function headerOf(block: Buffer): Header {
  if (!HEADER_CHECKSUM.test(block.toString('latin1'))) throw damaged();
  try {
    return new Header(block);
  } catch {
    throw damaged();
  }
}
