/** Inspects and signals a process group: a daemon and its children. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';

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
