/** A memory limit without swap, as a container has. It is a child of this process's cgroup, so it needs root. */
import { accessSync, constants, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from './eventually.js';

const MIB = 2 ** 20;
const OWN_GROUPS = readFileSync('/proc/self/cgroup', 'utf8');
const V1_GROUP = /^\d+:memory:(.*)$/m.exec(OWN_GROUPS)?.[1];
const { parent, ...FILES } =
  V1_GROUP === undefined
    ? {
        parent: join('/sys/fs/cgroup', /^0::(.*)$/m.exec(OWN_GROUPS)?.[1] ?? ''),
        limit: 'memory.max',
        swap: 'memory.swap.max',
        events: 'memory.events',
      }
    : {
        parent: join('/sys/fs/cgroup/memory', V1_GROUP),
        limit: 'memory.limit_in_bytes',
        swap: 'memory.swappiness',
        events: 'memory.oom_control',
      };

/** With cgroup v2, the children have a limit only if this process's cgroup delegates the controller. */
export const canLimitMemory = (() => {
  try {
    accessSync(parent, constants.W_OK);
    if (V1_GROUP !== undefined) return true;
    return readFileSync(join(parent, 'cgroup.subtree_control'), 'utf8').includes('memory');
  } catch {
    return false;
  }
})();

export class MemoryLimit {
  readonly #folder = mkdtempSync(join(parent, 'microcluster-'));
  /** Runs a command inside the limit. */
  readonly prefix = ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(this.#folder, 'cgroup.procs')];

  constructor(mebibytes: number) {
    this.resize(mebibytes);
    writeFileSync(join(this.#folder, FILES.swap), '0');
  }

  /** How many processes the kernel has killed. */
  get kills(): number {
    return this.#field(FILES.events, 'oom_kill');
  }

  /** The memory that the kernel cannot reclaim, in MiB. */
  get anonymous(): number {
    const bytes = ['active_anon', 'inactive_anon'].map((name) => this.#field('memory.stat', name));
    return Math.round((bytes[0] + bytes[1]) / MIB);
  }

  resize(mebibytes: number): void {
    writeFileSync(join(this.#folder, FILES.limit), String(mebibytes * MIB));
  }

  /** Call it after its processes have been ended. */
  async remove(): Promise<void> {
    await eventually('the cgroup to be empty', 10_000, () => rmdir(this.#folder));
  }

  #field(file: string, name: string): number {
    const text = readFileSync(join(this.#folder, file), 'utf8');
    return Number(new RegExp(`^${name} (\\d+)`, 'm').exec(text)?.[1]);
  }
}
