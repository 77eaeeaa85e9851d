/** Packs a support archive, and writes it atomically with mode 0600. */
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { create, WriteEntry } from 'tar';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { CollectOptions, LocalDaemon } from '../doctor/collect.js';
import type { MissingItem } from './archive-contents.js';
import { collectSupport } from './collect-support.js';

const ROOT = 'support';

/** The contents of a support archive. */
export interface SupportArchive {
  /** The paths of its files, below the folder `support`. */
  readonly files: readonly string[];
  /** What could not be collected. */
  readonly missing: readonly MissingItem[];
}

export async function writeSupportArchive(
  daemon: LocalDaemon,
  file: string,
  options: CollectOptions,
): Promise<SupportArchive> {
  // Replace only a regular file. The final rename would replace anything, even a device such as `/dev/null`.
  if ((await stat(file).catch(() => undefined))?.isFile() === false) {
    throw unwritable(file, new Error('it is not a regular file; specify a file name'));
  }
  const { bytes, ...archive } = await packSupportArchive(daemon, options);
  await writeFileAtomic(file, bytes, 0o600).catch((cause: unknown) => {
    throw unwritable(file, cause);
  });
  return archive;
}

export async function packSupportArchive(
  daemon: LocalDaemon,
  options: CollectOptions,
): Promise<SupportArchive & { readonly bytes: Buffer }> {
  const { files, missing } = await collectSupport(daemon, options);
  const names = [...files.keys()].toSorted();
  const mtime = currentDate();
  const entries = names.map(
    (name) =>
      new WriteEntry({ path: `${ROOT}/${name}`, mode: 0o600, mtime }, files.get(name) ?? ''),
  );
  return { files: names, missing, bytes: await buffer(create({ gzip: true }, entries)) };
}

function unwritable(file: string, cause: unknown): Error {
  const reason = `The archive ${file} cannot be written: ${errorMessage(cause)}`;
  return new MicroclusterError('FAILED', { reason }, { cause });
}
