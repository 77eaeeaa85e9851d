/** The file in a database directory that records which engine's data the directory holds. */
import { z } from 'zod';
import type { EngineName } from '../../settings/daemon-settings.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, textFormat } from '../../state/state-file.js';

/** How many characters of an invalid file the error message quotes. */
const SHOWN = 40;

/** A Go member's directory has no such file, and belongs to dqlite. */
export const engineFile = new StateFile<EngineName>({
  entry: STATE_LAYOUT.engine,
  format: textFormat(
    z
      .string()
      .trim()
      .pipe(z.enum(['dqlite', 'sqlite'])),
    '\n',
  ),
  onCorrupt: {
    action: 'fail',
    reason: (text) =>
      `it holds ${JSON.stringify(text.trim().slice(0, SHOWN))} instead of dqlite or sqlite`,
  },
});
