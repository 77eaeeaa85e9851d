/** Runs in an installed project: starts a node, and prints the engine's libraries that its process has mapped. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { DqliteApp, DqliteProcess, dialTcp } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';

const LIBRARY = /\/\S*\/lib(?:dqlite|cowsql|raft|uv|lz4|sqlite3|sqlite3-pinned)\.so\S*/g;

const directory = await mkdtemp(resolve('data-'));
const host = new DqliteProcess();
const app = await DqliteApp.open({ directory, address: await freeAddress(), host, dial: dialTcp });
try {
  await app.ready(AbortSignal.timeout(60_000));
  const maps = await readFile(`/proc/${host.pid}/maps`, 'utf8');
  const files = [...new Set(maps.match(LIBRARY))];
  const own = files.filter((file) => file.startsWith(process.cwd()));
  const others = files.filter((file) => !own.includes(file));
  const names = own.map((file) => basename(file)).sort();
  console.log(`in the project: ${names.join(' ')}; elsewhere: ${others.join(' ') || 'none'}`);
} finally {
  await app.close();
  await rm(directory, { recursive: true });
}
