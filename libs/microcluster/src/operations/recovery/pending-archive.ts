/**
 * Tracks which recovery archive this member has created or loaded. Loading that archive again would discard all later
 * writes.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { isPresent } from '../../state/file-presence.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { recoveryDigestFile } from '../../state/recovery-digest.js';
import { digestOfContents } from './archives.js';

/** The archive that the daemon loads at startup (protocol.md, "Recovery"). */
export const RECOVERY_ARCHIVE = STATE_LAYOUT.recoveryArchive.name;
/** A known archive is renamed to this at startup, and kept for members that still need a copy. */
export const APPLIED_RECOVERY_ARCHIVE = STATE_LAYOUT.appliedRecoveryArchive.name;

/** Records that this member has the data in the archive `file`, so that it never loads that archive. */
export async function recordArchiveDigest(stateDir: string, file: string): Promise<void> {
  await recoveryDigestFile.write(stateDir, await digestOfContents(file));
}

/**
 * Whether the state directory has an archive, and whether the member already has its data (`own`) or not (`foreign`).
 */
export async function pendingArchiveStatus(stateDir: string): Promise<'foreign' | 'own' | 'none'> {
  const file = path.join(stateDir, RECOVERY_ARCHIVE);
  if (!(await isPresent(file))) return 'none';
  const known = await recoveryDigestFile.read(stateDir);
  if (known === undefined) return 'foreign';
  const isOwn = known === (await digestOfContents(file)) || known === (await legacyDigestOf(file));
  return isOwn ? 'own' : 'foreign';
}

/** Release 0.1.0 recorded the digest of the archive file rather than of its contents. */
async function legacyDigestOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file)) hash.update(chunk);
  return hash.digest('hex');
}

/** Like {@link pendingArchiveStatus}, but also renames a known archive, each time it is copied into the directory. */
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
