/** The ID in the names of this member's scheduled backups in a directory. The member deletes no backup without it. */
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { StateFile, textFormat } from './state-file.js';

export const backupMarkFile = new StateFile({
  entry: STATE_LAYOUT.backupMark,
  format: textFormat(
    z
      .string()
      .trim()
      .regex(/^[0-9a-f]{8}$/),
    '\n',
  ),
  onCorrupt: { action: 'ignore' },
});
