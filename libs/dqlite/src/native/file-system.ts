/** Measures and prepares the file system of a directory. It is a separate entry point, which loads no database engine. */
import { closeSync, constants, openSync, readdirSync, statfsSync, type StatsFs } from 'node:fs';
import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { libc, LINUX } from './libc.js';

/** A node needs about ten new files for a start or a snapshot, and a member some more for a join or its rollback. */
export const MIN_FREE_INODES = 32;
/** XFS and ZFS derive their free inodes from the free space. Below this many blocks, the space is what they lack. */
const MIN_FREE_BLOCKS = 256;
const PAGE_BYTES = 4096;
const TYPES = {
  btrfs: 0x91_23_68_3e,
  fuse: 0x65_73_55_46,
  ramfs: 0x85_84_58_f6,
  tmpfs: 0x01_02_19_94,
  ubifs: 0x24_05_19_05,
  xfs: 0x58_46_53_42,
  zfs: 0x2f_c1_2f_c1,
};
/** NFS, SMB, CIFS, SMB2 and CephFS. */
const NETWORK_TYPES = [0x69_69, 0x51_7b, 0xff_53_4d_42, 0xfe_53_4d_42, 0x00_c3_64_00];
/** libdqlite accepts only these without direct I/O. */
const BUFFERED_TYPES = [TYPES.tmpfs, TYPES.ubifs, TYPES.zfs];
/** From linux/fs.h. `struct fsxattr` has seven words, and begins with the flags and the extent size. */
const FSXATTR = { get: 0x80_1c_58_1f, set: 0x40_1c_58_20, words: 7, inheritsExtentSize: 0x10_00 };
/** The largest block size of XFS. A file takes at most this much more than its size. */
const EXTENT_BYTES = 64 * 1024;

/** The capacity of a file system. */
export interface DiskSpace {
  /** Bytes available to this process. */
  readonly free: number;
  /** Total bytes. */
  readonly size: number;
  /** Absent if the number of files has no limit of its own. */
  readonly freeInodes?: number | undefined;
}

/** The only reader of disk space. Node's `statfs()` lacks the unit of its counts. */
export async function readSpace(directory: string): Promise<DiskSpace> {
  const stats = await statfs(directory);
  // The unit differs from the transfer size only if that is large, or if a FUSE server chooses both, as for virtiofs.
  const mayDiffer = stats.bsize > PAGE_BYTES || stats.type === TYPES.fuse;
  const unit = (mayDiffer && (await readFragmentSize(directory).catch(() => 0))) || stats.bsize;
  return { free: stats.bavail * unit, size: stats.blocks * unit, freeInodes: freeInodesOf(stats) };
}

/** `f_frsize`, or 0 if the call fails. */
function readFragmentSize(directory: string): Promise<number> {
  const fields = new BigUint64Array(16);
  return new Promise((resolve) => {
    libc().statvfs.async(directory, fields, () => resolve(Number(fields[1])));
  });
}

function freeInodesOf({ files, ffree, bavail }: StatsFs): number | undefined {
  return files === 0 || bavail < MIN_FREE_BLOCKS ? undefined : ffree;
}

/** Whether the file system is tmpfs or ramfs. `false` if that is unknown. */
export async function isInMemory(directory: string): Promise<boolean> {
  const stats = await statfs(directory).catch(() => undefined);
  return stats?.type === TYPES.tmpfs || stats?.type === TYPES.ramfs;
}

/** Whether a file in one directory may take free space from the other. Subvolumes and datasets are assumed to. */
export async function sharesSpace(one: string, other: string): Promise<boolean> {
  if ((await stat(one)).dev === (await stat(other)).dev) return true;
  const { type } = await statfs(one);
  return [TYPES.btrfs, TYPES.zfs].includes(type) && type === (await statfs(other)).type;
}

/** Whether the file system is on another machine. `false` if that is unknown. */
export async function isOnNetwork(directory: string): Promise<boolean> {
  const stats = await statfs(directory).catch(() => undefined);
  return stats !== undefined && NETWORK_TYPES.includes(stats.type);
}

/** Whether the file system has space, but too few inodes. `false` if that is unknown. It blocks. */
export function lacksInodes(directory: string): boolean {
  try {
    return (freeInodesOf(statfsSync(directory)) ?? Infinity) < MIN_FREE_INODES;
  } catch {
    return false;
  }
}

/**
 * Whether libdqlite rejects the file system because it has no direct I/O. `false` if that is unknown. It blocks, and
 * tests an existing file, so this process must hold no POSIX lock in `directory`.
 */
export function lacksDirectIo(directory: string): boolean {
  try {
    const file = readdirSync(directory, { withFileTypes: true }).find((entry) => entry.isFile());
    if (file === undefined || BUFFERED_TYPES.includes(statfsSync(directory).type)) return false;
    return withDescriptor(
      join(directory, file.name),
      (fd) =>
        libc().fcntl(fd, LINUX.F_SETFL, constants.O_DIRECT) < 0 && libc().errno() === LINUX.EINVAL,
    );
  } catch {
    return false;
  }
}

/**
 * XFS reserves up to twice the size of a growing file, and reports that space as used. An extent size hint turns this
 * off, and new files and directories inherit it from `directory`. An existing hint stays. It blocks, and never throws.
 */
export function limitPreallocation(directory: string): void {
  try {
    if (statfsSync(directory).type !== TYPES.xfs) return;
    withDescriptor(directory, (fd) => {
      const attributes = new Uint32Array(FSXATTR.words);
      if (libc().ioctl(fd, FSXATTR.get, attributes) < 0) return;
      const [flags = 0, extentBytes] = attributes;
      if (extentBytes !== 0) return;
      attributes.set([flags | FSXATTR.inheritsExtentSize, EXTENT_BYTES]);
      libc().ioctl(fd, FSXATTR.set, attributes);
    });
  } catch {
    // The directory works without the hint, but needs more free space.
  }
}

export function withDescriptor<T>(path: string, use: (fd: number) => T): T {
  const fd = openSync(path, 'r');
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}
