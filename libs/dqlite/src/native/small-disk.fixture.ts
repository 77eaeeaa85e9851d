/** A real file system that a test can fill. Mounting it needs root. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const canMount = process.getuid?.() === 0;

export class SmallDisk implements Disposable {
  readonly #filler: string;

  /** Creates `path`, and mounts an empty file system of `mebibytes` there. */
  constructor(
    readonly path: string,
    mebibytes: number,
  ) {
    mkdirSync(path, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m,mode=700`, 'tmpfs', path]);
    this.#filler = join(path, 'filler');
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  /** Fills the disk with another file, until `mebibytes` are free. */
  leave(mebibytes: number): void {
    this.clear();
    const bytes = this.freeBytes - mebibytes * 2 ** 20;
    writeFileSync(this.#filler, Buffer.alloc(bytes), { mode: 0o600 });
  }

  /** Deletes the file of {@link leave}. */
  clear(): void {
    rmSync(this.#filler, { force: true });
  }

  /** Unmounts the disk, also if a process still has open files on it. */
  [Symbol.dispose](): void {
    execFileSync('umount', ['--lazy', this.path]);
  }
}
