/** Ordinary mistakes during a join, and what follows the removal of a member. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ADMINISTRATOR, startAppliances, type Appliance } from './support/appliances.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const click = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const invalidField = (page: Page) => page.locator('.field:has([aria-invalid=true]:focus)');

async function form(first: Appliance, ...others: readonly Appliance[]): Promise<void> {
  await first.link();
  await first.bootstrap();
  for (const { daemon } of others) await daemon.join(await first.daemon.issueToken(daemon.name));
}

async function logIn(page: Page, machine: Appliance): Promise<void> {
  await page.goto(`${machine.url}#/members`);
  await field(page, 'Name').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(ADMINISTRATOR.password);
  await click(page, 'Log in');
}

async function createToken(page: Page, name: string): Promise<string> {
  await field(page, 'Name').fill(name);
  await click(page, 'Create token');
  const token = await page
    .getByRole('figure', { name: 'Join token' })
    .getByRole('code')
    .innerText();
  await click(page, 'Close');
  return token;
}

async function remove(page: Page, name: string): Promise<void> {
  await click(page, `Remove ${name}`);
  await field(page, `Type ${name} to confirm`).fill(name);
  await click(page, 'Remove member');
}

it('explains an invalid name and a port that is in use, and replaces an unused token', async ({
  page,
  profile,
}) => {
  await using machines = await startAppliances(2);
  const [first, second] = machines;
  await form(first);
  await logIn(page, first);
  await click(page, 'Add member');
  await field(page, 'Name').fill('dns_2');
  await click(page, 'Create token');
  await expect.soft(invalidField(page)).toShow('such as dns-2');
  await expectUsable(page);
  const replaced = await createToken(page, 'c2');
  await click(page, 'Add member');
  await field(page, 'Name').fill('c2');
  await expect.soft(page.getByRole('dialog')).toShow('The new token replaces it');
  const token = await createToken(page, 'c2');
  await expect(first.daemon.control('tokens', 'add', 'c2')).rejects.toThrow(
    /A token for "c2" exists already/,
  );

  const setup = await profile.newPage();
  const join = async (name: string, pasted: string) => {
    await field(setup, 'Name of this machine').fill(name);
    await setup.getByRole('textbox', { name: 'Join token' }).fill(pasted);
    await click(setup, 'Join cluster');
  };
  await setup.goto(await second.link());
  await click(setup, 'Join a cluster');
  await join('dns_2', token);
  await expect(invalidField(setup)).toShow('such as dns-2');
  await join('c2', replaced);
  await expect(setup.getByRole('alert')).toShow('was revoked');
  {
    const [host, port] = second.daemon.address.split(':');
    await using other = createServer((socket) => socket.destroy()).listen(Number(port), host);
    await once(other, 'listening');
    await join('c2', token);
    await expect(setup.getByRole('alert')).toShow(
      `Another program on this machine uses port ${port}`,
    );
  }
  await click(setup, 'Join cluster');
  await expect(setup.getByRole('main')).toShow('This machine has joined the cluster');
});

it('gives an administrator the setup link of a removed machine', async ({ page }) => {
  await using machines = await startAppliances(4);
  const [first, second, third, fourth] = machines;
  await form(first, second, third, fourth);
  const dialog = page.getByRole('dialog');
  await redeem(page, await loginLink(first.daemon, { scopes: 'status,members' }));
  await visit(page, 'Members');
  await remove(page, 'c4');
  await expect(dialog).toShow(/Removed c4.*code on the machine's label/s);
  await page.evaluate('localStorage.clear()');
  await page.reload();
  await logIn(page, first);

  await remove(page, 'c3');

  const link = await dialog.getByRole('link', { name: /#setup=/ }).innerText();
  await expectUsable(page);
  await expect.poll(() => third.isOpen()).toBe(true);
  expect(link).toBe(await third.link());
  await click(page, 'Close');

  await remove(page, 'c1');

  await expect(page.getByRole('region', { name: 'New setup link' })).toShow(`${first.url}#setup=`);
  // The application has used the database at startup, so its daemon exits when the page presents the code.
  await first.daemon.exit();
  await first.daemon.start();
  await page.getByRole('button', { name: 'Join a cluster' }).waitFor();
});

it.for(['a hand-over link', 'the token of the dead member'])(
  'keeps a session that has continued with %s when its first member is removed',
  async (way, { page }) => {
    await using machines = await startAppliances(3);
    const [first, second, dead] = machines;
    await form(first, second, dead);
    const handOvers = page.waitForResponse(/hand-overs$/);
    await logIn(page, dead);
    await (await handOvers).finished();
    await expect(page.getByRole('row', { name: /^c3/ })).toShow('Voter');
    await dead.daemon.kill();
    if (way === 'a hand-over link') {
      await page.getByRole('link', { name: 'Continue on c1' }).click();
      await click(page, 'Log in');
    } else {
      // The browser does the same at a virtual address or behind a load balancer, where the origin stays the same.
      const storage = await page.evaluate('JSON.stringify(localStorage)');
      await page.goto(first.url);
      await page.evaluate(`Object.assign(localStorage, ${String(storage)}); null`);
      await page.reload();
    }
    await visit(page, 'Members');

    await remove(page, 'c3');

    await expect(page.getByRole('dialog')).toShow('Removed c3');
    await page.reload();
    await expect(page.getByRole('banner')).toShow(/alice\s*on c1/);
  },
);
