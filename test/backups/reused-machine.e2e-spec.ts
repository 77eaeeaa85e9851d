/** An operator deletes only the database and the trust store, to keep a machine's certificates for a new cluster. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';

it("a new cluster in the same state directory keeps the lost cluster's backups", async () => {
  await using cluster = await DaemonCluster.prepare(1);
  const member = cluster.member(1);
  const directory = join(cluster.directory, 'backups');
  const backups = async () => (await readdir(directory)).filter((name) => name.endsWith('.mcb'));
  const seen = new Set<string>();
  /** The second backup proves that the retention has run after the first. */
  const runForTwoBackups = async (): Promise<string[]> => {
    Object.assign(member.nextEnvironment, {
      MICROCLUSTER_BACKUP_DIRECTORY: directory,
      MICROCLUSTER_BACKUP_INTERVAL: '1s',
      MICROCLUSTER_BACKUP_KEEP: '1',
    });
    await member.start();
    await member.bootstrap();
    const enough = seen.size + 2;
    const count = async (): Promise<number> => {
      for (const name of await backups()) seen.add(name);
      return seen.size;
    };
    await expect.poll(count).toBeGreaterThanOrEqual(enough);
    await member.stop();
    await count();
    return backups();
  };

  const ofLostCluster = await runForTwoBackups();
  for (const name of ['database', 'truststore'])
    await rm(join(member.stateDir, name), { recursive: true });

  expect(await runForTwoBackups()).toEqual(expect.arrayContaining(ofLostCluster));
});
