/** Reports this member's capacity to its node, and follows the leader's limit (docs/internals/disk-space.md). */
import type { FileHandle } from 'node:fs/promises';
import path from 'node:path';
import type { SqlExecutor } from '@microcluster/dqlite';
import { listRaftFiles, segmentsOf, type NodeStorage } from '@microcluster/dqlite/internal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CapacityMeter } from './capacity-meter.js';
import { readDiskUsage } from './database-size.js';
import {
  isRejected,
  neededFree,
  newCopyFits,
  OPEN_SEGMENT_BYTES,
  SEGMENT_BYTES,
  type DiskUsage,
} from './decide-capacity.js';
import type { SpaceGuard } from './space-guard.js';
import { bytesOn } from './yielding-files.js';

const MIB = 2 ** 20;
/** The interval grows with the room that is left, so that an idle member rarely queries the leader. */
const INTERVAL_MS = { min: 250, unknown: 2_000, max: 30_000 };
/** More than small transactions can use up. */
const ROOM_PER_MS = (200 * MIB) / 1_000;
const STATEMENT_TIMEOUT_MS = 5_000;
/** A leader that responds for this long has a quorum without the stopped node. It also lets a short shortage pass. */
const NEW_COPY_DELAY_MS = 10_000;
/** A repair writes its journal before it deletes anything. */
const REPAIR_BYTES = 64 * 1024;

export interface CapacityGuardDeps {
  /** The database directory. */
  readonly directory: string;
  readonly sql: Pick<SqlExecutor, 'run'>;
  readonly storage: Pick<NodeStorage, 'setCapacity'>;
  readonly space: Pick<SpaceGuard, 'free' | 'enoughFree'>;
  /** Whether the node cannot run because its disk is full. */
  readonly isNodeStopped: () => boolean;
  /** Called at each poll while only the stopped node's outdated files keep the disk full. */
  readonly onNewCopyFits: () => void;
  readonly logger: Pick<EventLogger, 'log' | 'error'>;
}

/** Polls from its construction until {@link close}. */
export class CapacityGuard {
  private usage: DiskUsage | undefined;
  private newCopyFitsSince: number | undefined;
  private readonly meter: CapacityMeter;
  private readonly loop = new BackgroundLoop({ round: (signal) => this.poll(signal), ref: false });

  constructor(private readonly deps: CapacityGuardDeps) {
    this.meter = new CapacityMeter(deps.directory, (bytes, signal) =>
      deps.storage.setCapacity(bytes, signal),
    );
    this.loop.wake();
  }

  /** This member's capacity, or 0 if it is not known yet. */
  get bytes(): number {
    return this.meter.bytes;
  }

  /** The free space that this member needs for its next snapshots and its log, or 0 if that is not known yet. */
  get neededFree(): number {
    return this.neededBeside(this.meter.raftBytes);
  }

  /** Asks the leader for its limit, if no poll has succeeded yet. Never rejects. */
  async loadLimit(): Promise<void> {
    if (this.usage === undefined) await this.poll(timeLimit(STATEMENT_TIMEOUT_MS));
  }

  /** Like {@link neededFree}, but for the current files, and with the segments that the first write allocates. */
  async measureNeededFree(): Promise<number> {
    const { directory } = this.deps;
    const names = await listRaftFiles(directory);
    const bytes = await bytesOn(
      directory,
      names.map((name) => path.join(directory, name)),
    );
    const allocated =
      segmentsOf(names).filter(({ kind }) => kind === 'open').length * SEGMENT_BYTES;
    return Math.max(this.neededBeside(bytes), OPEN_SEGMENT_BYTES - allocated);
  }

  /** @throws MicroclusterError `DISK_FULL` while the voters have no room even for updates */
  requireRoomForUpdates(): void {
    if (this.usage === undefined || !isRejected('update', this.usage)) return;
    const free = Math.floor(this.usage.available / MIB);
    const minimum = Math.ceil(this.usage.needed / MIB);
    const message =
      `The database needs ${minimum} MiB of disk space on each voter for its snapshots and its log, and they have ` +
      `${free} MiB, so updates are rejected; delete rows, or give the voters more disk space`;
    const { directory } = this.deps;
    throw new MicroclusterError('DISK_FULL', { directory, free, minimum }, { message });
  }

  /** Keeps an unlinked temporary file from lowering the capacity while it is open. */
  countAsReusable(file: FileHandle): void {
    this.meter.unlinkedFiles.add(file);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.loop.stop(), this.meter.close()]);
  }

  private neededBeside(raftBytes: number): number {
    return this.usage === undefined ? 0 : neededFree(this.usage, raftBytes);
  }

  private async poll(signal: AbortSignal): Promise<number> {
    const options = { signal, deadlineMs: STATEMENT_TIMEOUT_MS, internal: true };
    try {
      this.update(await readDiskUsage(this.deps.sql, options));
    } catch {
      // There is no leader. Keep the limit until the next poll.
      this.newCopyFitsSince = undefined;
      return INTERVAL_MS.unknown;
    }
    if (this.usage === undefined) return INTERVAL_MS.max;
    if (this.usage.available === Infinity) return INTERVAL_MS.unknown;
    const room = Math.min(this.usage.available, this.bytes) - this.usage.needed;
    return Math.min(Math.max(room / ROOM_PER_MS, INTERVAL_MS.min), INTERVAL_MS.max);
  }

  private update(usage: DiskUsage | undefined): void {
    const { space, isNodeStopped, onNewCopyFits, logger } = this.deps;
    const [wasFull, isFull] = [this.usage, usage].map((it) => it && isRejected('insert', it));
    this.usage = usage;
    if (isFull && !wasFull) logger.error({ event: 'disk-limit-reached', ...usage });
    if (wasFull && !isFull) logger.log({ event: 'disk-limit-cleared', ...usage });

    const fits =
      usage !== undefined &&
      isNodeStopped() &&
      space.free >= REPAIR_BYTES &&
      newCopyFits(usage, this.bytes, space.enoughFree);
    const now = performance.now();
    this.newCopyFitsSince = fits ? (this.newCopyFitsSince ?? now) : undefined;
    if (now - (this.newCopyFitsSince ?? now) >= NEW_COPY_DELAY_MS) onNewCopyFits();
  }
}
