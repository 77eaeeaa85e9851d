/** Measures a member's capacity: the disk space that its database's files have or could get. */
import { lstat, readdir, stat, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { listRaftFiles } from '@microcluster/dqlite/internal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { STATE_LAYOUT } from '../../state/layout.js';
import { readSpace } from './space-guard.js';

const INTERVAL_MS = 1_000;
/** A deleted file counts as free space only after a delay, so the capacity is the largest of several samples. */
const SAMPLES = 3;
const BLOCK_BYTES = 512;

/** Measures from its construction until {@link close}. */
export class CapacityMeter {
  /** The meter forgets each of them once it is closed. */
  readonly unlinkedFiles = new Set<FileHandle>();
  /** What the Raft files took at the last sample. */
  raftBytes = 0;
  private samples: { readonly free: number; readonly capacity: number }[] = [];
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.sample(signal),
    retryDelayMs: INTERVAL_MS,
    // The space guard reports a directory that cannot be read.
    onError: () => undefined,
    ref: false,
  });

  /** @param directory the database directory */
  constructor(
    private readonly directory: string,
    private readonly onMeasured: (bytes: number, signal: AbortSignal) => Promise<void>,
  ) {
    this.loop.wake();
  }

  /** 0 until the first sample. */
  get bytes(): number {
    return Math.max(0, ...this.samples.map(({ capacity }) => capacity));
  }

  close(): Promise<void> {
    return this.loop.stop();
  }

  private async sample(signal: AbortSignal): Promise<number> {
    // A system call cannot be aborted, so `close()` must not wait for one on a hung disk.
    if (await untilAbort(this.measure(), signal)) await this.onMeasured(this.bytes, signal);
    return alignedMs(INTERVAL_MS);
  }

  private async measure(): Promise<void> {
    for (const file of this.unlinkedFiles) if (file.fd === -1) this.unlinkedFiles.delete(file);
    const { free } = await readSpace(this.directory);
    // An idle member needs only that one system call.
    if (this.samples.length < SAMPLES || this.samples.some((sample) => sample.free !== free)) {
      const { directory } = this;
      const raftFiles = (await listRaftFiles(directory)).map((name) => path.join(directory, name));
      this.raftBytes = await bytesOn(directory, raftFiles);
      const others = [...(await yieldingFiles(path.dirname(directory))), ...this.unlinkedFiles];
      const files = this.raftBytes + (await bytesOn(directory, others));
      // Otherwise a file that has grown meanwhile would count twice.
      const capacity = files + Math.min(free, (await readSpace(this.directory)).free);
      this.samples = [...this.samples, { free, capacity }].slice(-SAMPLES);
    }
  }
}

/** The temporary files and the automatic backups. They count as capacity, so that they do not lower the limit. */
async function yieldingFiles(root: string): Promise<string[]> {
  const { scratch, automaticBackups } = STATE_LAYOUT;
  const files: string[] = [];
  for (const folder of await readdir(root)) {
    if (!scratch.pattern.test(folder) && folder !== automaticBackups.name) continue;
    const names = await readdir(path.join(root, folder), { recursive: true }).catch(() => []);
    files.push(...names.map((name) => path.join(root, folder, name)));
  }
  return files;
}

/** What `files` take on the file system of `directory`. */
async function bytesOn(
  directory: string,
  files: readonly (string | FileHandle)[],
): Promise<number> {
  const { dev } = await stat(directory);
  let bytes = 0;
  // One at a time, so that a hung disk blocks only one thread of the pool.
  for (const file of files) {
    const found = await (typeof file === 'string' ? lstat(file) : file.stat()).catch(
      () => undefined,
    );
    if (found?.dev === dev) bytes += found.blocks * BLOCK_BYTES;
  }
  return bytes;
}
