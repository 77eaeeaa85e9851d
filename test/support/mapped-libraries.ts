/** Shows which libraries a daemon's database process really runs on. */
import { readdir, readFile } from 'node:fs/promises';

const LIBRARY = /\/.*\/lib(?:dqlite|cowsql|raft|uv|lz4|sqlite3|sqlite3-pinned)\.so\S*/g;

/** The sorted paths of libdqlite and its dependencies that the children of the daemon have mapped. */
export async function databaseLibraries(daemonPid: number): Promise<string[]> {
  const files = new Set<string>();
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    if (!(await read(pid, 'status')).includes(`\nPPid:\t${daemonPid}\n`)) continue;
    for (const file of await mappedLibraries(Number(pid))) files.add(file);
  }
  return [...files].toSorted();
}

/** The sorted paths of libdqlite and its dependencies that a process has mapped itself. */
export async function mappedLibraries(pid: number): Promise<string[]> {
  return [...new Set((await read(String(pid), 'maps')).match(LIBRARY))].toSorted();
}

/** A process may end at any moment. */
const read = (pid: string, name: string) =>
  readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
