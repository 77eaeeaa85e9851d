/** The note in a database directory that says which engine's data is there. */
import { z } from 'zod';
import type { EngineName } from '../../settings/daemon-settings.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, textFormat } from '../../state/state-file.js';

/** How much of a note that makes no sense is shown, characters. */
const SHOWN = 40;

const file = new StateFile<EngineName>({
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

/** Writes the note. */
export async function recordEngine(directory: string, name: EngineName): Promise<void> {
  await file.write(directory, name);
}

/** What the directory was made with; a directory of the original has no such file and is dqlite's. */
export async function recordedEngine(directory: string): Promise<EngineName | undefined> {
  return file.read(directory);
}
