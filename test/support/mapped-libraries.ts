/** Shows which libraries a daemon's database process really runs on. */
import { readdir, readFile } from 'node:fs/promises';

const LIBRARY = /\/.*\/lib(?:dqlite|cowsql|raft|uv|lz4|sqlite3|sqlite3-pinned)\.so\S*/g;

/** The sorted paths of libdqlite and its dependencies that the children of the daemon have mapped. */
export async function databaseLibraries(daemonPid: number): Promise<string[]> {
  const files = new Set<string>();
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    // A process may end at any moment.
    const read = (name: string) => readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
    if (!(await read('status')).includes(`\nPPid:\t${daemonPid}\n`)) continue;
    for (const file of (await read('maps')).match(LIBRARY) ?? []) files.add(file);
  }
  return [...files].toSorted();
}
