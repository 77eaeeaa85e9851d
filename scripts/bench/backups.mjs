/**
 * Measures backups and restores on three daemons, compared with copying a file of the same size. One operation is one
 * megabyte.
 */
import { copyFile, mkdir, open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { startCounting } from './cpu-time.mjs';
import { measureInRounds } from './rounds.mjs';

const MB = 1_000_000;
const SHAPES = [
  { row: '10 kB', rowBytes: 10_000, megabytes: 200 },
  { row: '100 bytes', rowBytes: 100, megabytes: 50 },
];
/** Bytes inserted per statement, to keep transactions small. */
const FILLED_BYTES = 10 * MB;

/**
 * @param {string} directory an existing directory
 * @param {{rounds: number, log: (text: string) => void}} options
 */
export async function measureBackups(directory, { rounds, log }) {
  const folder = join(directory, 'backups');
  await mkdir(folder);
  const cluster = await startDaemonCluster(folder);
  const [member] = cluster.members;
  const results = [];
  try {
    await member.control('sql', 'CREATE TABLE filling (id INTEGER PRIMARY KEY, value TEXT)');
    for (const shape of SHAPES) {
      const { row, megabytes } = shape;
      log(`writing ${megabytes} MB in rows of ${row}`);
      await fill(member, shape);
      const file = join(folder, 'backup.db');
      const copy = `copy of a file, ${row}`;
      const caseOf = (name, comparedWith, work) => ({
        name,
        comparedWith,
        operation: 'MB',
        run: () => timed(file, cluster.pids, work),
      });
      await member.control('backup', file, '--yes');
      const cases = [
        caseOf(copy, undefined, () => copied(file)),
        caseOf(`backup, rows of ${row}`, copy, () => member.control('backup', file, '--yes')),
        caseOf(`restore, rows of ${row}`, copy, () => member.control('restore', file, '--yes')),
      ];
      results.push(...(await measureInRounds(cases, { workers: 1, rounds, log })));
    }
    return results;
  } finally {
    await cluster.close();
  }
}

async function fill(member, { rowBytes, megabytes }) {
  await member.control('sql', 'DELETE FROM filling');
  const count = Math.min(FILLED_BYTES, megabytes * MB) / rowBytes;
  for (let written = 0; written < megabytes * MB; written += count * rowBytes) {
    await member.control(
      'sql',
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
       INSERT INTO filling (value) SELECT hex(randomblob(${rowBytes / 2})) FROM n`,
    );
  }
}

/** Copies the file and flushes the copy to disk. */
async function copied(file) {
  await copyFile(file, `${file}.copy`);
  const handle = await open(`${file}.copy`, 'r+');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** @returns figures, see statistics.mjs */
async function timed(file, pids, work) {
  const cpuTime = startCounting(pids);
  const began = performance.now();
  await work();
  const elapsed = performance.now() - began;
  const operations = (await stat(file)).size / MB;
  return {
    operations,
    failed: 0,
    perSecond: (operations / elapsed) * 1000,
    p50: elapsed,
    p99: elapsed,
    max: elapsed,
    cpuMicros: cpuTime() / operations,
  };
}
