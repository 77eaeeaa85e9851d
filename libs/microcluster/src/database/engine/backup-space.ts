/**
 * Keeps backups from using disk space that the database needs (docs/internals/disk-space.md, "Backups").
 *
 * A backup is rejected unless it fits above that space. The automatic backups also have a budget, which shrinks as the
 * database and other programs fill the disk. The oldest are deleted when they exceed it.
 */
import { readdir, rm, stat, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { removeTemporaryFiles } from '@microcluster/dqlite/internal/atomic-file';
import { readSpace, sharesSpace } from '@microcluster/dqlite/internal/file-system';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import type { CapacityGuard } from './capacity-guard.js';
import { OPEN_SEGMENT_BYTES, SEGMENT_BYTES } from './decide-capacity.js';
import { enoughFrom, reserveOf, type DiskSpace } from './decide-space.js';
import { bytesOn, yieldingFiles } from './yielding-files.js';

const MIB = 2 ** 20;
const DAY_MS = 24 * 3_600_000;
/** The most that the automatic backups take of the file system. */
const MAX_DISK_SHARE = 1 / 5;
/** The most that they take of the space that the database can spare. A large write then need not wait for a deletion. */
const MAX_SPARE_SHARE = 1 / 2;
const MEASURE_ATTEMPTS = 5;
const BACKUP_NAME = /^backup-.+\.mcb$/;

export interface BackupSpaceDeps {
  /** The database directory. */
  readonly directory: string;
  readonly minimumFreeBytes: number;
  readonly logger: Pick<EventLogger, 'log' | 'error'>;
}

/** Space for a file that is being written. */
export interface Claim extends Disposable {
  /** The bytes of all claims, including this one. */
  readonly total: number;
}

/** The free bytes that the database needs in addition to the reserve. */
type DatabaseNeeds = Pick<CapacityGuard, 'neededFree' | 'loadLimit' | 'measureNeededFree'>;

interface BackupFile {
  readonly file: string;
  readonly size: number;
}

interface Survey {
  /** The automatic backups that are not pinned, oldest first. */
  readonly files: readonly BackupFile[];
  /** The bytes of all automatic backups. */
  readonly stored: number;
  /** The free bytes that the database does not need. Negative if it lacks space. */
  readonly usable: number;
  readonly budget: number;
}

export class BackupSpace {
  private readonly automatic: string;
  private readonly claims = new Set<{ readonly bytes: number }>();
  private readonly pins = new Set<{ readonly name: string }>();
  private readonly copies = new Map<FileHandle, AbortController>();
  /** The size of the automatic backups on the database's file system, at the last survey. */
  private competing = 0;
  private capacity: DatabaseNeeds | undefined;

  constructor(private readonly deps: BackupSpaceDeps) {
    this.automatic = automaticBackupsIn(path.dirname(deps.directory));
  }

  /** Frees what the database needs in order to start, and deletes what a crash has left. Never rejects. */
  async open(): Promise<void> {
    await removeTemporaryFiles(this.automatic).catch(() => undefined);
    await this.trim();
  }

  leaveRoomFor(capacity: DatabaseNeeds | undefined): void {
    this.capacity = capacity;
  }

  /** Lets concurrent backups check the free space together. Disposing of the claim is idempotent. */
  claim(bytes: number): Claim {
    const claim = { bytes };
    this.claims.add(claim);
    const total = this.claims.values().reduce((sum, it) => sum + it.bytes, 0);
    return { total, [Symbol.dispose]: () => void this.claims.delete(claim) };
  }

  /** Keeps the automatic backup with this file name from being deleted for space, because it is being restored. */
  pin(name: string): Disposable {
    const pin = { name };
    this.pins.add(pin);
    return { [Symbol.dispose]: () => void this.pins.delete(pin) };
  }

  /** Watches a backup's temporary copy until it is closed. @returns aborts if writes would stop because of it */
  watchCopy(file: FileHandle): AbortSignal {
    const controller = new AbortController();
    this.copies.set(file, controller);
    return controller.signal;
  }

  /** The bytes that a backup may take in `directory`. Other file systems have no limit, since some shares report no space. */
  async usableIn(directory: string): Promise<number> {
    await this.capacity?.loadLimit();
    return this.spareIn(directory);
  }

  /**
   * Runs `write`, which stores a backup of about `estimate` bytes in `directory`. It calls `makeRoom` with the real size
   * once it has a complete temporary copy, so that no older backup is deleted for one that cannot be taken.
   *
   * @throws MicroclusterError `FAILED` if the backup does not fit
   */
  async store(
    directory: string,
    estimate: number,
    write: (makeRoom: (bytes: number) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const isAutomatic = directory === this.automatic;
    await this.capacity?.loadLimit();
    const room = isAutomatic ? roomIn(await this.survey()) : await this.usableIn(directory);
    requireFit(directory, estimate, room);
    using claims = new DisposableStack();
    await write(async (bytes) => {
      const { total } = claims.use(this.claim(bytes));
      if (!isAutomatic) return requireFit(directory, total, await this.usableIn(directory));
      await this.capacity?.loadLimit();
      const requireRoom = (survey: Survey): Survey => {
        const unclaimed = survey.usable + sizeOf(survey.files) - (total - bytes);
        requireFit(directory, bytes, Math.min(roomIn(survey), unclaimed));
        return survey;
      };
      requireRoom(await this.survey());
      // Delete only for a need that the last sample has found too, or for the segments of the first write.
      const maxNeeded = Math.max(this.capacity?.neededFree ?? 0, OPEN_SEGMENT_BYTES);
      const { files, stored, usable, budget } = requireRoom(await this.survey(maxNeeded));
      await this.deleteOldest(files, Math.max(stored + bytes - budget, total - usable));
    });
    if (isAutomatic) await this.survey();
  }

  /**
   * Frees the space that the database needs. It makes no system call while there is enough. Never rejects.
   *
   * @param space of the database's file system
   * @returns the bytes that it has freed there
   */
  async reclaim(space: DiskSpace): Promise<number> {
    const { competing, copies, deps } = this;
    for (const file of copies.keys()) if (file.fd === -1) copies.delete(file);
    const isOverBudget = competing > budgetOf(space, this.usableOf(space) + competing);
    let freed = isOverBudget ? await this.trim() : 0;
    for (const [file, controller] of copies) {
      if (space.free + freed >= reserveOf(space, deps.minimumFreeBytes)) break;
      const bytes = await bytesOn(deps.directory, [file]).catch(() => 0);
      if (bytes === 0) continue;
      const reason =
        'The backup was aborted, because the database needs the disk space of its temporary copy; free some, or set TMPDIR to a directory on another disk';
      controller.abort(new MicroclusterError('FAILED', { reason }));
      copies.delete(file);
      freed += bytes;
    }
    return freed;
  }

  private async trim(): Promise<number> {
    try {
      // Delete only for a need that the last sample has found too, because deleted files free their space late.
      const { files, stored, usable, budget } = await this.survey(this.capacity?.neededFree);
      // The newest backup yields only when writes would otherwise stop.
      const excess = Math.min(stored - budget, sizeOf(files.slice(0, -1)));
      return await this.deleteOldest(files, Math.max(excess, -usable));
    } catch (error) {
      // Try again after the next backup, instead of at each poll.
      this.competing = 0;
      this.deps.logger.error({ event: 'automatic-backup-not-deleted', error });
      return 0;
    }
  }

  /** @returns the freed bytes, which are at least `bytes` unless all files are deleted */
  private async deleteOldest(files: readonly BackupFile[], bytes: number): Promise<number> {
    let freed = 0;
    for (const { file, size } of files) {
      if (freed >= bytes) break;
      await rm(file, { force: true });
      freed += size;
      this.deps.logger.log({ event: 'automatic-backup-deleted-for-space', file });
    }
    return freed;
  }

  private async survey(maxNeeded?: number): Promise<Survey> {
    const { automatic } = this;
    const all: BackupFile[] = [];
    const names = await readdir(automatic).catch(() => undefined);
    this.competing = 0;
    if (names === undefined) return { files: [], stored: 0, usable: 0, budget: 0 };
    for (const name of oldestFirst(names.filter((it) => BACKUP_NAME.test(it)))) {
      const file = path.join(automatic, name);
      const status = await stat(file).catch(() => undefined);
      if (status !== undefined) all.push({ file, size: status.size });
    }
    // Count temporary files as spare space, so that a download or a preview costs no backup. Measure them before and
    // after the free space, because one may grow or vanish in between.
    const measure = async () =>
      bytesOn(automatic, [
        ...(await yieldingFiles(path.dirname(automatic))),
        ...this.copies.keys(),
      ]);
    const before = await measure();
    const [disk, limit] = [await readSpace(automatic), await this.spareIn(automatic, maxNeeded)];
    const stored = sizeOf(all);
    const yielding = Math.max(stored, before, await measure());
    const usable = Math.min(limit, disk.free);
    if (limit !== Infinity) this.competing = stored;
    const pinned = new Set(this.pins.values().map(({ name }) => path.join(automatic, name)));
    const files = all.filter(({ file }) => !pinned.has(file));
    return { files, stored, usable, budget: budgetOf(disk, usable + yielding) };
  }

  private async spareIn(directory: string, maxNeeded = Infinity): Promise<number> {
    if (!(await sharesSpace(directory, this.deps.directory))) return Infinity;
    const measure = async (): Promise<number> => (await this.capacity?.measureNeededFree()) ?? 0;
    // A Raft file that changes between the two kinds of measurement would count twice, or not at all.
    for (let attempt = 1, before = await measure(); ; attempt += 1) {
      const [disk, after] = [await readSpace(directory), await measure()];
      if (Math.abs(before - after) < MIB || attempt === MEASURE_ATTEMPTS)
        return this.usableOf(disk, Math.min(Math.max(before, after), maxNeeded));
      before = after;
    }
  }

  private usableOf(disk: DiskSpace, needed = this.capacity?.neededFree ?? 0): number {
    const reserve = enoughFrom(disk, this.deps.minimumFreeBytes);
    return disk.free - reserve - SEGMENT_BYTES - needed;
  }
}

/** The directory of a member's automatic backups. */
export function automaticBackupsIn(stateDir: string): string {
  return path.join(stateDir, STATE_LAYOUT.automaticBackups.name);
}

/** The names begin with the time. Those of a later day predate a backward clock change, so they count as the oldest. */
function oldestFirst(names: readonly string[]): string[] {
  const limit = `backup-${new Date(currentDate().getTime() + DAY_MS).toISOString()}`;
  return names.toSorted().toSorted((a, b) => Number(b > limit) - Number(a > limit));
}

function budgetOf({ size }: DiskSpace, spare: number): number {
  return Math.max(0, Math.min(size * MAX_DISK_SHARE, spare * MAX_SPARE_SHARE));
}

/** What the budget leaves for a new backup, if it displaces all that are not pinned. */
function roomIn({ files, stored, budget }: Survey): number {
  return budget - (stored - sizeOf(files));
}

function sizeOf(files: readonly BackupFile[]): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}

function requireFit(directory: string, bytes: number, available: number): void {
  if (bytes <= available) return;
  const reason =
    `The backup was skipped, because it needs ${Math.ceil(bytes / MIB)} MiB in ${directory}, and the database can ` +
    `spare only ${Math.max(0, Math.floor(available / MIB))} MiB there; free some disk space, or enlarge the disk`;
  throw new MicroclusterError('FAILED', { reason });
}
