/** The directory that holds everything a member must remember (protocol.md, "State directory"). */
import { readlink } from 'node:fs/promises';
import path from 'node:path';
import { createDirectory, removeTemporaryFiles } from '@microcluster/dqlite/internal/atomic-file';
import { MicroclusterError } from '../errors/microcluster-error.js';
import type { DaemonConfig } from '../protocol/schemas.js';
import { readDaemonConfigFile, writeDaemonConfigFile } from './daemon-config.js';
import { restoreOwnership } from './restore-ownership.js';
import { STATE_DIRECTORY_MODE, STATE_LAYOUT } from './layout.js';
import { rejectMisnamedFiles } from './misnamed-files.js';
import { chmodCommand, findInsecurePaths } from './insecure-paths.js';
import { acquireStateLock, type StateLock } from './state-lock.js';
import { finishWipe, wipeState } from './wipe.js';

/** The kernel's limit of a unix socket path, without the final zero byte. */
const MAX_SOCKET_PATH_BYTES = 107;

/** An open state directory; at most one daemon has it open. */
export class StateDirectory {
  /** Directories in it that nobody needs, and that could not be deleted when it was opened. */
  undeleted: readonly string[] = [];

  private constructor(
    /** Absolute path. */
    readonly path: string,
    private readonly lock: StateLock,
  ) {}

  /**
   * Creates the directory and its parts where they are missing, takes it for this daemon, and completes a
   * wipe that a crash interrupted.
   *
   * @param controlGroup id of the group that may use the control socket, where one is set
   * @throws MicroclusterError when another daemon has it open, the path is too long for a control socket, others may
   *   write to it, or a file waits there under a name that is not read
   */
  static async open(directory: string, controlGroup?: number): Promise<StateDirectory> {
    const root = path.resolve(directory);
    const socketBytes = Buffer.byteLength(path.join(root, STATE_LAYOUT.controlSocket.name));
    if (socketBytes > MAX_SOCKET_PATH_BYTES) {
      const excess = socketBytes - MAX_SOCKET_PATH_BYTES;
      const reason = `The path of the state directory ${root} is ${excess} bytes too long for a unix socket in it; choose a shorter one`;
      throw new MicroclusterError('BAD_REQUEST', { reason });
    }
    await createDirectory(root, STATE_DIRECTORY_MODE);
    await rejectInsecurePaths(root, controlGroup);
    const lock = acquireStateLock(root);
    const state = new StateDirectory(root, lock);
    try {
      state.undeleted = await finishWipe(root);
      await rejectMisnamedFiles(root);
      await state.createSubdirectories();
      for (const subdirectory of [root, ...state.subdirectories])
        await removeTemporaryFiles(subdirectory);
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

  /** Where key pairs of additional servers are. */
  get certificatesPath(): string {
    return path.join(this.path, STATE_LAYOUT.certificates.name);
  }

  get controlSocketPath(): string {
    return path.join(this.path, STATE_LAYOUT.controlSocket.name);
  }

  get daemonConfigPath(): string {
    return path.join(this.path, STATE_LAYOUT.daemonConfig.name);
  }

  /**
   * What `daemon.yaml` says; undefined before initialisation.
   *
   * @throws MicroclusterError `STATE_FILE_UNREADABLE`
   */
  readDaemonConfig(): Promise<DaemonConfig | undefined> {
    return readDaemonConfigFile(this.daemonConfigPath);
  }

  /** Replaces `daemon.yaml` as a whole. */
  writeDaemonConfig(config: DaemonConfig): Promise<void> {
    return writeDaemonConfigFile(this.daemonConfigPath, config);
  }

  /**
   * Forgets the member: afterwards the directory is as after the first {@link StateDirectory.open}, and files
   * that are not ours are still there. Whoever uses files in it must have closed them; it stays open and locked.
   *
   * @param keepAs name of a new directory in this one where the state is kept instead of being deleted
   */
  async wipe(keepAs?: string): Promise<void> {
    try {
      await wipeState(this.path, keepAs);
    } finally {
      await this.createSubdirectories();
    }
  }

  /** Lets other daemons have the directory, also where root has run this one by hand; idempotent. */
  async close(): Promise<void> {
    // Whoever may not give them away, as in some containers, goes on as root.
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
        const reason = `it is a link to ${target}, which is not there; mount its disk`;
        throw new MicroclusterError(
          'STATE_FILE_UNREADABLE',
          { file: subdirectory, reason },
          { cause },
        );
      });
    }
  }
}

/** Before anything in it is read: a file there can be an order. */
async function rejectInsecurePaths(root: string, controlGroup?: number): Promise<void> {
  const open = await findInsecurePaths(root, controlGroup);
  const [first] = open;
  if (first === undefined) return;
  const reason = `${first.writers} may write to ${first.path} (mode ${first.mode}), and so make this member trust anybody; look for what is not its own there, and run: ${chmodCommand(open)}`;
  throw new MicroclusterError('FAILED', { reason });
}
