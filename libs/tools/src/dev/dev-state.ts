/** The folder `.microcluster`, which holds the members' state directories and what the tool remembers between runs. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { scriptCommand } from '../package-manager.js';
import { ToolError } from '../tool-error.js';
import { migrationsSchema } from './applied-migrations.js';
import { currentDataSet, dataFiles, useDataSet } from './data-sets.js';
import { printStatus } from './output.js';

export const STATE_FOLDER = '.microcluster';
const RECORD_FILE = 'dev.json';
/** The kernel's limit for the path of a Unix socket on macOS. Linux allows 107. */
const MAX_SOCKET_PATH_BYTES = 103;

const recordSchema = z.object({
  /** For each member, the port at which the others reach it. The cluster stores these addresses too. */
  ports: z.array(z.int().min(1).max(65_535)),
  migrations: migrationsSchema,
});
type DevRecord = z.infer<typeof recordSchema>;

export interface DataOptions {
  /** The name of the data to use. Default: the same as last time. */
  readonly data?: string;
  /** Deletes that data first. */
  readonly reset?: boolean;
}

/** Says how to start without the current data. `flags` are added to both commands. */
export function emptyDataAdvice(project: string, flags = ''): string {
  const command = (args: string): string => `"${scriptCommand(project, 'dev', args + flags)}"`;
  return (
    `To move the development data aside and use other data, run ${command('--data NAME')} with a name of your choice.\n` +
    `"--data ${currentDataSet(join(project, STATE_FOLDER))}" brings it back. To delete it instead, run ${command('--reset')}.`
  );
}

export class DevState {
  private constructor(
    readonly project: string,
    /** The folder, or a link to it. The path is short enough for the control sockets. */
    readonly path: string,
    private readonly temporary: string | undefined,
    public record: DevRecord,
  ) {}

  /** The caller must hold the project's lock. */
  static async open(project: string, { data, reset }: DataOptions): Promise<DevState> {
    const folder = join(project, STATE_FOLDER);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    // Ignore the folder in git, because it holds private keys, and the project's .gitignore may not name it.
    writeFileSync(join(folder, '.gitignore'), '*\n');
    const previous = currentDataSet(folder);
    const name = data ?? previous;
    useDataSet(folder, name);
    if (name !== previous) {
      const command = scriptCommand(project, 'dev', `--data ${previous}`);
      printStatus(`Moved the data "${previous}" aside. To get it back, run "${command}".`);
    }
    if (reset) {
      for (const file of dataFiles(folder))
        await rm(join(folder, file), { recursive: true, maxRetries: 5 });
      printStatus(`Deleted the development data "${name}".`);
    } else if (name !== 'default') printStatus(`Using the development data "${name}".`);
    const record = readRecord(project);
    if (Buffer.byteLength(join(folder, 'n1/control.socket')) <= MAX_SOCKET_PATH_BYTES) {
      return new DevState(project, folder, undefined, record);
    }
    // Do not use TMPDIR, which may be long too.
    const temporary = await mkdtemp('/tmp/microcluster-dev-');
    const link = join(temporary, 'state');
    await symlink(folder, link);
    return new DevState(project, link, temporary, record);
  }

  /** Synchronous, because all members report their migrations at the same time. */
  update(changes: Partial<DevRecord>): void {
    this.record = { ...this.record, ...changes };
    const file = join(this.path, RECORD_FILE);
    writeFileSync(`${file}.new`, `${JSON.stringify(this.record, undefined, 2)}\n`, { flush: true });
    renameSync(`${file}.new`, file);
  }

  async close(): Promise<void> {
    if (this.temporary !== undefined) await rm(this.temporary, { recursive: true, force: true });
  }
}

function readRecord(project: string): DevRecord {
  const file = join(project, STATE_FOLDER, RECORD_FILE);
  try {
    return recordSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return { ports: [], migrations: [] };
    throw new ToolError(`Cannot read ${file}. ${emptyDataAdvice(project)}`, { cause });
  }
}
