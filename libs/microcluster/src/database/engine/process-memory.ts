/** Reads the memory use of a process, and the memory that its machine or container has left (Linux only). */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { MEMORY_FACTOR } from './decide-memory.js';

/** In bytes. */
export interface ProcessMemory {
  readonly used: number;
  readonly available: number;
}

const KIB = 1024;
const CGROUPS = '/sys/fs/cgroup';

/** @throws a system error if the process does not exist */
export async function processMemory(pid: number): Promise<ProcessMemory> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  const machine = await readFile('/proc/meminfo', 'utf8');
  const groups = await readFile(`/proc/${pid}/cgroup`, 'utf8');
  const available = fieldOf(machine, 'MemAvailable:') * KIB;
  return {
    used: fieldOf(status, 'VmRSS:') * KIB,
    available: Math.min(available, await availableInCgroups(groups)),
  };
}

/**
 * The memory of this daemon and its database process together.
 *
 * @param databasePid `undefined` if no database process is running
 */
export async function memberMemory(
  databasePid: number | undefined,
): Promise<ProcessMemory & { readonly database_limit?: number }> {
  const { used, available } = await processMemory(process.pid);
  if (databasePid === undefined) return { used, available };
  const database = (await processMemory(databasePid)).used;
  const limit = Math.floor((database + available) / MEMORY_FACTOR);
  return { used: used + database, available, database_limit: limit };
}

/**
 * The smallest remaining allowance of the process's cgroup and its ancestors. A cgroup v1 line names its controller,
 * and a v2 line does not.
 */
async function availableInCgroups(groups: string): Promise<number> {
  let least = Infinity;
  for (const line of groups.split('\n')) {
    const [, controllers = '-', group = '/'] = line.split(':');
    const isV2 = controllers === '';
    if (!isV2 && !controllers.split(',').includes('memory')) continue;
    const root = isV2 ? CGROUPS : path.join(CGROUPS, 'memory');
    for (let at = group; ; at = path.dirname(at)) {
      least = Math.min(least, await availableInCgroup(path.join(root, at), isV2));
      if (at === '/' || at === '.') break;
    }
  }
  return least;
}

/** The inactive page cache counts as usage, but the kernel reclaims it before it kills a process. */
async function availableInCgroup(directory: string, isV2: boolean): Promise<number> {
  const [limit, usage, cache] = isV2
    ? ['memory.max', 'memory.current', 'inactive_file']
    : ['memory.limit_in_bytes', 'memory.usage_in_bytes', 'total_inactive_file'];
  try {
    const most = Number(await readFile(path.join(directory, limit), 'utf8'));
    // The value "max" means no limit.
    if (Number.isNaN(most)) return Infinity;
    const used = Number(await readFile(path.join(directory, usage), 'utf8'));
    const kept = fieldOf(await readFile(path.join(directory, 'memory.stat'), 'utf8'), cache);
    return Math.max(0, most - used + kept);
  } catch {
    // The root cgroup has no limit, and a container may not be able to see its own cgroup.
    return Infinity;
  }
}

function fieldOf(text: string, name: string): number {
  const line = text.split('\n').find((item) => item.startsWith(name));
  return Number(/\d+/.exec(line?.slice(name.length) ?? '')?.[0] ?? 0);
}
