/**
 * Keeps backups from using disk space that the database needs (docs/internals/disk-space.md, "Backups").
 *
 * A backup is rejected unless it fits above that space. The automatic backups also have a budget, which shrinks as the
 * database and other programs fill the disk. The oldest are deleted when they exceed it.
 */
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { removeTemporaryFiles } from '@microcluster/dqlite/internal/atomic-file';
import { readSpace } from '@microcluster/dqlite/internal/file-system';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { enoughFrom, type DiskSpace } from './decide-space.js';

const MIB = 2 ** 20;
/** A node allocates a whole segment at once. */
const SEGMENT_BYTES = 8 * MIB;
/** The most that the automatic backups take of the file system. */
const MAX_DISK_SHARE = 1 / 5;
/** The most that they take of the space that the database can spare. A large write then need not wait for a deletion. */
const MAX_SPARE_SHARE = 1 / 2;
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

interface Survey {
  /** The automatic backups, oldest first. */
  readonly files: readonly { readonly file: string; readonly size: number }[];
  readonly stored: number;
  /** The free bytes that the database does not need. Negative if it lacks space. */
  readonly usable: number;
  readonly budget: number;
}

export class BackupSpace {
  private readonly automatic: string;
  private readonly claims = new Set<{ readonly bytes: number }>();
  /** The size of the automatic backups at the last survey. */
  private stored = 0;
  private writers = 0;
  private neededFree = (): number => 0;

  constructor(private readonly deps: BackupSpaceDeps) {
    this.automatic = automaticBackupsIn(path.dirname(deps.directory));
  }

  /** Frees what the database needs in order to start, and deletes what a crash has left. Never rejects. */
  async open(): Promise<void> {
    await removeTemporaryFiles(this.automatic).catch(() => undefined);
    await this.trim();
  }

  /** @param read returns the free bytes that the database needs in addition to the reserve */
  leaveFree(read: () => number): void {
    this.neededFree = read;
  }

  /** Lets concurrent backups check the free space together. Disposing of the claim is idempotent. */
  claim(bytes: number): Claim {
    const claim = { bytes };
    this.claims.add(claim);
    const total = this.claims.values().reduce((sum, it) => sum + it.bytes, 0);
    return { total, [Symbol.dispose]: () => void this.claims.delete(claim) };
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
    const budget = directory === this.automatic ? (await this.survey()).budget : undefined;
    requireFit(directory, estimate, budget ?? (await this.usableIn(directory)));
    using claims = new DisposableStack();
    this.writers += 1;
    try {
      await write(async (bytes) => {
        const { total } = claims.use(this.claim(bytes));
        if (budget === undefined)
          return requireFit(directory, total, await this.usableIn(directory));
        requireFit(directory, bytes, budget);
        const survey = await this.survey();
        const freed = await this.deleteOldest(survey.files, survey.stored + bytes - budget);
        return requireFit(directory, total, survey.usable + freed);
      });
    } finally {
      this.writers -= 1;
      if (budget !== undefined) await this.survey().catch(() => undefined);
    }
  }

  /**
   * Deletes the automatic backups whose space the database needs. It makes no system call while they fit. Never rejects.
   *
   * @param space of the database's file system
   * @returns the bytes that it has freed there
   */
  async reclaim(space: DiskSpace): Promise<number> {
    const { stored } = this;
    if (stored <= budgetOf(space, this.usableOf(space), stored)) return 0;
    const disk = await readSpace(this.automatic).catch(() => space);
    return isSameFileSystem(disk, space) ? this.trim() : 0;
  }

  private async trim(): Promise<number> {
    try {
      const { files, stored, usable, budget } = await this.survey();
      // A backup in progress has already been admitted, and its temporary copy lowers the budget only briefly.
      const excess = this.writers === 0 ? stored - budget : 0;
      // The newest backup yields only when writes would otherwise stop.
      const olderBytes = stored - (files.at(-1)?.size ?? 0);
      return await this.deleteOldest(files, Math.max(Math.min(excess, olderBytes), -usable));
    } catch (error) {
      // Try again after the next backup, instead of at each poll.
      this.stored = 0;
      this.deps.logger.error({ event: 'automatic-backup-not-deleted', error });
      return 0;
    }
  }

  /** @returns the freed bytes, which are at least `bytes` unless all files are deleted */
  private async deleteOldest(files: Survey['files'], bytes: number): Promise<number> {
    let freed = 0;
    for (const { file, size } of files) {
      if (freed >= bytes) break;
      await rm(file, { force: true });
      freed += size;
      this.stored -= size;
      this.deps.logger.log({ event: 'automatic-backup-deleted-for-space', file });
    }
    return freed;
  }

  private async survey(): Promise<Survey> {
    const files: Survey['files'][number][] = [];
    const names = await readdir(this.automatic).catch(() => []);
    // The names begin with the time.
    for (const name of names.filter((it) => BACKUP_NAME.test(it)).toSorted()) {
      const file = path.join(this.automatic, name);
      const status = await stat(file).catch(() => undefined);
      if (status !== undefined) files.push({ file, size: status.size });
    }
    const stored = (this.stored = files.reduce((sum, { size }) => sum + size, 0));
    const disk = await readSpace(this.automatic).catch(() => readSpace(this.deps.directory));
    const usable = Math.min(await this.usableIn(this.automatic).catch(() => 0), disk.free);
    return { files, stored, usable, budget: budgetOf(disk, usable, stored) };
  }

  /** There is no limit on another file system, because some shares report no free space. */
  private async usableIn(directory: string): Promise<number> {
    const disk = await readSpace(directory);
    const isShared = isSameFileSystem(disk, await readSpace(this.deps.directory));
    return isShared ? this.usableOf(disk) : Infinity;
  }

  private usableOf(disk: DiskSpace): number {
    const reserve = enoughFrom(disk, this.deps.minimumFreeBytes);
    return disk.free - reserve - SEGMENT_BYTES - this.neededFree();
  }
}

/** The directory of a member's automatic backups. */
export function automaticBackupsIn(stateDir: string): string {
  return path.join(stateDir, STATE_LAYOUT.automaticBackups.name);
}

function budgetOf({ size }: DiskSpace, usable: number, stored: number): number {
  return Math.max(0, Math.min(size * MAX_DISK_SHARE, (usable + stored) * MAX_SPARE_SHARE));
}

/** Compares the sizes, because the subvolumes of Btrfs share their space but not their device number. */
function isSameFileSystem(one: DiskSpace, other: DiskSpace): boolean {
  return one.size === other.size;
}

function requireFit(directory: string, bytes: number, available: number): void {
  if (bytes <= available) return;
  const reason =
    `The backup was skipped, because it needs ${Math.ceil(bytes / MIB)} MiB in ${directory}, and the database can ` +
    `spare only ${Math.max(0, Math.floor(available / MIB))} MiB there; free some disk space, or enlarge the disk`;
  throw new MicroclusterError('FAILED', { reason });
}
