/** The automatic backup before a migration. */
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { form, online, prepare, restartAs, updatesAt, waiting } from './releases.js';

const release = (number: number, more = {}) => ({
  RELEASE: String(number),
  MICROCLUSTER_BACKUP_AUTOMATIC: '1',
  ...more,
});
const folderOf = ({ stateDir }: Daemon) => join(stateDir, 'automatic-backups');

/** The schema version in each of the cluster's backups from before a migration. */
async function versionsIn({ members }: DaemonCluster): Promise<string[]> {
  const versions: string[] = [];
  for (const member of members) {
    for (const name of await readdir(folderOf(member)).catch(() => [])) {
      if (!name.endsWith('-before-migration.mcb')) continue;
      const text = await member.control('backups', 'verify', join(folderOf(member), name));
      versions.push(/schema version (\d+)/.exec(text)?.[1] ?? '');
    }
  }
  return versions.toSorted();
}

it('takes one backup before a waiting upgrade, and none at a restart', async () => {
  await using cluster = await prepare(3, '1');
  const [n1, n2, n3] = cluster.members;
  await form(cluster.members);

  await restartAs(n1, release(2));
  await waiting(n1, 2);
  await restartAs(n2, release(2));
  await waiting(n2, 1);
  await restartAs(n3, release(2));
  await Promise.all(cluster.members.map(online));
  await restartAs(n1, release(2));
  await online(n1);

  expect(await versionsIn(cluster)).toEqual(['1']);
});

it('takes one before an expand migration and one before a contract migration', async () => {
  await using cluster = await prepare(1, '1');
  const [n1] = cluster.members;
  await form(cluster.members);

  await restartAs(n1, release(4, { EXPAND: '2,3', CONTRACT: '4' }));
  await online(n1);

  await expect.poll(() => updatesAt(n1), { timeout: 30_000 }).toEqual(['1,2,3,4', 4]);
  expect(await versionsIn(cluster)).toEqual(['1', '3']);
});

it('reports a backup that fails, and upgrades anyway', async () => {
  await using cluster = await prepare(1, '1');
  const [n1] = cluster.members;
  await form(cluster.members);
  await rm(folderOf(n1), { recursive: true, force: true });
  await writeFile(folderOf(n1), '', { mode: 0o600 });

  await restartAs(n1, release(2));
  await online(n1);

  expect(await updatesAt(n1)).toEqual(['1,2', 2]);
  expect(await n1.log()).toContain('No backup was taken before the migration');
});
