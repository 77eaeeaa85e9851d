/** Converts the files of earlier releases, so that their readers know only the current formats. See DESIGN.md. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { FILE_UPGRADES, storedSchema } from './old-formats.js';

/** Rewrites the files that have an old format. The caller must hold the lock of the state directory. Never rejects. */
export async function upgradeFiles(directory: string): Promise<void> {
  for (const { entry } of FILE_UPGRADES) {
    const file = path.join(directory, entry.name);
    try {
      const text = await readFile(file, 'utf8');
      const upgraded = upgradedText(entry.name, text);
      if (upgraded !== text) await writeFileAtomic(file, upgraded, entry.mode);
    } catch {
      // The file's reader handles a missing or corrupt file, and converts one that a full disk has left unchanged.
    }
  }
}

/**
 * Returns `text` itself if the file `name` has the current format.
 *
 * @throws if the text is corrupt
 */
export function upgradedText(name: string, text: string): string {
  const upgrade = FILE_UPGRADES.find(({ entry }) => entry.name === name)?.upgrade;
  if (upgrade === undefined) return text;
  const stored = storedSchema.parse(JSON.parse(text));
  const upgraded = upgrade(stored);
  return isDeepStrictEqual(upgraded, stored) ? text : JSON.stringify(upgraded);
}
