/** The login form, the users, the upload of a certificate, and the fields of an application's action. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/dist/state/certificates/generate.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const NEW_PASSWORD = 'correct horse battery';

let cluster: DaemonCluster;
let member: Daemon;
let url: string;

beforeAll(async () => {
  const address = await freeAddress();
  const program = testProgram('test/console/support/forms-application');
  cluster = await DaemonCluster.prepare(1, { program, env: { CONSOLE_ADDRESS: address } });
  member = cluster.member(1);
  url = `https://${address}/`;
  await member.start();
  await member.bootstrap();
});
afterAll(() => cluster.close());

const addUser = async (name: string) =>
  (await member.control('users', 'add', name, '--scopes', 'admin', '--generate-password')).trim();
const click = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const invalidField = (page: Page) => page.locator('.field:has([aria-invalid=true]:focus)');
const file = (name: string, content: string | Buffer) => ({
  name,
  mimeType: 'text/plain',
  buffer: Buffer.from(content),
});

async function logIn(page: Page, name: string, password: string): Promise<void> {
  await field(page, 'Name').fill(name);
  await field(page, 'Password').fill(password);
  await field(page, 'Password').press('Enter');
}

it('logs a user in, changes the password, and logs out', async ({ page }) => {
  const password = await addUser('alice');
  await page.goto(url);
  await expect(page.getByRole('main')).toShow(
    'forgotten your password, or the cluster has no quorum, run microctl console',
  );
  expect(await field(page, 'Name').getAttribute('autocomplete')).toBe('username');
  expect(await field(page, 'Password').getAttribute('autocomplete')).toBe('current-password');
  await logIn(page, 'alice', 'wrong');
  await expect(page.getByRole('alert')).toShow('Wrong name or password.');
  await expectUsable(page);
  await logIn(page, 'alice', password);

  await click(page, 'Change password');
  await field(page, 'Current password').fill(password);
  await field(page, 'New password').fill(NEW_PASSWORD);
  await field(page, 'Repeat the password').fill('another');
  await click(page, 'Change password');
  await expect(page.getByRole('alert')).toShow('The passwords differ.');
  await expectUsable(page);
  await field(page, 'Repeat the password').fill(NEW_PASSWORD);
  await click(page, 'Change password');
  await page.getByText('Changed your password.').waitFor();

  await click(page, 'Log out');
  await page.getByText('You have logged out.').waitFor();
  const request = page.waitForRequest(/sessions$/);
  await logIn(page, 'alice', NEW_PASSWORD);
  await visit(page, 'Access');
  expect((await request).postDataJSON().device_token).toMatch(/^\w{64}$/);
});

it('accepts a pasted login link in place of a password', async ({ page }) => {
  await page.goto(url);

  await click(page, 'Use a login link');
  await field(page, 'Login code').fill(await loginLink(member, { name: 'rescue' }));
  await click(page, 'Log in');

  await expect(page.getByRole('banner')).toShow('rescue');
  expect(await page.getByRole('button', { name: 'Change password' }).count()).toBe(0);
});

it('adds, changes and removes a user, whose open console follows', async ({ page, browser }) => {
  await redeem(page, await loginLink(member));
  await visit(page, 'Access');
  await click(page, 'Add user');
  await field(page, 'Name').fill('bob');
  for (const password of ['too short', NEW_PASSWORD]) {
    await field(page, 'Password').fill(password);
    await field(page, 'Repeat the password').fill(password);
    await click(page, 'Add user');
    if (password === NEW_PASSWORD) break;
    await expect(invalidField(page)).toShow('15 to 256 characters');
    await expectUsable(page);
  }
  await page.getByText('Added the user bob.').waitFor();
  await expectUsable(page);
  await using other = await browser.newContext({ ignoreHTTPSErrors: true });
  const bob = await other.newPage();
  await bob.goto(url);
  await logIn(bob, 'bob', NEW_PASSWORD);
  await visit(bob, 'Members');
  expect(await bob.getByRole('link', { name: 'Access' }).count()).toBe(0);

  await click(page, 'Change scopes of bob');
  await page.getByLabel('Preset').selectOption('admin');
  await click(page, 'Change scopes');
  await visit(bob, 'Access');

  await click(page, 'Remove bob');
  await click(page, 'Remove user');
  await expect(bob.getByRole('main')).toShow('its user was removed');
});

it('creates an API token with chosen scopes and an expiry, and shows errors beside their fields', async ({
  page,
}) => {
  await member.control('api-tokens', 'create', 'taken', '--scopes', 'viewer');
  await redeem(page, await loginLink(member));
  await visit(page, 'Access');
  await click(page, 'Create API token');
  const scopes = page.getByRole('group', { name: 'Scopes' });
  await expect(scopes).toShow(/backup\s*List, take and download backups\./);
  expect([
    await field(page, 'status').isChecked(),
    await field(page, 'leader').isChecked(),
  ]).toEqual([true, false]);
  await field(page, 'Name').fill('taken');
  await click(page, 'Create token');
  await expect(invalidField(page)).toShow(/^Name.*already exists/);
  await field(page, 'Name').fill('nightly');
  await page.getByLabel('Preset').selectOption('None');
  await click(page, 'Create token');
  await expect(scopes.getByRole('alert')).toShow('at least one scope');
  await field(page, 'backup').check();
  const expires = page.getByRole('combobox', { name: 'Expires' });
  expect(await expires.getByRole('option').allInnerTexts()).toEqual([
    'With your session',
    'After 1 hour',
  ]);
  await expectUsable(page);

  await expires.selectOption('After 1 hour');
  await expect(page.getByRole('dialog')).toShow('create nightly --scopes backup --expire-after 1h');
  await click(page, 'Create token');

  await expect(page.getByRole('dialog')).toShow('mcapi_');
  const { metadata: tokens } = await member.request('GET', '/core/1.0/api-tokens');
  const token = tokens.find(({ name }) => name === 'nightly');
  expect(token.scopes).toEqual(['backup']);
  expect(Date.parse(token.expires_at) - Date.parse(token.created_at)).toBe(3_600_000);
});

it('offers a user every lifetime, and marks an expired API token', async ({ page }) => {
  await member.control('api-tokens', 'create', 'lasting', '--scopes', 'viewer');
  await member.control(
    'api-tokens',
    'create',
    'brief',
    '--scopes',
    'viewer',
    '--expire-after',
    '1s',
  );
  await page.goto(url);
  await logIn(page, 'carol', await addUser('carol'));
  await visit(page, 'Access');

  await expect(page.getByRole('row', { name: 'brief' })).toShow('Expired');
  await expect(page.getByRole('row', { name: 'lasting' })).not.toShow('Expired');
  await click(page, 'Create API token');
  expect(await page.getByRole('combobox', { name: 'Expires' }).getByRole('option').count()).toBe(7);
});

it('prefills a form, keeps line breaks, reads a file, and shows an error beside its field', async ({
  page,
}) => {
  await redeem(page, await loginLink(member));
  await visit(page, 'Hosts');
  await click(page, 'Edit web');
  const key = page.getByRole('textbox', { name: 'Key' });
  const license = field(page, 'License (optional)');
  const invalid = invalidField(page);
  expect([await field(page, 'Port').inputValue(), await key.inputValue()]).toEqual([
    '22',
    'first line\nsecond line',
  ]);

  await license.setInputFiles(file('large.txt', Buffer.alloc(5 * 2 ** 20)));
  await click(page, 'Edit');
  await expect(invalid).toShow('large.txt is larger than the limit of 1 KiB');
  await license.setInputFiles(file('license.txt', '\uFEFFä\r\nb'));
  await field(page, 'Port').fill('0');
  await key.fill('a\n\nb\n');
  await click(page, 'Edit');
  await expect(invalid).toShow('Port <b>0</b> is reserved');
  await expectUsable(page);
  await field(page, 'Port').fill('23');
  await click(page, 'Edit');

  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(
    (await member.request('GET', '/core/features/console/pages/hosts')).metadata,
  ).toMatchObject({
    rows: [{ cells: ['web', 23, 'a\n\nb\n', 'ä\nb'] }],
  });
});

it('installs a certificate, after it has rejected a wrong key', async ({ page }) => {
  const pair = await generateKeyPair({ commonName: 'dns.home.arpa' });
  const other = await generateKeyPair({ commonName: 'other' });
  await redeem(page, await loginLink(member));
  await visit(page, 'Certificates');
  await expectUsable(page);
  await click(page, 'Install certificate');

  await field(page, 'Certificate').setInputFiles(file('dns.crt', pair.certificate));
  await field(page, 'Private key').setInputFiles(file('other.key', other.privateKey));
  await click(page, 'Install');
  await expect(invalidField(page)).toShow(/^Private key.*does not belong to the certificate/);
  await field(page, 'Intermediate certificates (optional)').setInputFiles(
    file('notes.txt', 'text'),
  );
  await click(page, 'Install');
  await expect(invalidField(page)).toShow(/^Intermediate.*"notes.txt" contains neither/);
  await field(page, 'Intermediate certificates (optional)').setInputFiles([]);
  await expectUsable(page);
  await field(page, 'Private key').setInputFiles(file('dns.key', pair.privateKey));
  await click(page, 'Install');

  await expect(page.getByRole('dialog')).toShow('The certificate is installed');
  await expectUsable(page);
  await click(page, 'Close');
  for (const name of ['Console', 'api'])
    await expect(page.getByRole('row', { name })).toShow('dns.home.arpa');
});
