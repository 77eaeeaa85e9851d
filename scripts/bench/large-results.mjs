/**
 * Measures large results and transactions through TypeORM on three nodes, compared with better-sqlite3 on a local file.
 */
import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { measureInRounds } from './rounds.mjs';
import { startTcpCluster } from './tcp-cluster.mjs';

const PEER = 'better-sqlite3';
const FOUND = 100_000;
const INSERTED = 10_000;
const WORKER = fileURLToPath(new URL('large-work.mjs', import.meta.url));

/**
 * @param {string} directory an existing directory
 * @param {{rounds: number, log: (text: string) => void}} options
 * @returns results per row, with peak memory; p50 and p99 are the time for all rows
 */
export async function measureLarge(directory, { rounds, log }) {
  const folder = join(directory, 'large');
  await mkdir(folder);
  const cluster = await startTcpCluster(folder);
  try {
    const ours = { addresses: cluster.addresses, pids: cluster.pids };
    const peer = { file: join(folder, 'peer.db'), pids: [] };
    for (const place of [ours, peer]) await run('fill', FOUND, place);
    const of = (name, work, rows, place, comparedWith) => ({
      name,
      comparedWith,
      operation: work === 'insert' ? 'write' : 'read',
      run: () => run(work, rows, place),
    });
    const peers = [
      of(`find(), ${PEER}`, 'find', FOUND, peer),
      of(`insert(), ${PEER}`, 'insert', INSERTED, peer),
    ];
    const cases = [
      ...peers,
      of('find(), data source', 'find', FOUND, ours, `find(), ${PEER}`),
      // That driver has no streams.
      of('stream(), data source', 'stream', FOUND, ours, `find(), ${PEER}`),
      of('insert(), data source', 'insert', INSERTED, ours, `insert(), ${PEER}`),
    ];
    return await measureInRounds(cases, { workers: 1, rounds, log });
  } finally {
    await cluster.close();
  }
}

async function run(work, rows, place) {
  const order = JSON.stringify({ work, rows, ...place });
  const { stdout } = await promisify(execFile)(process.execPath, [WORKER, order]);
  return JSON.parse(stdout);
}
