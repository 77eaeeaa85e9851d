/**
 * Reads the memory of a process, and the limits of its machine and its container (Linux only). No other file may read
 * those limits, because `os.freemem()` and `os.totalmem()` report the host.
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';

/** In bytes. */
export interface MemoryLimit {
  /** The smallest limit of the cgroup and its ancestors, or the machine's memory. */
  readonly total: number;
  /** What can still be allocated. It includes the page cache, which the kernel reclaims before it kills a process. */
  readonly available: number;
}

/** In bytes. */
export interface ProcessMemory extends MemoryLimit {
  /** The resident memory. */
  readonly used: number;
  /** The part of `used` that is not in the page cache, and therefore not in `available`. */
  readonly own: number;
}

const KIB = 1024;
const CGROUP_V1 = {
  folder: 'sys/fs/cgroup/memory',
  limit: 'memory.limit_in_bytes',
  usage: 'memory.usage_in_bytes',
  reclaimable: ['total_active_file', 'total_inactive_file'],
};
const CGROUP_V2 = {
  folder: 'sys/fs/cgroup',
  limit: 'memory.max',
  usage: 'memory.current',
  reclaimable: ['active_file', 'inactive_file', 'slab_reclaimable'],
};
const NO_LIMIT: MemoryLimit = { total: Infinity, available: Infinity };

/**
 * @param root the directory that contains `proc` and `sys`
 * @throws a system error if the process does not exist
 */
export async function processMemory(pid: number, root = '/'): Promise<ProcessMemory> {
  const read = (file: string) => readFile(path.join(root, 'proc', file), 'utf8');
  const status = await read(`${pid}/status`);
  const machine = await read('meminfo');
  const limits = await cgroupLimits(await read(`${pid}/cgroup`), root);
  return {
    used: fieldOf(status, 'VmRSS') * KIB,
    own: fieldOf(status, 'RssAnon') * KIB,
    total: Math.min(fieldOf(machine, 'MemTotal') * KIB, ...limits.map(({ total }) => total)),
    available: Math.min(
      fieldOf(machine, 'MemAvailable') * KIB,
      ...limits.map(({ available }) => available),
    ),
  };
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
  const read = (file: string) => readFile(path.join(directory, file), 'utf8');
  try {
    const total = Number(await read(version.limit));
    // Without a limit, v2 has the value "max", and v1 a number near 2^63.
    if (!Number.isSafeInteger(total)) return NO_LIMIT;
    // Read both at once, because the cache can change quickly.
    const [usage, stat] = await Promise.all([read(version.usage), read('memory.stat')]);
    const reclaimable = version.reclaimable.reduce((sum, name) => sum + fieldOf(stat, name), 0);
    return { total, available: Math.max(0, total - Math.max(0, Number(usage) - reclaimable)) };
  } catch {
    // The root cgroup has no limit, and a container may not be able to see its own cgroup.
    return NO_LIMIT;
  }
}

function fieldOf(text: string, name: string): number {
  return Number(new RegExp(`^${name}:?\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
}
