/** Writes an update file. The same input gives the same bytes, because Ed25519 is deterministic and no entry has a date. */
import { createHash, sign, type KeyObject } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, rename, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import {
  isInvalidValueError,
  MANIFEST_ENTRY,
  publicKeyText,
  SIGNATURES_ENTRY,
  TAR_BLOCK_BYTES,
  verifyUpdateFile,
  type Manifest,
} from '@microcluster/nest/internal/updates';
import { Header } from 'tar';
import { READABLE } from '../bundle/file-tree.js';
import { withStagingFolder } from '../bundle/output-folder.js';
import { ToolError } from '../tool-error.js';

export interface UpdateFileOptions {
  readonly file: string;
  readonly name: string;
  /** In Debian's notation. */
  readonly version: string;
  readonly notes: string;
  /** At least one, and one for each architecture. */
  readonly packages: readonly { readonly architecture: string; readonly path: string }[];
  /** The private keys. Each adds a signature. */
  readonly keys: readonly KeyObject[];
}

/** Replaces `file` atomically, and only with an archive that passes a member's verification. */
export async function writeUpdateFile(options: UpdateFileOptions): Promise<void> {
  const { file, name, packages, keys } = options;
  await withStagingFolder(resolve(file), async ({ root }) => {
    const draft = join(root, 'draft');
    await writeFile(draft, archive(options), { flush: true });
    await using written = await open(draft);
    const architecture = packages[0]?.architecture ?? '';
    try {
      await verifyUpdateFile(written, { name, architecture, keys: keys.map(publicKeyText) });
    } catch (error) {
      if (!isInvalidValueError(error)) throw error;
      throw new ToolError(`A member would refuse ${file}: ${error.message}.`, { cause: error });
    }
    await rename(draft, file);
  });
}

async function* archive(options: UpdateFileOptions): AsyncGenerator<Buffer> {
  const { name, version, notes, keys } = options;
  const sorted = options.packages.toSorted((a, b) => (a.architecture < b.architecture ? -1 : 1));
  const sources = await Promise.all(
    sorted.map(async ({ architecture, path }) => {
      const hash = createHash('sha256');
      for await (const chunk of createReadStream(path)) hash.update(chunk);
      // Omit the version, so that the name always fits into a ustar header.
      const file = `${name}_${architecture}.deb`;
      const { size } = await stat(path);
      return { path, listed: { architecture, file, size, sha256: hash.digest('hex') } };
    }),
  );
  const packages = sources.map(({ listed }) => listed);
  const manifest: Manifest = { format: 1, name, version, notes, packages };
  const signed = Buffer.from(`${JSON.stringify(manifest, undefined, 2)}\n`);
  const lines = keys.map((key) => `${sign(null, signed, key).toString('base64')}\n`);
  const signatures = Buffer.from(lines.join(''));

  yield* entry(MANIFEST_ENTRY, signed.length, [signed]);
  yield* entry(SIGNATURES_ENTRY, signatures.length, [signatures]);
  for (const { path, listed } of sources) {
    yield* entry(listed.file, listed.size, createReadStream(path));
  }
  yield Buffer.alloc(2 * TAR_BLOCK_BYTES);
}

async function* entry(
  path: string,
  size: number,
  content: Iterable<Buffer> | AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const block = Buffer.alloc(TAR_BLOCK_BYTES);
  const owner = { mode: READABLE, uid: 0, gid: 0 };
  new Header({ ...owner, path, size, type: 'File', mtime: new Date(0) }).encode(block);
  yield block;
  yield* content;
  yield Buffer.alloc(Math.ceil(size / TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES - size);
}
