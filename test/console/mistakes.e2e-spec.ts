/** A customer undoes mistakes, and replaces a dead machine, without a shell. */
import { hostname } from 'node:os';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ADMINISTRATOR, startAppliances, type Appliance } from './support/appliances.js';
import { it, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const click = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });

async function logIn(page: Page): Promise<void> {
  await field(page, 'Name').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(ADMINISTRATOR.password);
  await click(page, 'Log in');
}

async function create(page: Page, machine: Appliance, name: string): Promise<void> {
  await machine.link();
  await machine.bootstrap({ name });
  await page.goto(`${machine.url}#/members`);
  await logIn(page);
}

async function createToken(page: Page): Promise<string> {
  await click(page, 'Create token');
  return page.getByRole('figure', { name: 'Join token' }).getByRole('code').innerText();
}

it('resets a second cluster, and joins its machine under a free name', async ({
  page,
  profile,
}) => {
  await using machines = await startAppliances(2);
  const [first, second] = machines;
  const [name] = hostname().split('.');
  const other = await profile.newPage();
  await create(other, second, name);
  await second.installCertificate('management');
  await click(other, `Reset ${name}`);
  await expect(other.getByRole('dialog')).toShow(`the automatic backups on ${name}`);
  const [download] = await Promise.all([
    other.waitForEvent('download'),
    click(other, 'Download a backup'),
  ]);
  expect(await download.failure()).toBeNull();
  await field(other, `Type ${name} to confirm`).fill(name);
  await field(other, 'Your password').fill('wrong');
  await click(other, 'Reset machine');
  await expect(other.getByRole('alert')).toShow('password is wrong');
  await second.set('fail');
  await field(other, 'Your password').fill(ADMINISTRATOR.password);
  await click(other, 'Reset machine');
  await field(other, 'Reset even if the hook fails').check();
  await expectUsable(other);

  await click(other, 'Reset machine');

  await expect(other.getByRole('region', { name: 'New setup link' })).toShow('#setup=');
  // The application has used the database at startup, so its daemon exits.
  await second.daemon.exit();
  await second.unset('fail');
  await second.daemon.start();
  // The installed certificate has ended with the cluster, so a customer reloads the page to accept the next one.
  await other.reload();
  await expect(other.getByRole('region', { name: 'New setup link' })).toShow('#setup=');
  await click(other, 'Join a cluster');
  await expectUsable(other);

  await create(page, first, name);
  const dialog = page.getByRole('dialog');
  await click(page, 'Add member');
  await field(page, 'Name').fill(name.toUpperCase());
  await expect(dialog.getByRole('alert')).toShow(`${name} is already a member`);
  expect(await dialog.getByRole('button', { name: 'Create token' }).isDisabled()).toBe(true);
  await expectUsable(page);
  await dialog.getByRole('button', { name: /^Use / }).click();
  const free = await field(page, 'Name').inputValue();
  await other.getByRole('textbox', { name: 'Join token' }).fill(await createToken(page));
  await click(other, 'Join cluster');
  await expect(other.getByRole('alert')).toShow(free);
  await expect(dialog).toShow(`Waiting for ${free}`);
  await field(other, 'Name of this machine').fill(free);
  await click(other, 'Join cluster');
  await expect(dialog).toShow(`${free} has joined`);
  await expect(other.getByRole('region', { name: 'New setup link' })).not.toBeVisible();
});

it('leads from the name of a dead member to a replacement without a warning', async ({ page }) => {
  await using machines = await startAppliances(4);
  const [first, second, dead, replacement] = machines;
  await create(page, first, 'c1');
  for (const { daemon } of [second, dead])
    await daemon.join(await first.daemon.issueToken(daemon.name));
  const dialog = page.getByRole('dialog');
  await expect(page.getByRole('row', { name: /^c3/ })).toShow('Voter');
  await dead.daemon.kill();

  await click(page, 'Add member');
  await field(page, 'Name').fill('c3');
  await dialog.getByRole('button', { name: 'Remove c3' }).waitFor();
  await dialog.getByRole('button', { name: 'Remove c3' }).click();
  await field(page, 'Type c3 to confirm').fill('c3');
  await click(page, 'Remove member');
  await click(page, 'Replace c3');
  await replacement.link();
  await replacement.join(await createToken(page), { name: 'c3' });
  await expect(dialog).toShow('c3 has joined');
  await click(page, 'Close');
  await visit(page, 'Records');
  const banner = page.getByRole('region', { name: 'Cluster problems' });
  await expect(banner).toShow('had the cluster key');
  await banner.getByRole('button', { name: 'Repair' }).click();
  await expect(dialog).toShow(/sessions end.*join token/);
  await expectUsable(page);
  await dialog.getByRole('button', { name: 'Repair' }).click();

  await logIn(page);
  await visit(page, 'Overview');
  await expect(page.getByRole('region', { name: 'Cluster status' })).toShow('3 of 3');
  const session = await first.logIn();
  const warnings = async () =>
    (await first.requestAs(session, 'GET', '/core/1.0/overview')).metadata.problems.filter(
      ({ severity }: { severity: string }) => severity !== 'info',
    );
  await expect.poll(warnings, { timeout: 20_000 }).toEqual([]);
});
