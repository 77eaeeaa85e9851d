/** A daemon and what it started: the processes of one process group. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { keep } from '../../libs/testing/src/cluster/process/keeper.js';
import { eventually } from './eventually.js';

const END_LIMIT_MS = 120_000;

/** Groups that end with this process at the latest: Ctrl-C does not reach them, and runs no hook of a test. */
export class ProcessGroups {
  /** For each group, what lets its keeper go. */
  private readonly groups = new Map<number, () => void>();

  /** @param owner whose they are, for errors */
  constructor(private readonly owner: string) {}

  /** @param leader was spawned with `detached` */
  add(leader: ChildProcess): void {
    if (leader.pid !== undefined) this.groups.set(leader.pid, keep(leader.pid));
  }

  /** Waits until all have ended, and forgets them: their numbers may be given to others. */
  async gone(): Promise<void> {
    await eventually(`all processes of ${this.owner} to end`, END_LIMIT_MS, () => {
      for (const [group, release] of this.groups) {
        if (groupIsAlive(group)) throw new Error(`group ${group} is alive`);
        release();
        this.groups.delete(group);
      }
    });
  }

  /** Ends all at once. */
  async destroy(): Promise<void> {
    for (const group of this.groups.keys()) signalGroup(group, 'SIGKILL');
    await this.gone();
  }
}

/** Whether a process of the group is alive; one that has ended but was not waited for is not. */
function groupIsAlive(group: number): boolean {
  return readdirSync('/proc').some((entry) => /^\d+$/.test(entry) && isAliveIn(group, entry));
}

/** Sends a signal to all processes of the group; false when there is none. */
export function signalGroup(group: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(-group, signal);
    return true;
  } catch {
    return false;
  }
}

function isAliveIn(group: number, pid: string): boolean {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return false; // it ended meanwhile
  }
  // "pid (name) state ppid pgrp ...", where the name may hold anything.
  const [state, , pgrp] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(pgrp) === group && state !== 'Z' && state !== 'X';
}
