/**
 * ext4 on a disk that can lose power, fail and hang. Killing a process cannot show any of that, because the kernel keeps
 * its unflushed data.
 *
 * The disk is a loop device on a file that `disk-server.fixture.mjs` serves. It is mounted only in a mount namespace of
 * its own, which ends with the test's process.
 */
import { execFile, execFileSync, fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const TIMEOUT_MS = 60_000;

export const canInjectDiskFaults =
  process.getuid?.() === 0 && ['/dev/fuse', '/dev/loop-control'].every(existsSync);

export interface DiskFaults {
  readonly hangs?: boolean;
  /** The disk hangs instead of completing this flush, counted from 1. */
  readonly hangsAtFlush?: number;
  readonly flushMs?: number;
  /** The speed of writes. */
  readonly bytesPerSecond?: number;
  /** Writes that contain this text fail. The empty text matches all writes and flushes. */
  readonly failsWritesOf?: string;
  readonly failsReadsOf?: string;
}

/** Which unflushed sectors a power cut loses: each with the probability `share`. */
export interface Loss {
  readonly share: number;
  readonly seed: number;
}

/** Initializes the tables at once. The kernel would do it in the background, with flushes of its own. */
const MKFS_EXT4 = [
  'mkfs.ext4',
  '-b4096',
  '-N4096',
  '-m0',
  '-Elazy_itable_init=0,lazy_journal_init=1',
];

interface DiskState {
  readonly isHung: boolean;
  readonly writtenBytes: number;
}

export class FaultyDisk implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'faulty-disk-'));
  readonly #image = join(this.#folder, 'image');
  readonly #mountPoint = join(this.#folder, 'mount');
  /** Keeps the namespace until its input ends. The server must be outside, or its exit would wait for itself. */
  readonly #holder = spawn('unshare', ['--mount', 'sh', '-c', 'echo; exec cat'], {
    detached: true,
  });
  #server: ChildProcess | undefined;

  /** An empty directory on the disk. Any process can use this path. */
  readonly path = `/proc/${this.#holder.pid}/root${this.#mountPoint}/data`;
  /** The file that holds the sectors. Its FUSE file system has the disk's size, and 100 free blocks of 4 KiB. */
  readonly imagePath = `/proc/${this.#holder.pid}/root${this.#image}`;
  /** Runs a command in the namespace, which a program needs if it resolves {@link path}. */
  readonly prefix = ['nsenter', `--mount=/proc/${this.#holder.pid}/ns/mnt`, '--'];

  /** @param mkfs the command that creates another file system than ext4 */
  static async create(mebibytes = 512, mkfs: readonly string[] = MKFS_EXT4): Promise<FaultyDisk> {
    const disk = new FaultyDisk();
    try {
      await disk.#format(mebibytes, mkfs);
      return disk;
    } catch (error) {
      await disk[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Replaces the faults. Without any, the disk works again. */
  async set(faults: DiskFaults = {}): Promise<void> {
    await this.#request({ faults });
  }

  state(): Promise<DiskState> {
    return this.#request({});
  }

  /** Covers {@link path} with an empty file system that needs no device, such as `ramfs`. */
  async cover(type: string): Promise<void> {
    await this.#run('mount', '-t', type, '-o', 'mode=700', type, join(this.#mountPoint, 'data'));
  }

  /** Creates empty files until only `left` inodes are free. Returns a function that deletes them. */
  useUpInodes(left = 0): () => void {
    const folder = join(this.path, '..', 'filler');
    mkdirSync(folder);
    for (let count = 0; statfsSync(folder).ffree > left; count += 1) {
      try {
        writeFileSync(join(folder, String(count)), '');
      } catch (error) {
        // Another user of the disk may have taken the last one.
        if (statfsSync(folder).ffree > 0) throw error;
      }
    }
    return () => rmSync(folder, { recursive: true });
  }

  /** Makes everything durable that was written so far. */
  async sync(): Promise<void> {
    await this.#run('sync', '--file-system', this.#mountPoint);
  }

  /**
   * Cuts the power, and mounts the file system again as a boot does.
   *
   * @param kill sends SIGKILL to all users of the disk before it returns, and resolves when they have exited
   */
  async cutPower(kill: () => Promise<unknown>, loss: Loss): Promise<void> {
    await this.set({ hangs: true });
    // A process cannot exit before its pending write has ended.
    await Promise.all([kill(), this.set({ failsWritesOf: '' })]);
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    while (!(await this.#run('umount', this.#mountPoint).catch(() => false))) {
      await sleep(20, undefined, { signal });
    }
    await this.#request({ loss, faults: {} });
    await this.#mount();
  }

  /** All pending and later operations on the disk fail, so its users can exit. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of [this.#server, this.#holder]) {
      if (child?.kill('SIGKILL'))
        await once(child, 'exit', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    }
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #format(mebibytes: number, mkfs: readonly string[]): Promise<void> {
    await once(this.#holder.stdout, 'data', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    mkdirSync(this.#mountPoint);
    writeFileSync(this.#image, '');
    const device = openSync('/dev/fuse', 'r+');
    try {
      const options = 'fd=3,rootmode=100000,user_id=0,group_id=0,allow_other';
      const mount = ['mount', '-inc', '-t', 'fuse', '-o', options, 'disk', this.#image];
      execFileSync('env', [...this.prefix, ...mount], {
        stdio: ['ignore', 'ignore', 'pipe', device],
        timeout: TIMEOUT_MS,
      });
      this.#server = fork(
        join(import.meta.dirname, 'disk-server.fixture.mjs'),
        [String(mebibytes * 2 ** 20)],
        {
          stdio: ['ignore', 'ignore', 'inherit', device, 'ipc'],
          execArgv: [],
          detached: true,
        },
      );
    } finally {
      closeSync(device);
    }
    await this.#run(...mkfs, '-q', this.#image);
    await this.#mount();
    mkdirSync(this.path, { mode: 0o700 });
    await this.sync();
  }

  async #mount(): Promise<void> {
    await this.#run('mount', '-o', 'loop', this.#image, this.#mountPoint);
  }

  #run(...command: string[]): Promise<unknown> {
    return promisify(execFile)('env', [...this.prefix, ...command], { timeout: TIMEOUT_MS });
  }

  /** The caller must wait for the response before its next request. */
  async #request(message: { faults?: DiskFaults; loss?: Loss }): Promise<DiskState> {
    if (this.#server === undefined) throw new Error('the disk has no server');
    this.#server.send(message);
    const [state] = await once(this.#server, 'message', {
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    return state;
  }
}
