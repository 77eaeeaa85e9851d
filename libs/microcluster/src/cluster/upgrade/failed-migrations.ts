/** Records which release's migrations have failed on this cluster. The record survives restarts. */
import path from 'node:path';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { isPresent } from '../../state/file-presence.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile } from '../../state/state-file.js';

/** Stored in the database directory, so that it is wiped or replaced together with the database. */
const file = new StateFile<SchemaVersions>({
  entry: STATE_LAYOUT.failedMigrations,
  format: {
    parse: parseVersions,
    stringify: ({ internal, external }) => `${internal}/${external}\n`,
  },
  onCorrupt: { action: 'ignore' },
});

export class FailedMigrations {
  private readonly directory: string;

  constructor(stateDir: string) {
    this.directory = path.join(stateDir, STATE_LAYOUT.database.name);
  }

  /** Whether the migrations of the release with these versions are known to have failed. */
  async includes(release: SchemaVersions): Promise<boolean> {
    const failed = await this.release();
    return failed?.internal === release.internal && failed.external === release.external;
  }

  /** The versions of the release whose migrations have failed, if any. */
  async release(): Promise<SchemaVersions | undefined> {
    return file.read(this.directory);
  }

  async remember(release: SchemaVersions): Promise<void> {
    await file.write(this.directory, release);
  }

  /** Call this after a successful start. */
  async forget(): Promise<void> {
    if (await isPresent(file.pathIn(this.directory))) await file.remove(this.directory);
  }
}

function parseVersions(text: string): SchemaVersions {
  const match = /^(\d+)\/(\d+)\n$/.exec(text);
  if (match === null) throw new SyntaxError('Expected two schema versions');
  return { internal: Number(match[1]), external: Number(match[2]) };
}
