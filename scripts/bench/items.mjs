/**
 * Measures items created over HTTP on three members, compared with puts from as many clients on three members of etcd.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { obtainEtcd, startEtcd } from './etcd.mjs';
import { underRequests } from './http-load.mjs';
import { letters } from './load.mjs';
import { measureInRounds } from './rounds.mjs';

/** The maximum length of an item's name. */
const VALUE_BYTES = 255;

/**
 * @param {string} directory an existing directory
 * @param {{workerCounts: number[], rounds: number, durationMs: number, warmUpMs: number, log: (text: string) => void}} options
 */
export async function measureItems(directory, { workerCounts, rounds, durationMs, warmUpMs, log }) {
  const program = await obtainEtcd(log);
  if (program === undefined) {
    log(
      'etcd is not installed (apt-get install etcd-server): the case items runs without a baseline',
    );
  }
  const folder = join(directory, 'items');
  await mkdir(folder);
  const cluster = await startDaemonCluster(folder);
  let etcd;
  try {
    if (program !== undefined) etcd = await startEtcd(folder, program, () => letters(VALUE_BYTES));
    const items = {
      path: '/1.0/items',
      body: () => ({ name: letters(VALUE_BYTES) }),
      at: { socketPath: join(cluster.members[0].stateDir, 'control.socket') },
      pids: cluster.pids,
    };
    const cases = workerCounts.flatMap((workers) => {
      const caseOf = (name, comparedWith, subject) => ({
        name: `${name}, ${workers} clients`,
        comparedWith: comparedWith && `${comparedWith}, ${workers} clients`,
        operation: 'POST',
        workers,
        run: () => underRequests(subject, { workers, durationMs }),
      });
      const own = caseOf('items', etcd && 'etcd', items);
      return etcd === undefined ? [own] : [caseOf('etcd', undefined, etcd.subject), own];
    });
    const load = { workers: Math.max(...workerCounts), durationMs: warmUpMs };
    for (const subject of etcd === undefined ? [items] : [etcd.subject, items]) {
      await underRequests(subject, load);
    }
    return await measureInRounds(cases, { rounds, log });
  } finally {
    await etcd?.close();
    await cluster.close();
  }
}
