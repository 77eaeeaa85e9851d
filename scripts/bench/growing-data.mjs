/** Compares the cost of a write on a database of 1 GB with the cost on one of 10 MB. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { CREATE_TABLE, letters, randomRow, underLoad, WRITE } from './load.mjs';
import { measureInRounds } from './rounds.mjs';

const ROW_BYTES = 10_000;
const SIZES = [
  { size: '10 MB', rows: 1_000 },
  { size: '1 GB', rows: 100_000 },
];
const WRITERS = [1, 8];
const FILLING_WRITERS = 64;
const WARM_UP_MS = 1500;

/**
 * @param {string} directory an existing directory
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns the results, with the small cluster as the baseline of the large one
 */
export async function measureGrowingData(directory, { rounds, durationMs, log }) {
  const clusters = [];
  try {
    for (const { size, rows } of SIZES) {
      const folder = join(directory, size.replace(' ', '-'));
      await mkdir(folder);
      const cluster = await startDaemonCluster(folder);
      clusters.push(cluster);
      log(`writing ${size}`);
      await fill(cluster, rows);
      // A member derives its snapshot interval from the size of the database at startup.
      for (const member of cluster.members) await restart(member);
    }
    const cases = WRITERS.flatMap((workers) =>
      clusters.map((cluster, at) => {
        const nameOf = ({ size }) => `${size} database, ${workers} writers`;
        const client = cluster.client(workers);
        const operation = () => client.exec(WRITE, randomRow());
        return {
          name: nameOf(SIZES[at]),
          comparedWith: at === 0 ? undefined : nameOf(SIZES[0]),
          operation: 'write',
          workers,
          run: () => underLoad({ workers, durationMs, operation, pids: cluster.pids }),
          warmUp: () => underLoad({ workers, durationMs: WARM_UP_MS, operation }),
          close: () => client.close(),
        };
      }),
    );
    try {
      for (const { warmUp } of cases) await warmUp();
      return await measureInRounds(cases, { rounds, log });
    } finally {
      for (const { close } of cases) await close();
    }
  } finally {
    for (const cluster of clusters) await cluster.close();
  }
}

/** Adds rows of 10 kB, and creates the table of `WRITE`. */
export async function fill(cluster, rows) {
  const client = cluster.client(FILLING_WRITERS);
  try {
    await client.exec(CREATE_TABLE);
    await client.exec('CREATE TABLE filling (id INTEGER PRIMARY KEY, value TEXT)');
    let left = rows;
    const writer = async () => {
      while (left > 0) {
        left -= 1;
        await client.exec('INSERT INTO filling (value) VALUES (?)', [letters(ROW_BYTES)]);
      }
    };
    await Promise.all(Array.from({ length: FILLING_WRITERS }, writer));
  } finally {
    await client.close();
  }
}

async function restart(member) {
  await member.control('shutdown');
  await member.exit();
  await member.gone();
  await member.start();
}
