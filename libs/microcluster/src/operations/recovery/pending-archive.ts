/** Whose the archive with recovered data is: its maker must not load it again over what it has done since. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { z } from 'zod';
import { isPresent } from '../../state/file-presence.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, textFormat } from '../../state/state-file.js';
import { digestOfContents } from './archives.js';

/** Where the daemon looks for recovered data at its start (protocol.md, "Recovery"). */
export const RECOVERY_ARCHIVE = STATE_LAYOUT.recoveryArchive.name;
/** Tells the archive whose data this member has: the one that it has made, or loaded. */
const digestFile = new StateFile({
  entry: STATE_LAYOUT.recoveryArchiveDigest,
  format: textFormat(z.string()),
  onCorrupt: { action: 'ignore' },
});
/** Where such an archive is kept at the next start, for members that it was not copied to yet. */
export const APPLIED_RECOVERY_ARCHIVE = STATE_LAYOUT.appliedRecoveryArchive.name;

/** Has the member know the archive in `file` as one whose data it has, so that it never loads it over what it has done since. */
export async function recordArchiveDigest(stateDir: string, file: string): Promise<void> {
  await digestFile.write(stateDir, await digestOfContents(file));
}

/** Whether an archive waits in the state directory, and whether its data is other than what the member has. */
export async function pendingArchiveStatus(stateDir: string): Promise<'foreign' | 'own' | 'none'> {
  const file = path.join(stateDir, RECOVERY_ARCHIVE);
  if (!(await isPresent(file))) return 'none';
  const known = await digestFile.read(stateDir);
  if (known === undefined) return 'foreign';
  const isOwn = known === (await digestOfContents(file)) || known === (await legacyDigestOf(file));
  return isOwn ? 'own' : 'foreign';
}

/** What release 0.1.0 has noted. */
async function legacyDigestOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file)) hash.update(chunk);
  return hash.digest('hex');
}

/** As {@link pendingArchiveStatus}; one that the member knows is put aside, however often somebody copies it there. */
export async function setAsideKnownArchive(stateDir: string): Promise<'foreign' | 'own' | 'none'> {
  const waiting = await pendingArchiveStatus(stateDir);
  if (waiting === 'own') {
    await rename(
      path.join(stateDir, RECOVERY_ARCHIVE),
      path.join(stateDir, APPLIED_RECOVERY_ARCHIVE),
    );
    await syncDirectory(stateDir);
  }
  return waiting;
}
