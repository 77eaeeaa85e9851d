/** Remembers over restarts which release has updates that failed on this member's cluster. */
import path from 'node:path';
import { removeFileDurably, writeFileAtomic } from '@microcluster/dqlite/atomic-file';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { readIfPresent } from '../../state/file-presence.js';

/** Beside the database, whose fate it shares. */
const FILE = path.join('database', 'failed-updates');

export class FailedUpdates {
  private readonly file: string;

  constructor(stateDir: string) {
    this.file = path.join(stateDir, FILE);
  }

  /** Whether the updates of the release with these versions are known to have failed. */
  async areOf(release: SchemaVersions): Promise<boolean> {
    return (await readIfPresent(this.file)) === textOf(release);
  }

  /** The versions of the release whose updates have failed, if there is one. */
  async release(): Promise<SchemaVersions | undefined> {
    const match = /^(\d+)\/(\d+)\n$/.exec((await readIfPresent(this.file)) ?? '');
    return match === null ? undefined : { internal: Number(match[1]), external: Number(match[2]) };
  }

  async remember(release: SchemaVersions): Promise<void> {
    await writeFileAtomic(this.file, textOf(release), 0o600);
  }

  /** After a start that was possible. */
  async forget(): Promise<void> {
    if ((await readIfPresent(this.file)) !== undefined) await removeFileDurably(this.file);
  }
}

function textOf({ internal, external }: SchemaVersions): string {
  return `${internal}/${external}\n`;
}
