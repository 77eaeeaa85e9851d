/** The daemon's side of the files through which it talks to the installer of its machine. */
import { randomUUID } from 'node:crypto';
import { open, readFile, realpath, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { reserveOf } from '../../database/engine/decide-space.js';
import { readSpace } from '../../database/engine/space-guard.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  INSTALLER_STATUS_FILE,
  installerRequestSchema,
  installerStatusSchema,
  updateConfigSchema,
  type InstallerRequest,
  type InstallerStatus,
  type UpdateConfig,
} from '../../protocol/installer.js';
import { MAX_UPDATE_BYTES, updateTooLarge } from '../../protocol/updates.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { receiveUpload } from '../import/receive-upload.js';
import type { VerifiedUpdate } from './update-file.js';

const MIB = 1024 ** 2;

const requestFile = new StateFile({
  entry: STATE_LAYOUT.updateRequest,
  format: jsonFormat(installerRequestSchema),
  onCorrupt: { action: 'ignore' },
});
const statusFile = new StateFile({
  entry: { name: INSTALLER_STATUS_FILE, mode: 0o640 },
  format: jsonFormat(installerStatusSchema),
  onCorrupt: { action: 'ignore' },
});

export interface LocalInstallerDeps {
  readonly args: Pick<ParsedDaemonArgs, 'version' | 'minimumFreeBytes'>;
  readonly state: { readonly path: string };
}

export class LocalInstaller {
  private constructor(
    private readonly deps: LocalInstallerDeps,
    private readonly config: UpdateConfig | undefined,
    /** Why this machine cannot install an update file, as a clause. */
    readonly unsupported: string | null,
  ) {}

  /** Reads the package's configuration once, so that it describes the release that is running. Never rejects. */
  static async load(deps: LocalInstallerDeps, file: string | undefined): Promise<LocalInstaller> {
    const without = (reason: string) => new LocalInstaller(deps, undefined, reason);
    if (!file)
      return without("it was not installed from a package that has the vendor's signing key");
    try {
      const config = updateConfigSchema.parse(JSON.parse(await readFile(file, 'utf8')));
      const [own, expected] = [deps.state.path, config.state_directory];
      if ((await realpath(own)) === (await realpath(expected))) {
        return new LocalInstaller(deps, config, null);
      }
      return without(`its state directory is ${own}; mount or link that folder at ${expected}`);
    } catch (error) {
      return without(`its configuration ${file} cannot be used: ${errorMessage(error)}`);
    }
  }

  /** The release that is running. */
  get version(): string {
    return this.config?.version ?? this.deps.args.version;
  }

  /** The path of the update file that this member has stored. */
  get file(): string {
    return path.join(this.deps.state.path, STATE_LAYOUT.updateFile.name);
  }

  /** @throws MicroclusterError `CONFLICT` if this machine has no installer */
  requireConfig(): UpdateConfig {
    if (this.config !== undefined) return this.config;
    const reason = `This machine cannot install an update file, because ${this.unsupported}`;
    throw new MicroclusterError('CONFLICT', { reason });
  }

  async status(): Promise<InstallerStatus | undefined> {
    return this.config && statusFile.read(this.config.installer_directory);
  }

  async request(request: InstallerRequest): Promise<void> {
    const { reserve } = await this.space();
    await requestFile.write(this.deps.state.path, { ...request, reserve_bytes: reserve });
  }

  /**
   * Receives and verifies an update file. It replaces the stored one only if `accept` calls `store`.
   *
   * @param statedSize `NaN` if the sender has not stated it
   * @throws InvalidValueError if the file is refused; MicroclusterError 507 if it does not fit
   */
  async receive(
    bytes: AsyncIterable<Buffer>,
    statedSize: number,
    accept: (update: VerifiedUpdate, store: () => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const { args, state } = this.deps;
    if (statedSize > MAX_UPDATE_BYTES) throw updateTooLarge();
    const { free, reserve } = await this.space();
    if (statedSize > free - reserve) {
      const reason = `The update file needs ${Math.ceil((statedSize + reserve - free) / MIB)} MiB more space in ${state.path}; free some space`;
      throw new MicroclusterError('FAILED', { reason }, { status: 507 });
    }
    await withScratchDirectory(state.path, randomUUID(), async (directory) => {
      const file = path.join(directory, 'update');
      const space = { directory: state.path, minimumFreeBytes: args.minimumFreeBytes };
      const body = Readable.from(withinLimit(bytes));
      await receiveUpload(body, [{ file, bytes: Infinity }], space).finally(() => body.destroy());
      await accept(await this.verify(file), () => rename(file, this.file));
    });
  }

  /** Whether the stored file is intact, and has this digest. */
  async holds(digest: string): Promise<boolean> {
    return (await this.verify(this.file).catch(() => undefined))?.digest === digest;
  }

  discardFile(): Promise<void> {
    return rm(this.file, { force: true });
  }

  private async space(): Promise<{ free: number; reserve: number }> {
    const disk = await readSpace(this.deps.state.path);
    return { free: disk.free, reserve: reserveOf(disk, this.deps.args.minimumFreeBytes) };
  }

  private async verify(file: string): Promise<VerifiedUpdate> {
    const { verifyUpdateFile } = await import('./update-file.js');
    await using handle = await open(file);
    return await verifyUpdateFile(handle, this.requireConfig());
  }
}

async function* withinLimit(bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let size = 0;
  for await (const chunk of bytes) {
    size += chunk.length;
    if (size > MAX_UPDATE_BYTES) throw updateTooLarge();
    yield chunk;
  }
}
