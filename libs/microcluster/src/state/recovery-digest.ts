/** The digest of the last recovery archive that this member created or loaded. It identifies the recovery. */
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { StateFile, textFormat } from './state-file.js';

const file = new StateFile({
  entry: STATE_LAYOUT.recoveryArchiveDigest,
  format: textFormat(z.string()),
  onCorrupt: { action: 'ignore' },
});

/** Returns `undefined` if this member has never taken part in a recovery. */
export function readRecoveryDigest(stateDir: string): Promise<string | undefined> {
  return file.read(stateDir);
}

export function writeRecoveryDigest(stateDir: string, digest: string): Promise<void> {
  return file.write(stateDir, digest);
}
