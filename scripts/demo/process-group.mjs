/** Inspects and signals a process group: a daemon and its children. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { waitFor } from './wait.mjs';

/** The process groups of one owner, such as those of all starts of a daemon. */
export class ProcessGroups {
  /** For each group, a function that stops its watchdog. */
  #groups = new Map();

  /**
   * @param {string} owner names the groups in errors
   * @param {number} timeoutMs limits the wait for their exit
   * @param {(group: number) => () => void} [startWatchdog] returns a function that stops it
   */
  constructor(owner, timeoutMs, startWatchdog) {
    this.owner = owner;
    this.timeoutMs = timeoutMs;
    this.startWatchdog = startWatchdog;
  }

  /** @param {import('node:child_process').ChildProcess} leader a process that was spawned with `detached` */
  add({ pid }) {
    if (pid !== undefined) this.#groups.set(pid, this.startWatchdog?.(pid));
  }

  /** Waits until all groups have exited, and forgets them, because their ids can be reused. */
  async gone() {
    const probe = async () => {
      for (const [group, stopWatchdog] of this.#groups) {
        if (groupIsAlive(group)) return undefined;
        stopWatchdog?.();
        this.#groups.delete(group);
      }
      return true;
    };
    await waitFor(`all processes of ${this.owner} have exited`, this.timeoutMs, probe);
  }

  /** Kills all groups without waiting. */
  kill() {
    for (const group of this.#groups.keys()) signalGroup(group, 'SIGKILL');
  }

  /** Kills all groups, and waits until they have exited. */
  async destroy() {
    this.kill();
    await this.gone();
  }
}

/** Whether any process of the group is running. Zombies do not count. */
export function groupIsAlive(group) {
  if (!existsSync('/proc/self/stat')) return signalGroup(group, 0);
  return processesOf(group).length > 0;
}

/** The running processes of the group. Linux only. */
export function processesOf(group) {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry) && isAliveIn(group, entry))
    .map(Number);
}

/** Sends a signal to the group. Returns false if the group has no process. */
export function signalGroup(group, signal) {
  try {
    process.kill(-group, signal);
    return true;
  } catch {
    return false;
  }
}

function isAliveIn(group, pid) {
  let stat;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return false; // the process has exited
  }
  // The format is "pid (name) state ppid pgrp ...", and the name can contain any character.
  const [state, , pgrp] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(pgrp) === group && state !== 'Z' && state !== 'X';
}
