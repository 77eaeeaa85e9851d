/** Tracks process groups: a daemon and its children. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { startWatchdog } from '../../libs/testing/src/cluster/process/watchdog.js';
import { eventually } from './eventually.js';

const EXIT_TIMEOUT_MS = 120_000;

/** Process groups that are killed when this process exits. Ctrl-C does not reach them, and does not run test hooks. */
export class ProcessGroups {
  /** For each group, a function that stops its watchdog. */
  private readonly groups = new Map<number, () => void>();

  /** @param owner names the groups in errors */
  constructor(private readonly owner: string) {}

  /** @param leader a process that was spawned with `detached` */
  add(leader: ChildProcess): void {
    if (leader.pid !== undefined) this.groups.set(leader.pid, startWatchdog(leader.pid));
  }

  /** Waits until all groups have exited, and forgets them, because their ids can be reused. */
  async gone(): Promise<void> {
    await eventually(`all processes of ${this.owner} to end`, EXIT_TIMEOUT_MS, () => {
      for (const [group, release] of this.groups) {
        if (groupIsAlive(group)) throw new Error(`group ${group} is alive`);
        release();
        this.groups.delete(group);
      }
    });
  }

  /** Kills all groups. */
  async destroy(): Promise<void> {
    for (const group of this.groups.keys()) signalGroup(group, 'SIGKILL');
    await this.gone();
  }
}

/** Whether any process of the group is running. Zombies do not count. */
function groupIsAlive(group: number): boolean {
  return readdirSync('/proc').some((entry) => /^\d+$/.test(entry) && isAliveIn(group, entry));
}

/** Sends a signal to the group. Returns false if the group has no process. */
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
    return false; // the process has exited
  }
  // The format is "pid (name) state ppid pgrp ...", and the name can contain any character.
  const [state, , pgrp] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(pgrp) === group && state !== 'Z' && state !== 'X';
}
