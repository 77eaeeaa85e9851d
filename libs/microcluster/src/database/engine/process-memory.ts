/**
 * Reads the memory of a process, and the limits of its machine and its container. No other file may read
 * those limits, because `os.freemem()` and `os.totalmem()` report the host.
 */
import { readFile } from 'node:fs/promises';
// oxlint-disable-next-line microcluster/container-memory -- macOS has no cgroups
import { totalmem } from 'node:os';
import path from 'node:path';

/** In bytes. */
export interface MemoryLimit {
  /** The smallest hard or throttling limit of the cgroup and its ancestors, or the machine's memory. */
  readonly total: number;
  /** What can still be allocated. It includes the page cache and ZFS's cache, which the kernel reclaims on demand. */
  readonly available: number;
}

/** In bytes. */
export interface ProcessMemory extends MemoryLimit {
  /** The resident memory. */
  readonly used: number;
  /** The part of `used` that is not in the page cache, and therefore not in `available`. In gVisor, all of it. */
  readonly own: number;
}

const KIB = 1024;
/** How much more memory than `MemTotal` ZFS may report for the same machine. */
const SAME_MACHINE_TOLERANCE = 1.05;
const CGROUP_V1 = {
  folder: 'sys/fs/cgroup/memory',
  limits: ['memory.limit_in_bytes'],
  usage: 'memory.usage_in_bytes',
  reclaimable: ['total_active_file', 'total_inactive_file'],
};
const CGROUP_V2 = {
  folder: 'sys/fs/cgroup',
  // Above `memory.high`, the kernel throttles a process until it no longer responds in time.
  limits: ['memory.max', 'memory.high'],
  usage: 'memory.current',
  reclaimable: ['active_file', 'inactive_file', 'slab_reclaimable'],
};
const NO_LIMIT: MemoryLimit = { total: Infinity, available: Infinity };

/**
 * @param root the directory that contains `proc` and `sys`
 * @throws a system error if the process does not exist, or an error that names the figure that the system does not report
 */
export async function processMemory(pid: number, root = '/'): Promise<ProcessMemory> {
  if (process.platform === 'darwin') {
    // Only the embedded engine runs there, so `pid` is this process. `os.freemem()` omits what macOS can reclaim.
    const [used, total] = [process.memoryUsage.rss(), totalmem()];
    return { used, own: used, total, available: total - used };
  }
  const read = (file: string) => readFile(path.join(root, 'proc', file), 'utf8');
  const status = await read(`${pid}/status`);
  const machine = await read('meminfo');
  const limits = await cgroupLimits(await readOptional(root, `proc/${pid}/cgroup`), root);
  // If the process has released memory since the first read, `available` already includes it.
  const statuses = [status, await read(`${pid}/status`)];
  const used = requiredKib(status, 'VmRSS');
  const installed = requiredKib(machine, 'MemTotal');
  const free = requiredKib(machine, 'MemAvailable') + (await reclaimableArc(root, installed));
  return {
    used,
    own: Math.min(...statuses.map((it) => fieldOf(it, 'RssAnon', used / KIB))) * KIB,
    total: Math.min(installed, ...limits.map(({ total }) => total)),
    available: Math.min(installed, free, ...limits.map(({ available }) => available)),
  };
}

/** What ZFS's cache releases on demand. `MemAvailable` omits it, and it counts toward no cgroup. */
async function reclaimableArc(root: string, installed: number): Promise<number> {
  const stats = await readOptional(root, 'proc/spl/kstat/zfs/arcstats');
  const size = fieldOf(stats, 'size');
  // With LXCFS, `meminfo` describes the container, whose limit the host's cache does not raise.
  const isOfHost = fieldOf(stats, 'memory_all_bytes', size) > installed * SAME_MACHINE_TOLERANCE;
  return isOfHost ? 0 : Math.max(0, size - fieldOf(stats, 'c_min'));
}

/** Of the process's cgroup and its ancestors. A cgroup v1 line names its controller, and a v2 line does not. */
async function cgroupLimits(groups: string, root: string): Promise<MemoryLimit[]> {
  const limits: MemoryLimit[] = [];
  for (const [, controllers = '', group = '/'] of groups.matchAll(/^\d+:([^:]*):(.*)$/gm)) {
    if (controllers !== '' && !controllers.split(',').includes('memory')) continue;
    const version = controllers === '' ? CGROUP_V2 : CGROUP_V1;
    for (let at = group; ; at = path.dirname(at)) {
      limits.push(await cgroupLimit(path.join(root, version.folder, at), version));
      if (at === '/' || at === '.') break;
    }
  }
  return limits;
}

async function cgroupLimit(directory: string, version: typeof CGROUP_V2): Promise<MemoryLimit> {
  const read = (file: string) => readOptional(directory, file);
  const own = await Promise.all(version.limits.map(read));
  const stat = await read('memory.stat');
  // In v1, a container sees the limit of an ancestor only here.
  const inherited = fieldOf(stat, 'hierarchical_memory_limit', Infinity);
  // Without a limit, v2 has the value "max", and v1 a number near 2^63.
  const limits = [inherited, ...own.map((text) => Number.parseInt(text, 10))];
  const total = Math.min(...limits.filter((limit) => Number.isSafeInteger(limit)));
  if (total === Infinity) return NO_LIMIT;
  // Read both at once, because the cache can change quickly.
  const [usage, cache] = await Promise.all([
    readFile(path.join(directory, version.usage), 'utf8'),
    read('memory.stat'),
  ]);
  const reclaimable = version.reclaimable.reduce((sum, name) => sum + fieldOf(cache, name), 0);
  return { total, available: Math.max(0, total - Math.max(0, Number(usage) - reclaimable)) };
}

/** Empty if the file is absent or hidden. The root cgroup has no limit, and a container may not see its own cgroup. */
function readOptional(directory: string, file: string): Promise<string> {
  return readFile(path.join(directory, file), 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM'].includes(error.code ?? '')) return '';
    throw error;
  });
}

/** @returns bytes */
function requiredKib(text: string, name: string): number {
  const kib = fieldOf(text, name, NaN);
  if (Number.isNaN(kib)) throw new Error(`Cannot measure memory, because /proc has no ${name}`);
  return kib * KIB;
}

function fieldOf(text: string, name: string, fallback = 0): number {
  // In `arcstats`, a type code precedes the value.
  return Number(new RegExp(`^${name}:?\\s+(?:\\d +)?(\\d+)`, 'm').exec(text)?.[1] ?? fallback);
}
