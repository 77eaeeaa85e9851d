/** The cases that stop members or change the membership. They share one cluster. */
import { chmod, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { readLogHistory } from '@microcluster/dqlite/internal';
import type { Locator, Page } from 'playwright-core';
import { beforeEach, expect } from 'vitest';
import type { ConsoleCluster } from './support/cluster.js';
import { it, visit } from './support/harness.js';
import {
  databaseBanner,
  everyPage,
  expectUsable,
  headline,
  startReplacement,
} from './support/pages.js';

function rowOf(page: Page, name: string): Locator {
  const rows = page.getByRole('table', { name: 'Members' }).getByRole('row');
  return rows.filter({ has: page.getByText(name, { exact: true }) });
}

async function expectOnlyBanner(page: Page): Promise<void> {
  for await (const name of everyPage(page)) {
    await expect(databaseBanner(page), name).toShow('c1 and c2, which may still be serving');
    expect.soft(await page.getByRole('alert').allInnerTexts(), name).toHaveLength(1);
    expect.soft(await page.getByRole('main').innerText(), name).not.toMatch(/the cluster has no/i);
  }
}

beforeEach<{ cluster: ConsoleCluster }>(({ cluster }) => cluster.restore());

it('shows a member die and return', async ({ cluster, page, logIn }) => {
  await logIn();
  await expect(headline(page)).toShow('3 of 3 members online. One more can fail.');
  const tile = page
    .getByRole('list', { name: 'Members' })
    .getByRole('listitem')
    .filter({ hasText: 'c3' });
  const problem = page
    .getByRole('region', { name: 'Problems' })
    .getByRole('listitem')
    .filter({ hasText: 'c3' });

  await cluster.member(3).kill();
  await expect(headline(page)).toShow('2 of 3 members online. The next failure stops the cluster.');
  await expect(tile).toShow('Offline');
  await expect(problem.first()).toShow('Started');
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await problem.getByRole('button', { name: 'Remove c3' }).click();
  await expect(page.getByRole('dialog')).toShow('--force');
  await page.getByRole('button', { name: 'Copy: Equivalent command' }).click();
  await expect
    .poll(() => page.evaluate('navigator.clipboard.readText()'))
    .toMatch(/^microctl .*cluster remove c3 --force$/);
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  await expectUsable(page);

  await cluster.member(3).start();
  await expect(headline(page)).toShow('3 of 3 members online. One more can fail.');
  await expect(tile).toShow('Online');
  await visit(page, 'Events');
  await expect(page.getByRole('region', { name: 'Timeline' })).toShow('c3 is online again');
});

it("shows a problem with the doctor's repair, and runs it", async ({ cluster, page, logIn }) => {
  const key = join(cluster.member(1).stateDir, 'server.key');
  await chmod(key, 0o640);
  await logIn();

  const problem = page.getByRole('listitem').filter({ hasText: 'server.key' });
  await problem.getByRole('button', { name: 'Repair' }).click();
  await expect(page.getByRole('dialog')).toShow('microctl doctor --fix');
  await expectUsable(page);
  await page.getByRole('dialog').getByRole('button', { name: 'Repair' }).click();

  await expect(problem).not.toBeVisible();
  expect((await stat(key)).mode & 0o777).toBe(0o600);
});

it('transfers leadership, and records who did', async ({ cluster, page, logIn }) => {
  await logIn({ name: 'dana' });
  await visit(page, 'Members');
  const leader = await cluster.leader();
  const next = cluster.member(leader.name === 'c2' ? 3 : 2);

  await page.getByRole('button', { name: `Transfer leadership to ${next.name}` }).click();
  const dialog = page.getByRole('dialog');
  await expect(dialog).toShow(`microctl cluster transfer-leadership ${next.name}`);
  await expectUsable(page);
  await dialog.getByRole('button', { name: 'Transfer leadership' }).click();

  await expect(rowOf(page, next.name)).toShow(/Leader/);
  expect((await cluster.leader()).name).toBe(next.name);
  await visit(page, 'Events');
  await page.getByRole('link', { name: 'Audit log' }).click();
  const entry = page.getByRole('row').filter({ hasText: 'dana' }).filter({ hasText: 'leader' });
  await expect(entry).toShow('Succeeded');
});

it('adds a member with the token from the dialog, and removes it after a dry run', async ({
  cluster,
  page,
  logIn,
}) => {
  const { spare } = cluster;
  await Promise.all([spare.start(), logIn()]);
  await visit(page, 'Members');
  const dialog = page.getByRole('dialog');

  await page.getByRole('button', { name: 'Add member' }).click();
  await dialog.getByLabel('Name').fill('c4');
  await expect(dialog).toShow('microctl tokens add c4');
  await expectUsable(page);
  await dialog.getByRole('button', { name: 'Create token' }).click();
  await expect(dialog.getByRole('img', { name: /QR code/ })).toBeVisible();
  await expectUsable(page);
  const token = dialog.getByRole('figure', { name: 'Join token' }).getByRole('code');
  await spare.joinByCommand(await token.innerText());
  await expect(dialog).toShow('c4 has joined the cluster');
  await dialog.getByRole('button', { name: 'Close' }).click();
  await expect(rowOf(page, 'c4')).toShow('Online');

  await page.getByRole('button', { name: 'Remove c4' }).click();
  await expect(dialog.getByRole('listitem').first()).toBeVisible();
  await expectUsable(page);
  const remove = dialog.getByRole('button', { name: 'Remove member' });
  expect(await remove.isDisabled()).toBe(true);
  expect(await cluster.member(1).control('cluster', 'list')).toContain(spare.address);
  await dialog.getByLabel('Type c4 to confirm').fill('c4');
  await remove.click();

  await expect(page.getByText('Removed c4')).toBeVisible();
  await expect(rowOf(page, 'c4')).not.toBeVisible();
  await cluster.settled();
  await spare.destroy();
});

it('replaces a dead member with a join token', async ({ cluster, page, logIn }) => {
  const dead = cluster.member(3);
  await dead.kill();
  await rm(dead.stateDir, { recursive: true });
  await logIn();
  await expect(headline(page)).toShow('2 of 3 members online');
  const dialog = await startReplacement(page, 'c3');
  await dialog.getByRole('button', { name: 'Create token' }).click();
  await dead.start();
  await dead.join(
    await dialog.getByRole('figure', { name: 'Join token' }).getByRole('code').innerText(),
  );

  await expect(dialog).toShow('c3 has joined the cluster');
});

it('keeps the last state when the serving member dies, and continues on another', async ({
  cluster,
  page,
  logIn,
}) => {
  const sessionTransfers = page.waitForResponse(/hand-overs$/);
  await logIn({ name: 'erin' });
  await (await sessionTransfers).finished();
  await expect(headline(page)).toShow('3 of 3 members online');

  await cluster.member(1).kill();
  await expect(page.getByRole('alert').first()).toShow('c1 does not respond');
  await expect(page.getByRole('region', { name: 'Cluster status' })).toShow(
    /Last known state\s*3 of 3/,
  );
  await expect.soft(page).toBeAccessible();
  await expect.soft(page).toFitPhone();

  await page.getByRole('link', { name: 'Continue on c2' }).click();
  await page.getByRole('button', { name: 'Log in' }).click();
  await expect(page.getByRole('banner')).toShow(/erin\s*on c2/);
  await expect(headline(page)).toShow('2 of 3 members online. The next failure stops the cluster.');
});

it('logs in with two of three members down, and recovers with the quorum', async ({
  cluster,
  page,
  logIn,
}) => {
  await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);

  await logIn({ member: cluster.member(3) });
  await expect(headline(page)).toShow('c3 cannot reach c1 and c2. c3 may be cut off.');
  await expect(page.getByRole('region', { name: 'Problems' })).toShow('Critical');
  await expectUsable(page);
  await visit(page, 'Members');
  await expect(rowOf(page, 'c1')).toShow('Unreachable');
  await expect(rowOf(page, 'c3')).toShow('Not serving');
  await page.getByRole('button', { name: 'Remove c1' }).click();
  await expect(page.getByRole('dialog')).toShow(/c1 cannot be removed now.*quorum/s);
  await page.getByRole('button', { name: 'Close' }).click();
  await expectOnlyBanner(page);

  await cluster.member(2).start();
  await visit(page, 'Overview');
  await expect(headline(page)).toShow('2 of 3 members online. The next failure stops the cluster.');
});

it('serves every page on a member that starts without a quorum', async ({
  cluster,
  page,
  logIn,
}) => {
  const member = cluster.member(3);
  await Promise.all(cluster.members.map((daemon) => daemon.kill()));
  member.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = '8s';
  member.spawn();
  delete member.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'];
  await expect.poll(() => member.log(), { timeout: 60_000 }).toContain('start-delayed');

  await logIn({ member });
  await expectOnlyBanner(page);
  // This session cannot read the overview.
  await logIn({ member, scopes: 'data:read' });
  await expect(databaseBanner(page)).toShow('The database is unavailable on this member');
  await expect(page.getByRole('main')).toShow('Waiting for the database');

  await cluster.member(2).start();
  await expect(databaseBanner(page)).not.toBeVisible();
  await expect(page.getByRole('region', { name: 'Tables' })).toShow('items');
});

// This test comes last, because it leaves the members without heartbeats.
it('causes no commits on any page', async ({ cluster, page, logIn }) => {
  const member = cluster.member(2);
  const count = (rows: string): Promise<string> =>
    member.control('sql', `SELECT 'count=' || count(*) FROM ${rows}`);
  await page.clock.install();
  await logIn({ member, name: 'frank' });
  // The login's audit entry, each run of the example's scheduled job and each heartbeat are commits.
  await member.control('jobs', 'pause', 'summarize');
  await expect.poll(() => count("core_audit_log WHERE actor = 'frank'")).toContain('count=1');
  await expect.poll(() => count("core_audit_log WHERE action LIKE '%pause%'")).toContain('count=1');
  await expect.poll(() => count('cluster_leases')).toContain('count=0');
  await Promise.all(cluster.members.map((daemon) => daemon.kill()));
  for (const daemon of cluster.members) daemon.nextArguments.push('--heartbeat', '1h');
  await cluster.restore();

  const log = join((await cluster.leader()).stateDir, 'database');
  const lastIndex = async (): Promise<bigint> => (await readLogHistory(log)).position.index;
  const before = await lastIndex();
  await page.reload();
  for await (const name of everyPage(page)) {
    // Every timer of the page fires, so all its data is loaded again.
    const refreshed = page.waitForResponse(/hand-overs$/);
    await page.clock.fastForward('01:00');
    await refreshed;
    expect(await lastIndex(), name).toBe(before);
  }

  await visit(page, 'Data');
  await page.getByRole('link', { name: 'SQL', exact: true }).click();
  await page.getByRole('textbox').fill('SELECT 1; CREATE TABLE unconfirmed (a)');
  await page.keyboard.press('Control+Enter');
  await expect(page.getByRole('dialog')).toShow('Change the database?');
  expect(await lastIndex(), 'an unconfirmed write').toBe(before);

  await member.request('POST', '/1.0/items', { name: 'a commit' });
  expect(await lastIndex()).toBe(before + 1n);
});
