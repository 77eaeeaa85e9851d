/** The digest of the last recovery archive that this member created or loaded. It identifies the recovery. */
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { StateFile, textFormat } from './state-file.js';

/** Missing if this member has never taken part in a recovery. */
export const recoveryDigestFile = new StateFile({
  entry: STATE_LAYOUT.recoveryArchiveDigest,
  format: textFormat(z.string()),
  onCorrupt: { action: 'ignore' },
});
