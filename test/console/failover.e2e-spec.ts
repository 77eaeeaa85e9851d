/** What the console says, and how it continues, when a member or the quorum is lost during its work. */
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import type { Page } from 'playwright-core';
import { beforeEach, expect, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { loginLink, type ConsoleCluster } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';

/** An expression that keeps the leader busy for some tens of milliseconds. It reads the column `n`. */
const SLOW = 'length(hex(zeroblob(20000000 + n)))';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const panel = (page: Page, name: string) => page.getByRole('region', { name, exact: true });

async function valueOf(member: Daemon, query: string): Promise<number> {
  const { metadata } = await member.request('POST', '/core/control/sql', { query });
  return Number(metadata.Results[0].rows[0][0]);
}

/** Starts the action "Add item" on a member that has stopped responding. */
async function addItemWhileFrozen(page: Page, member: Daemon, name: string): Promise<void> {
  await visit(page, 'Items');
  await button(page, 'Add item').click();
  await page.getByRole('dialog').getByLabel('Name').fill(name);
  member.signal('SIGSTOP');
  onTestFinished(() => member.signal('SIGCONT'));
  await page.keyboard.press('Enter');
}

beforeEach<{ cluster: ConsoleCluster }>(({ cluster }) => cluster.restore());

it('closes a dialog on Back, and still reports the outcome of its action', async ({
  page,
  logIn,
}) => {
  await logIn();
  await visit(page, 'Items');
  const dialog = page.getByRole('dialog');
  await button(page, 'Add item').click();
  await page.goBack();
  await expect(dialog).not.toBeVisible();

  await page.goForward();
  const released = Promise.withResolvers<void>();
  await page.route(/\/actions\//, (route) => released.promise.then(() => route.continue()));
  await button(page, 'Add item').click();
  await dialog.getByLabel('Name').fill('x'.repeat(256));
  await page.keyboard.press('Enter');
  await page.goBack();
  await expect(dialog).not.toBeVisible();
  await visit(page, 'Access');
  await button(page, 'Create login link').click();
  const response = page.waitForResponse(/\/actions\//);
  released.resolve();
  await (await response).finished();

  await button(page, 'Cancel').click();
  await expect(dialog).toShow(/Add item.*at most 255 characters/s);
});

it('lets the user close the dialog of a frozen member, without canceling its action', async ({
  cluster,
  page,
  logIn,
}) => {
  await logIn();
  await addItemWhileFrozen(page, cluster.member(1), 'late');

  await expect(page.getByRole('dialog')).toShow('The outcome is unknown');
  await button(page, 'Close').click();
  await page.getByRole('link', { name: 'Continue on c2' }).click({ trial: true });

  cluster.member(1).signal('SIGCONT');
  await expect(page.getByText(/Added item \d+/)).toBeVisible();
});

it('continues on the same page of another member after the browser has slept', async ({
  cluster,
  page,
  logIn,
}) => {
  const fragment = '#/data/tables/items?search=a%26b+c&sort=name&page=3';
  await page.clock.install();
  const links = page.waitForResponse(/hand-overs$/);
  await logIn({ name: 'erin' });
  await (await links).finished();
  await page.evaluate(`location.hash = '${fragment}'`);

  await cluster.member(1).kill();
  await page.clock.fastForward('08:00:00');
  await page.getByRole('link', { name: 'Continue on c2' }).click();
  const login = page.waitForRequest(/sessions$/);
  await button(page, 'Log in').click();

  await expect(page.getByRole('banner')).toShow(/erin\s*on c2/);
  expect(page.url()).toBe(cluster.urlOf(cluster.member(2)) + fragment);
  // The members' clocks have not moved, so the code alone would have been accepted too.
  expect((await login).postDataJSON()).toHaveProperty('renewal');
});

it('names the committed statements when the quorum is lost during a script', async ({
  cluster,
  page,
  logIn,
}) => {
  const member = cluster.member(1);
  await member.control('sql', 'CREATE TABLE progress AS SELECT 0 AS n');
  const progress = () => valueOf(member, 'SELECT n FROM progress');
  await logIn({ scopes: 'sql' });
  const script = `UPDATE progress SET n = n + 1 WHERE ${SLOW};`.repeat(91);
  await page.getByRole('textbox', { name: 'SQL' }).fill(script);
  await button(page, 'Run').click();
  await button(page, 'Run and commit').click();

  await expect.poll(progress).toBeGreaterThan(2);
  await Promise.all([cluster.member(2).kill(), cluster.member(3).kill()]);

  const alert = panel(page, 'Results').getByRole('alert');
  const report =
    /Statements 1 to (\d+) were committed\. Statement \d+ (failed|may or may not have been committed)\. Statements \d+ to 91 did not run\./;
  await alert.waitFor({ timeout: 45_000 });
  await expect(alert).toShow(report);
  const [, committed, outcome] = report.exec(await alert.innerText()) ?? [];
  await cluster.restore();
  expect(outcome === 'failed' ? [0] : [0, 1]).toContain((await progress()) - Number(committed));
});

it('says that nothing has changed when the leader dies during a restore', async ({ page }) => {
  const program = join(import.meta.dirname, 'support/restore-application.mjs');
  await using cluster = await DaemonCluster.prepare(3, { program });
  const [leader, member, third] = cluster.members;
  member.nextEnvironment['CONSOLE_ADDRESS'] = await freeAddress();
  await Promise.all(cluster.members.map((daemon) => daemon.start()));
  await leader.bootstrap();
  for (const joiner of [member, third]) await cluster.join(joiner);
  await cluster.settled();
  const file = join(cluster.directory, 'empty.mcb');
  await member.control('backup', file);
  await member.control('sql', `INSERT INTO notes VALUES ('kept')`);
  await redeem(page, await loginLink(member, { scopes: 'backup,restore' }));
  await page.locator('input[type=file]').setInputFiles(file);
  await page.getByRole('checkbox', { name: 'Replace all data' }).check();
  await button(page, 'Restore').click();

  await expect.poll(() => member.log(), { timeout: 60_000 }).toContain('The restore has begun');
  await leader.kill();

  await expect(panel(page, 'Restore').getByRole('alert')).toShow('Nothing has changed. Try again.');
  expect(await member.control('sql', 'SELECT text FROM notes')).toContain('kept');
});
