/** Checks on the Raft log that an open console causes no commits. */
import { join } from 'node:path';
import { readLogHistory } from '@microcluster/dqlite/internal';
import { expect } from 'vitest';
import { ConsoleCluster } from './support/cluster.js';
import { it, redeem } from './support/harness.js';
import { everyPage } from './support/pages.js';

it('an open console causes no commits on any page', async ({ page }) => {
  // Each heartbeat and each run of the example's scheduled job is a commit.
  await using cluster = await ConsoleCluster.form({ heartbeat: '1h' });
  const leader = await cluster.leader();
  await leader.control('jobs', 'pause', 'summarize');
  const lastIndex = async (): Promise<bigint> =>
    (await readLogHistory(join(leader.stateDir, 'database'))).position.index;
  const count = async (rows: string): Promise<string> =>
    leader.control('sql', `SELECT 'count=' || count(*) FROM ${rows}`);

  await page.clock.install();
  await redeem(page, await cluster.loginLink(cluster.member(2)));
  // The login is a change, and its audit entry is written in the background.
  await expect.poll(() => count("core_audit_log WHERE actor = 'alice'")).toContain('count=1');
  await expect.poll(() => count('cluster_leases')).toContain('count=0');
  const before = await lastIndex();

  for await (const name of everyPage(page)) {
    // Every timer of the page fires, so all its data is loaded again.
    const refreshed = page.waitForResponse(/hand-overs$/);
    await page.clock.fastForward('01:00');
    await refreshed;
    expect(await lastIndex(), name).toBe(before);
  }
  await page.reload();
  await expect(page.getByRole('navigation', { name: 'Pages' })).toShow('Jobs');
  expect(await lastIndex()).toBe(before);

  await leader.request('POST', '/1.0/items', { name: 'a commit' });
  expect(await lastIndex()).toBeGreaterThan(before);
});
