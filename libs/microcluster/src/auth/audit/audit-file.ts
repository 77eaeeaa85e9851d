/**
 * The file `audit.json`. Each line is a list of changes. The first line replaces the file atomically, and the others are
 * appended.
 */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { z } from 'zod';
import { auditEntrySchema } from '../../protocol/audit.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile } from '../../state/state-file.js';

/** After this many appended characters, the next write replaces the file. That takes a few hundred requests. */
export const MAX_APPENDED = 256 * 1_024;

const changesSchema = z.array(
  z.union([
    z.object({ entry: auditEntrySchema, isStored: z.boolean() }),
    z.object({ stored: z.string() }),
    z.object({ removed: z.string() }),
  ]),
);
export type EntryChange = z.output<typeof changesSchema>[number];

const FILE = new StateFile<readonly EntryChange[]>({
  entry: STATE_LAYOUT.auditLog,
  format: { parse: parseLines, stringify: (changes) => JSON.stringify(changes) },
  onCorrupt: { action: 'delete' },
});

/** The caller runs one write at a time. */
export class AuditFile {
  /** Infinite if the end of the file is unknown: before the first write, and after one that has failed. */
  private appended = Infinity;

  constructor(private readonly directory: string) {}

  /** Whether {@link append} may be called. */
  get hasRoom(): boolean {
    return this.appended < MAX_APPENDED;
  }

  async read(onDeleted: (error: unknown) => void): Promise<readonly EntryChange[]> {
    return (await FILE.read(this.directory, onDeleted)) ?? [];
  }

  async replace(entries: readonly EntryChange[]): Promise<void> {
    this.appended = Infinity;
    await FILE.write(this.directory, entries);
    this.appended = 0;
  }

  async append(changes: readonly EntryChange[]): Promise<void> {
    const line = `\n${JSON.stringify(changes)}`;
    const appended = this.appended + line.length;
    this.appended = Infinity;
    const handle = await open(FILE.pathIn(this.directory), constants.O_WRONLY | constants.O_APPEND);
    try {
      await handle.writeFile(line);
      await handle.datasync();
    } finally {
      await handle.close();
    }
    this.appended = appended;
  }
}

function parseLines(text: string): EntryChange[] {
  return text.split('\n').flatMap((line, number) => {
    try {
      return changesSchema.parse(JSON.parse(line));
    } catch (error) {
      if (number === 0) throw error;
      // A power cut can tear an append, which no caller has seen completed.
      return [];
    }
  });
}
