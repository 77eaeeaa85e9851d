/** Measures group commit: `save()` with increasing numbers of concurrent writers on one cluster. */
import { DqliteDataSource, DqliteEngine } from '@microcluster/dqlite';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { EntitySchema } from 'typeorm';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { randomRow, underLoad } from './load.mjs';
import { measureInRounds } from './rounds.mjs';

const WARM_UP_MS = 1500;

const Note = new EntitySchema({
  name: 'note',
  columns: {
    id: { type: 'integer', primary: true, generated: 'increment' },
    text: { type: 'text' },
  },
});
const CREATE_TABLE = 'CREATE TABLE note (id INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, text TEXT)';

/**
 * @param {string} directory an existing directory
 * @param {{workerCounts: number[], rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns the results, with the first number of workers as the baseline
 */
export async function measureSaves(directory, { workerCounts, rounds, durationMs, log }) {
  const folder = join(directory, 'saves');
  await mkdir(folder);
  const cluster = await startDaemonCluster(folder);
  const engine = new DqliteEngine({ client: cluster.client(8) });
  const dataSource = new DqliteDataSource({ engine, entities: [Note] });
  try {
    await dataSource.initialize();
    await dataSource.query(CREATE_TABLE);
    const notes = dataSource.getRepository(Note);
    const operation = () => notes.save({ text: randomRow()[1] });
    await underLoad({ workers: Math.max(...workerCounts), durationMs: WARM_UP_MS, operation });
    const nameOf = (workers) => `save(), ${workers} writers`;
    const cases = workerCounts.map((workers, at) => ({
      name: nameOf(workers),
      comparedWith: at === 0 ? undefined : nameOf(workerCounts[0]),
      operation: 'write',
      workers,
      run: () => underLoad({ workers, durationMs, operation, pids: cluster.pids }),
    }));
    return await measureInRounds(cases, { rounds, log });
  } finally {
    if (dataSource.isInitialized) await dataSource.destroy();
    await cluster.close();
  }
}
