/** Watches the free space of the database's file system, and rejects writes before it runs out. */
import { EventEmitter } from 'node:events';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { readSpace } from '@microcluster/dqlite/internal/file-system';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { explain } from '../../errors/hints.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { PROBLEMS } from '../../errors/problems.js';
import {
  decideSpace,
  enoughFrom,
  isShortOfInodes,
  reserveOf,
  type DiskSpace,
  type SpaceState,
} from './decide-space.js';

export { readSpace };

/** Each poll is one system call of a few microseconds. */
const POLL_INTERVAL_MS = 250;
const MEBIBYTE = 1024 * 1024;

export interface SpaceGuardDeps {
  /** The database directory. */
  readonly directory: string;
  /** Bytes to keep free. 0 disables the guard. */
  readonly minimumFreeBytes: number;
  readonly logger: Pick<EventLogger, 'log' | 'error'>;
  /** Deletes files that the database may displace, if it needs their space. Resolves to the bytes that it has freed. */
  readonly reclaim?: (space: DiskSpace) => Promise<number>;
  readonly intervalMs?: number;
  readonly read?: (directory: string) => Promise<DiskSpace>;
}

/**
 * Polls from its construction until {@link close}. It emits `low` each time the space becomes low, `exhausted` on every
 * poll that finds the space exhausted, and `regained` when there is enough space again.
 */
export class SpaceGuard extends EventEmitter<{ low: []; exhausted: []; regained: [] }> {
  private state: SpaceState = 'enough';
  private space: DiskSpace = { free: Infinity, size: Infinity };
  private readReusable: ((signal: AbortSignal) => Promise<number>) | undefined;
  private readonly loop = new BackgroundLoop({ round: (signal) => this.poll(signal), ref: false });

  constructor(private readonly deps: SpaceGuardDeps) {
    super();
    if (deps.minimumFreeBytes > 0) this.loop.wake();
  }

  /** Whether the member accepts writes. */
  get hasSpace(): boolean {
    return this.state === 'enough';
  }

  /** The bytes that new files could take at the last poll. */
  get free(): number {
    return isShortOfInodes(this.space) ? 0 : this.space.free;
  }

  /** The free bytes with which a member that has rejected writes accepts them again. */
  get enoughFree(): number {
    return enoughFrom(this.space, this.deps.minimumFreeBytes);
  }

  /** Counts what `read` returns as free space, for an engine that reuses the space inside its file. */
  countReusable(read: (signal: AbortSignal) => Promise<number>): void {
    this.readReusable = read;
  }

  /**
   * @param cause an error that the full disk may have caused
   * @throws MicroclusterError `DISK_FULL` while the space is low
   */
  requireSpace(cause?: unknown): void {
    if (this.hasSpace) return;
    const { directory, minimumFreeBytes } = this.deps;
    if (isShortOfInodes(this.space)) throw inodeShortage(directory, cause);
    const free = Math.floor(this.space.free / MEBIBYTE);
    const minimum = Math.ceil(reserveOf(this.space, minimumFreeBytes) / MEBIBYTE);
    throw new MicroclusterError('DISK_FULL', { directory, free, minimum }, { cause });
  }

  /** Stops polling. Idempotent. */
  close(): Promise<void> {
    return this.loop.stop();
  }

  private async poll(signal: AbortSignal): Promise<number> {
    const { directory, minimumFreeBytes, logger, read = readSpace } = this.deps;
    try {
      const reading = read(directory).then(async (space) => ({
        ...space,
        free: space.free + ((await this.deps.reclaim?.(space)) ?? 0),
      }));
      // A system call cannot be aborted, so `close()` must not wait for one on a hung disk.
      if (!(await untilAbort(reading, signal))) return POLL_INTERVAL_MS;
      this.space = await reading;
      const { free } = this.space;
      const reusable =
        free < this.enoughFree ? await this.readReusable?.(signal).catch(() => 0) : 0;
      const next = decideSpace(
        this.state,
        { ...this.space, free: free + (reusable ?? 0) },
        minimumFreeBytes,
      );
      if (next !== this.state) this.enter(next);
      if (next === 'exhausted') this.emit('exhausted');
    } catch (error) {
      // An unreadable directory causes its own errors elsewhere, so this is no reason to reject writes.
      logger.error({ event: 'free-space-unknown', directory, error });
    }
    return alignedMs(this.deps.intervalMs ?? POLL_INTERVAL_MS);
  }

  private enter(next: SpaceState): void {
    const { directory, logger } = this.deps;
    const before = this.state;
    this.state = next;
    const { free } = this.space;
    if (next === 'enough') {
      logger.log({ event: 'disk-space-regained', directory, free });
      this.emit('regained');
      return;
    }
    const reason = isShortOfInodes(this.space) && { reason: explain(PROBLEMS.INODES_EXHAUSTED) };
    logger.error({ event: `disk-space-${next}`, directory, free, ...reason });
    if (before === 'enough') this.emit('low');
  }
}

/** The `DISK_FULL` of a file system that has space, but cannot create enough files. */
export function inodeShortage(directory: string, cause?: unknown): MicroclusterError {
  const message = `Cannot write to ${directory}: ${explain(PROBLEMS.INODES_EXHAUSTED)}`;
  return new MicroclusterError('DISK_FULL', { directory, free: 0, minimum: 0 }, { message, cause });
}
