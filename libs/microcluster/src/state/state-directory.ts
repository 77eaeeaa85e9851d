/** The directory that holds all of a member's persistent state (protocol.md, "State directory"). */
import { readlink } from 'node:fs/promises';
import path from 'node:path';
import { createDirectory, removeTemporaryFiles } from '@microcluster/dqlite/internal/atomic-file';
import { badRequest, MicroclusterError } from '../errors/microcluster-error.js';
import type { DaemonConfig } from '../protocol/schemas.js';
import { additionalKeyIds } from './certificates/key-pair-files.js';
import { readDaemonConfigFile, writeDaemonConfigFile } from './daemon-config.js';
import { isPresent } from './file-presence.js';
import { RemovalMark } from './removal-mark.js';
import { restoreOwnership } from './restore-ownership.js';
import { STATE_DIRECTORY_MODE, STATE_LAYOUT } from './layout.js';
import { rejectMisnamedFiles } from './misnamed-files.js';
import { chmodCommand, findInsecurePaths } from './insecure-paths.js';
import { acquireStateLock, type StateLock } from './state-lock.js';
import { upgradeFiles } from './upgrades/upgrade-files.js';
import { finishWipe, wipeState } from './wipe.js';

/** The kernel's limit on the length of a Unix socket path, excluding the terminating zero byte. */
const MAX_SOCKET_PATH_BYTES = process.platform === 'darwin' ? 103 : 107;

/** An open state directory. Only one daemon can have it open at a time. */
export class StateDirectory {
  /** Leftover scratch directories that could not be deleted when the directory was opened. */
  undeleted: readonly string[] = [];
  readonly removalMark: RemovalMark;
  private isClosed = false;

  private constructor(
    /** Absolute path. */
    readonly path: string,
    private readonly lock: StateLock,
    /** Whether no daemon has opened it before. */
    readonly isNew: boolean,
  ) {
    this.removalMark = new RemovalMark(this.path);
  }

  /**
   * Creates the directory and its subdirectories if needed, locks it, completes an interrupted wipe, and upgrades
   * the files of earlier releases.
   *
   * @param controlGroup the ID of the group that may use the control socket, if one is configured
   * @throws MicroclusterError if another daemon has it open, the path is too long for the control socket, other users
   * can write to it, or it contains a misnamed archive or patch
   */
  static async open(directory: string, controlGroup?: number): Promise<StateDirectory> {
    const root = path.resolve(directory);
    const socketBytes = Buffer.byteLength(path.join(root, STATE_LAYOUT.controlSocket.name));
    if (socketBytes > MAX_SOCKET_PATH_BYTES) {
      const excess = socketBytes - MAX_SOCKET_PATH_BYTES;
      const reason = `The path of the state directory ${root} is ${excess} bytes too long for a Unix socket; choose a shorter path`;
      throw badRequest(reason);
    }
    await createDirectory(root, STATE_DIRECTORY_MODE);
    await rejectInsecurePaths(root, controlGroup);
    const traces = [STATE_LAYOUT.lock, STATE_LAYOUT.truststore];
    const found = await Promise.all(traces.map(({ name }) => isPresent(path.join(root, name))));
    const lock = acquireStateLock(root);
    const state = new StateDirectory(root, lock, !found.includes(true));
    try {
      state.undeleted = await finishWipe(root);
      await state.removalMark.load();
      await rejectMisnamedFiles(root);
      await state.createSubdirectories();
      for (const subdirectory of [root, ...state.subdirectories])
        await removeTemporaryFiles(subdirectory);
      await upgradeFiles(root);
    } catch (error) {
      lock.release();
      throw error;
    }
    return state;
  }

  /** Where the database engine keeps its files. */
  get databasePath(): string {
    return path.join(this.path, STATE_LAYOUT.database.name);
  }

  /** Where the trust store keeps one file per member. */
  get truststorePath(): string {
    return path.join(this.path, STATE_LAYOUT.truststore.name);
  }

  /** Where the key pairs of additional servers are stored. */
  get certificatesPath(): string {
    return path.join(this.path, STATE_LAYOUT.certificates.name);
  }

  /** Identifies the keys in that folder. */
  serverKeyIds(): Promise<string[]> {
    return additionalKeyIds(this.certificatesPath);
  }

  get controlSocketPath(): string {
    return path.join(this.path, STATE_LAYOUT.controlSocket.name);
  }

  get daemonConfigPath(): string {
    return path.join(this.path, STATE_LAYOUT.daemonConfig.name);
  }

  /**
   * Reads `daemon.yaml`. Returns `undefined` before initialization.
   *
   * @throws MicroclusterError `STATE_FILE_UNREADABLE`
   */
  readDaemonConfig(): Promise<DaemonConfig | undefined> {
    return readDaemonConfigFile(this.daemonConfigPath);
  }

  /** Replaces `daemon.yaml` atomically. */
  writeDaemonConfig(config: DaemonConfig): Promise<void> {
    return writeDaemonConfigFile(this.daemonConfigPath, config);
  }

  /**
   * Removes the member's state and leaves all other files. The directory stays open and locked. Close the database and
   * any other open files first.
   *
   * @param keepAs moves the state to a new subdirectory with this name instead of deleting it
   * @throws MicroclusterError `SHUTTING_DOWN` after {@link close}, because the files may belong to the next daemon
   */
  async wipe(keepAs?: string): Promise<void> {
    if (this.isClosed) throw new MicroclusterError('SHUTTING_DOWN', {});
    try {
      await wipeState(this.path, keepAs);
    } finally {
      await this.createSubdirectories();
    }
  }

  /** Releases the lock. If root ran this daemon, first gives its files back to the directory's owner. Idempotent. */
  async close(): Promise<void> {
    this.isClosed = true;
    // Ignore a failure, because root may not change ownership in some containers. The files then stay with root.
    await restoreOwnership(this.path).catch(() => undefined);
    this.lock.release();
  }

  private get subdirectories(): string[] {
    return [this.databasePath, this.truststorePath, this.certificatesPath];
  }

  private async createSubdirectories(): Promise<void> {
    for (const subdirectory of this.subdirectories) {
      await createDirectory(subdirectory, 0o700).catch(async (cause: unknown) => {
        const target = await readlink(subdirectory).catch(() => undefined);
        if (target === undefined) throw cause;
        const reason = `it is a link to ${target}, which does not exist; mount its disk`;
        throw new MicroclusterError(
          'STATE_FILE_UNREADABLE',
          { file: subdirectory, reason },
          { cause },
        );
      });
    }
  }
}

/** Runs before any file is read, because some files, such as `.wipe`, make the daemon act. */
async function rejectInsecurePaths(root: string, controlGroup?: number): Promise<void> {
  const insecure = await findInsecurePaths(root, controlGroup);
  const [first] = insecure;
  if (first === undefined) return;
  const reason =
    `${first.writers} can write to ${first.path} (mode ${first.mode}), which lets them add trusted certificates. ` +
    `Check for unexpected files, then run: ${chmodCommand(insecure)}`;
  throw new MicroclusterError('FAILED', { reason });
}
