/** The setup page, and the console of an appliance whose own pages come first. */
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ADMINISTRATOR, startAppliances } from './support/appliances.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const click = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const invalidField = (page: Page) => page.locator('.field:has([aria-invalid=true]:focus)');
const heading = (page: Page, name: string) => page.getByRole('heading', { name, level: 1 });

async function enterAdministrator(page: Page, password = ADMINISTRATOR.password): Promise<void> {
  await field(page, 'Administrator').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(password);
  await field(page, 'Repeat the password').fill(password);
}

it('asks for the code, creates a cluster in one of two tabs, and logs both in', async ({
  page,
  profile,
}) => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  const other = await profile.newPage();
  await other.goto(await machine.link());
  await enterAdministrator(other);
  expect(other.url()).toBe(`${machine.url}#/`);
  await page.goto(machine.url);
  await field(page, 'Setup code').fill('1234');
  await click(page, 'Continue');
  await expect(invalidField(page)).toShow("This is not this machine's setup code.");
  await expectUsable(page);
  await field(page, 'Setup code').fill(machine.code.toLowerCase());
  await click(page, 'Continue');
  await field(page, 'Name of this machine').fill('c1');
  await enterAdministrator(page, 'too short');
  await click(page, 'Create cluster');
  await expect(invalidField(page)).toShow('15 to 256 characters');
  await expectUsable(page);
  await machine.set('hold');

  await enterAdministrator(page);
  await click(page, 'Create cluster');

  for (const tab of [page, other])
    await expect(tab.getByRole('status')).toShow('hook postBootstrap');
  await expectUsable(page);
  await machine.unset('hold');
  for (const tab of [page, other]) await expect(tab.getByRole('banner')).toShow('alice');
  await expect(page.getByRole('region', { name: 'Next steps' })).toShow('needs 2 more members');
  await expectUsable(page);
  expect(await page.evaluate('JSON.stringify([localStorage, sessionStorage])')).not.toContain(
    machine.code.toLowerCase(),
  );
});

it('creates a cluster that awaits a restore, says so on every page, and starts it empty', async ({
  page,
}) => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  const banner = page.getByRole('region', { name: 'Rebuild' });
  await page.goto(await machine.link());
  await click(page, 'Rebuild from a backup');
  await field(page, 'Name of this machine').fill('c1');
  await enterAdministrator(page);
  await expectUsable(page);

  await click(page, 'Rebuild cluster');

  await expect(banner).toShow('This cluster awaits a restore');
  await expectUsable(page);
  await banner.getByRole('link', { name: 'Restore a backup' }).click();
  await heading(page, 'Data').waitFor();
  expect(page.url()).toContain('#/data/backups');
  await visit(page, 'Records');
  await expect(page.getByRole('main')).toShow('The cluster awaits a restore: the application');

  await click(page, 'Start empty');
  await expect(page.getByRole('dialog')).toShow('Start without a backup?');
  await click(page, 'Start empty');

  await banner.waitFor({ state: 'detached' });
  const audit = await machine.daemon.control('audit', '--format', 'csv');
  expect(audit).toContain('cluster.rebuild');
  expect(audit).toContain('cluster.start-empty');
});

it('finishes a setup whose daemon was killed before it had added the administrator', async ({
  page,
}) => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  await page.goto(await machine.link());
  await machine.set('failpoint', 'bootstrap:completed');
  await field(page, 'Name of this machine').fill('c1');
  await enterAdministrator(page);
  await click(page, 'Create cluster');
  await expect(page.getByRole('main')).toShow('This page keeps trying');

  await machine.daemon.start();

  await expect(page.getByRole('main')).toShow('the setup was interrupted');
  await enterAdministrator(page);
  await click(page, 'Add administrator');
  await expect(page.getByRole('banner')).toShow('alice');
});

it("shows a join's progress and failure after a reload, and retries it", async ({ page }) => {
  await using machines = await startAppliances(2);
  const [first, machine] = machines;
  await first.link();
  await first.bootstrap();
  const token = (await first.daemon.issueToken('c2')).replaceAll(/.{40}/g, '$&\r\n');
  const join = async () => {
    await click(page, 'Join a cluster');
    await field(page, 'Name of this machine').fill('c2');
    await page.getByRole('textbox', { name: 'Join token' }).fill(token);
    await click(page, 'Join cluster');
  };
  await page.goto(await machine.link());
  await Promise.all([machine.set('hold'), machine.set('fail')]);
  await join();
  await expect(page.getByRole('status')).toShow('hook postJoin');

  await page.reload();

  await expect(page.getByRole('status')).toShow('hook postJoin');
  await machine.unset('hold');
  await expect(page.getByRole('alert')).toShow('The disk <b>sdb</b> is missing');
  await expect(page.getByRole('button', { name: 'Join cluster' })).toBeVisible();
  expect(await field(page, 'Name of this machine').inputValue()).toBe('c2');
  await click(page, 'Create a cluster');
  await expect(page.getByRole('alert')).not.toBeVisible();
  await machine.unset('fail');
  await machine.set('hold');
  await join();
  await expect(page.getByRole('status')).toShow('hook postJoin');
  await click(page, 'Cancel');
  await expect(page.getByRole('alert')).toShow('canceled');
  await expectUsable(page);
  await machine.unset('hold');
  await click(page, 'Join cluster');
  await expect(page.getByRole('main')).toShow('This machine has joined the cluster');
  await field(page, 'Name').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(ADMINISTRATOR.password);
  await click(page, 'Log in');
  await expect(page.getByRole('banner')).toShow('on c2');
  await expect(page.getByRole('region', { name: 'Next steps' })).toShow('needs 1 more member ');

  await first.daemon.control('cluster', 'remove', 'c2', '--yes');

  await field(page, 'Setup code').waitFor();
});

it("starts on the application's page, shows the cluster's problems there, and names a missing scope", async ({
  page,
}) => {
  await using machines = await startAppliances(2);
  const [{ daemon, url }, { daemon: other }] = machines;
  await daemon.bootstrap();
  await redeem(page, await loginLink(daemon));
  await heading(page, 'Records').waitFor();
  const links = page.getByRole('navigation', { name: 'Pages' }).getByRole('link');
  expect((await links.allInnerTexts()).slice(0, 3)).toEqual(['Alerts', 'Records', 'Overview']);
  const banner = page.getByRole('region', { name: 'Cluster problems' });
  await other.join(await daemon.issueToken('c2'));

  await other.kill();

  await expect(banner).toShow('c2');
  await expectUsable(page);
  await banner.getByRole('link', { name: 'Show the problems' }).click();
  await heading(page, 'Overview').waitFor();
  await expect(banner).not.toBeVisible();
  await visit(page, 'Members');
  await click(page, 'Set virtual address');
  await field(page, 'Address').fill('192.0.2.100/24');
  await field(page, 'No other device uses this address').check();
  await click(page, 'Set address');
  await expect(invalidField(page)).toShow('without a port or prefix length');
  await expectUsable(page);
  await click(page, 'Cancel');

  await redeem(page, await loginLink(daemon, { scopes: 'records:write' }));

  await expect(page.getByRole('main')).toShow('Records needs the scope records:read.');
  await expectUsable(page);
  await page.goto(`${url}#/certificates`);
  await expect(page.getByRole('main')).toShow(
    /scope\s*Certificates needs the scope certificates\.$/,
  );
  await page.goto(`${url}#/pages/none`);
  await heading(page, 'Page not found').waitFor();
  await page.goto(url);
  await redeem(page, await loginLink(daemon, { scopes: 'status' }));
  await heading(page, 'Overview').waitFor();
});
