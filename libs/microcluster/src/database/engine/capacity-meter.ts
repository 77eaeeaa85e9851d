/** Measures a member's capacity: the disk space that its database's files have or could get. */
import type { FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { listRaftFiles } from '@microcluster/dqlite/internal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { readSpace } from './space-guard.js';
import { bytesOn, yieldingFiles } from './yielding-files.js';

const INTERVAL_MS = 1_000;
/** A deleted file counts as free space only after a delay, so the capacity is the largest of several samples. */
const SAMPLES = 3;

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
