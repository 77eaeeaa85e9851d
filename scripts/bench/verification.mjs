/** Compares writes during a verification of 1 GB with writes without one. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { fill } from './growing-data.mjs';
import { randomRow, underLoad, WRITE } from './load.mjs';
import { measureInRounds } from './rounds.mjs';

const ROWS = 100_000;
const WRITERS = 8;
const TIMEOUT_MS = 600_000;

/**
 * @param {string} directory an existing directory
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 */
export async function measureVerification(directory, { rounds, durationMs, log }) {
  const folder = join(directory, 'verification');
  await mkdir(folder);
  // A verification hashes only the daemon's own database.
  const cluster = await startDaemonCluster(folder, { database: 'db.bin' });
  const client = cluster.client(WRITERS);
  const load = (options) =>
    underLoad({
      workers: WRITERS,
      operation: () => client.exec(WRITE, randomRow()),
      pids: cluster.pids,
      ...options,
    });
  const verify = async (what) => {
    const began = performance.now();
    await cluster.members[0].control('database', 'verify');
    log(`${what} took ${((performance.now() - began) / 1000).toFixed(1)} s`);
  };
  const duringVerification = async () => {
    const done = new AbortController();
    const [figures] = await Promise.all([
      load({ durationMs: TIMEOUT_MS, signal: done.signal }),
      verify('a verification under load').finally(() => done.abort()),
    ]);
    return figures;
  };
  try {
    log('writing 1 GB');
    await fill(cluster, ROWS);
    const plain = { name: '1 GB database', operation: 'write', run: () => load({ durationMs }) };
    const verified = {
      ...plain,
      name: '1 GB database, being verified',
      comparedWith: plain.name,
      run: duringVerification,
    };
    await verify('a verification without load');
    return await measureInRounds([plain, verified], { workers: WRITERS, rounds, log });
  } finally {
    await client.close();
    await cluster.close();
  }
}
