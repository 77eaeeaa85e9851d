/** The Backups page, with a real S3 server and the programs of age. */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import { DaemonCluster } from '../support/cluster.js';
import { SeaweedFs } from '../support/seaweedfs.js';
import { ADMINISTRATOR, startAppliances, type Appliance } from './support/appliances.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable, headline } from './support/pages.js';

const [weed = '', age = '', keygen = ''] = await Promise.all(
  ['weed', 'age', 'age-keygen'].map(ciTool),
);
const AUTOMATIC = { MICROCLUSTER_BACKUP_AUTOMATIC: '1' };

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last();
const click = (page: Page, name: string) => button(page, name).click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const panel = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const dialog = (page: Page) => page.getByRole('dialog');
const rows = (page: Page) => panel(page, 'Stored backups').locator('tbody').getByRole('row');
const publicKeys = (file: string) => String(execFileSync(keygen, ['-y', file])).trim();

let server: SeaweedFs;
let directory: string;

async function openBackups(page: Page): Promise<void> {
  await visit(page, 'Data');
  await page.getByRole('link', { name: 'Backups', exact: true }).click();
}

/** Clicks a button, and returns the path of the file that it downloads. */
async function download(control: Locator): Promise<string> {
  const [started] = await Promise.all([control.page().waitForEvent('download'), control.click()]);
  const file = join(directory, started.suggestedFilename());
  await started.saveAs(file);
  return file;
}

async function confirm(page: Page, name: string): Promise<void> {
  await click(page, name);
  await expect(dialog(page)).not.toBeVisible();
}

async function useKey(page: Page, file: string): Promise<void> {
  await click(page, 'Use an existing key');
  await field(page, 'Key file').setInputFiles(file);
  await confirm(page, 'Use this key');
}

async function enterDestination(page: Page, url: string): Promise<void> {
  await click(page, 'Set destination');
  await field(page, 'URL').fill(url);
  await field(page, 'Endpoint').fill(server.endpoint);
  await field(page, 'Access key ID').fill(server.credentials.accessKeyId);
  await field(page, 'Secret access key').fill(server.credentials.secretAccessKey);
}

async function backUp(page: Page): Promise<void> {
  await click(page, 'Back up now');
  await confirm(page, 'Back up');
}

async function enterKey(page: Page, file: string): Promise<void> {
  await field(page, 'Key file').setInputFiles(file);
  await click(page, 'Continue');
}

async function confirmRestore(page: Page): Promise<void> {
  await page.getByRole('checkbox', { name: 'Replace all data' }).check();
  await confirm(page, 'Restore');
  await expect(panel(page, 'Restore')).toShow(/Restored [\d,]+ rows?/);
}

/** Creates a cluster on the first machine's setup page, and joins the others on theirs. */
async function form(
  page: Page,
  [first, ...others]: readonly Appliance[],
  how: 'Create' | 'Rebuild',
): Promise<void> {
  await page.goto(await first.link());
  if (how === 'Rebuild') await click(page, 'Rebuild from a backup');
  await field(page, 'Name of this machine').fill(first.daemon.name);
  await field(page, 'Administrator').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(ADMINISTRATOR.password);
  await field(page, 'Repeat the password').fill(ADMINISTRATOR.password);
  await click(page, `${how} cluster`);
  for (const machine of others) {
    await click(page, 'Add member');
    await field(page, 'Name').fill(machine.daemon.name);
    await click(page, 'Create token');
    const token = page.getByRole('figure', { name: 'Join token' }).getByRole('code');
    await using tab = await page.context().newPage();
    await tab.goto(await machine.link());
    await click(tab, 'Join a cluster');
    await field(tab, 'Name of this machine').fill(machine.daemon.name);
    await tab.getByRole('textbox', { name: 'Join token' }).fill(await token.innerText());
    await click(tab, 'Join cluster');
    await expect(tab.getByRole('main')).toShow('This machine has joined the cluster');
    await confirm(page, 'Dismiss');
  }
  await expect(headline(page)).toShow('3 of 3 members');
}

/** Starts a cluster of one member, and opens its Backups page over plain HTTP. */
async function openMember(page: Page, env: Record<string, string> = {}, scopes = 'admin') {
  const args = ['--services', '--console-address', `http://${await freeAddress()}`];
  const cluster = await DaemonCluster.form(1, { args, env: { ...AUTOMATIC, ...env } });
  try {
    await redeem(page, await loginLink(cluster.member(1), { scopes }));
    await page.goto(`${page.url().split('#')[0]}#/data/backups`);
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

describe.skipIf(!weed || !age)('Backups', () => {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'console-backups-'));
    server = await SeaweedFs.start(weed);
  });
  afterAll(async () => {
    await server?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  it('rebuilds a lost cluster from S3 with the key that the browser has created', async ({
    page,
    profile,
  }) => {
    const url = 's3://backups/lost';
    const devices = join(directory, 'devices');
    await mkdir(devices);
    const start = () =>
      startAppliances(3, { ...AUTOMATIC, TEST_DEVICES: devices }, 'backups-application');
    const sent: string[] = [];
    profile.on('request', (request) =>
      sent.push(JSON.stringify([request.url(), request.headers(), request.postData()])),
    );
    let key: string;
    {
      await using lost = await start();
      await form(page, lost, 'Create');
      await lost[0].daemon.control('sql', `INSERT INTO devices VALUES ('router'), ('switch')`);
      await expect.poll(() => readdir(devices)).toEqual(['router', 'switch']);
      await expect(panel(page, 'Next steps')).toShow('No backup has left');
      await expect(panel(page, 'Problems')).not.toBeVisible();
      await expectUsable(page);
      await panel(page, 'Next steps').getByRole('link', { name: 'Set a destination' }).click();

      expect(await button(page, 'Set destination').isDisabled()).toBe(true);
      await click(page, 'Create key');
      expect(await dialog(page).getByRole('checkbox').isDisabled()).toBe(true);
      expect(await button(page, 'Use this key').isDisabled()).toBe(true);
      key = await download(button(page, 'Download the key'));
      await field(page, 'I have saved the key file in a safe place').check();
      await confirm(page, 'Use this key');
      await expect(panel(page, 'Settings')).toShow(publicKeys(key));
      await enterDestination(page, url);
      await confirm(page, 'Save');
      await backUp(page);

      await expect(rows(page).filter({ hasText: 'S3' }).first()).toShow('Yes');
      await visit(page, 'Overview');
      await expect(panel(page, 'Next steps')).not.toBeVisible();
    }
    await writeFile(`${devices}.log`, '');
    await using machines = await start();

    await form(page, machines, 'Rebuild');
    await panel(page, 'Rebuild').getByRole('link', { name: 'Restore a backup' }).click();
    await useKey(page, key);
    await enterDestination(page, url);
    await confirm(page, 'Save');
    const backup = rows(page).filter({ hasText: 'Another cluster' }).filter({ hasText: 'Manual' });
    await expect(backup).toBeVisible();
    await expectUsable(page);
    await backup.getByRole('button', { name: 'Restore' }).click();
    await enterKey(page, key);
    expect(await readFile(`${devices}.log`, 'utf8')).toBe('');
    await confirmRestore(page);

    await expect(panel(page, 'Rebuild')).not.toBeVisible();
    await expect(panel(page, 'Restore')).not.toShow('Restart');
    for (const { daemon } of machines) {
      expect(await daemon.control('sql', 'SELECT id FROM devices')).toMatch(/router[^]*switch/);
    }
    const runs = async () => new Set((await readFile(`${devices}.log`, 'utf8')).match(/.+/g));
    await expect.poll(runs).toEqual(new Set(['wrote router', 'wrote switch']));
    await expect(panel(page, 'Settings')).toShow(url);
    const stored = await page.evaluate<string>('JSON.stringify([localStorage, sessionStorage])');
    expect([...sent, stored].filter((text) => text.includes('AGE-SECRET-KEY'))).toEqual([]);
  });

  it('changes the settings, explains a failed test, and names the overrides', async ({
    page,
    browser,
  }) => {
    const scripts: string[] = [];
    page.on('request', (request) => scripts.push(request.url()));
    await using cluster = await openMember(page, { MICROCLUSTER_BACKUP_KEEP: '3' });
    const settings = panel(page, 'Settings');
    await expect(settings.getByRole('listitem')).toShow(/c1.*3/);
    await using profile = await browser.newContext({ timezoneId: 'Europe/Berlin' });
    const inBerlin = await profile.newPage();
    await redeem(inBerlin, await loginLink(cluster.member(1)));
    await openBackups(inBerlin);

    await click(inBerlin, 'Change schedule');
    await field(inBerlin, 'Time of day').fill('03:30');
    await field(inBerlin, 'Backups to keep').fill('14');
    await confirm(inBerlin, 'Save');
    await page.reload();
    await click(page, 'Change schedule');
    expect(await page.getByRole('combobox', { name: 'Time zone' }).inputValue()).toBe(
      'Europe/Berlin',
    );
    await expectUsable(page);
    await confirm(page, 'Cancel');
    await expect(settings).toShow(/Daily at 03:30 \(Europe\/Berlin\).*14 backups/);
    expect(scripts.filter((url) => url.endsWith('/age.js'))).toEqual([]);

    const file = join(cluster.directory, 'keys.txt');
    const keys = [1, 2].map(() => execFileSync(keygen, { stdio: 'pipe' })).join('\n');
    await click(page, 'Use an existing key');
    for (const [text, message] of [
      ['age1public', 'has no private key'],
      [keys.replace(/(?<=KEY-1)\w/, ''), 'is damaged'],
    ]) {
      await writeFile(file, text);
      await field(page, 'Key file').setInputFiles(file);
      await click(page, 'Use this key');
      await expect(dialog(page).getByRole('alert')).toShow(message);
    }
    await expectUsable(page);
    await confirm(page, 'Cancel');
    for (const encoding of ['utf8', 'utf16le'] as const) {
      const clean = [1, 2].map(() => execFileSync(keygen, { stdio: 'pipe' })).join('\n');
      await writeFile(`${file}.clean`, clean);
      await writeFile(
        file,
        `\uFEFF${clean.replace(/^(#.*\n)+/, '')}`.replaceAll('\n', '\r\n'),
        encoding,
      );
      await useKey(page, file);
      await expect
        .poll(() => settings.getByRole('code').allInnerTexts())
        .toEqual(publicKeys(`${file}.clean`).split('\n'));
    }
    await click(page, 'Create key');
    await expect(dialog(page)).toShow('you still need it to restore older backups');
    await expectUsable(page);
    await confirm(page, 'Cancel');

    await enterDestination(page, 's3://backups/settings');
    await field(page, 'Secret access key').fill('wrong');
    await click(page, 'Test');
    await expect(dialog(page).getByRole('alert')).toShow(/The test failed.*(secret|access key)/);
    await expectUsable(page);
    await field(page, 'Secret access key').fill(server.credentials.secretAccessKey);
    await expect(dialog(page).getByRole('alert')).not.toBeVisible();
    await confirm(page, 'Save');
    await click(page, 'Change destination');
    expect(await field(page, 'Access key ID').inputValue()).toBe('');
    await field(page, 'URL').fill('s3://backups/moved');
    await click(page, 'Test');
    await expect(dialog(page)).toShow('The test passed');
    await confirm(page, 'Save');
    await expect(settings).toShow('s3://backups/moved');
    await expectUsable(page);
    await click(page, 'Remove destination');
    await confirm(page, 'Remove');
    await expect(button(page, 'Set destination')).toBeVisible();
  });

  it('downloads an encrypted backup, restores the file, and undoes that', async ({ page }) => {
    await using cluster = await openMember(page);
    const member = cluster.member(1);
    const value = () => member.control('sql', 'SELECT value FROM saved');
    const [key, otherKey] = ['key', 'other-key'].map((name) => join(cluster.directory, name));
    for (const file of [key, otherKey]) execFileSync(keygen, ['-o', file], { stdio: 'pipe' });
    await member.control('sql', `CREATE TABLE saved AS SELECT 'before' AS value`);
    await member.control('queue', 'pause', 'count-words');
    await member.request('PUT', '/1.0/documents/files/waiting.txt', 'two words');
    await useKey(page, key);
    await enterDestination(page, 's3://backups/files');
    await confirm(page, 'Save');
    await backUp(page);
    await member.control('sql', `UPDATE saved SET value = 'after'`);

    const backup = rows(page).filter({ hasText: 'S3' }).filter({ hasText: 'Manual' });
    const file = await download(backup.getByRole('button', { name: 'Download' }));
    await expect(panel(page, 'Stored backups')).toShow('The member has sent all');
    expect(String(execFileSync(age, ['--decrypt', '-i', key, file]))).toContain('before');

    const [chooser] = await Promise.all([
      page.waitForEvent('filechooser'),
      click(page, 'Choose a backup'),
    ]);
    await chooser.setFiles(file);
    await enterKey(page, otherKey);
    await expect(dialog(page).getByRole('alert')).toShow('other-key is not the key of this backup');
    await expectUsable(page);
    await enterKey(page, key);
    await expect(dialog(page)).toShow(/Member\s*c1.*1 job in the backup will run/);
    await confirmRestore(page);
    expect(await value()).toContain('before');
    await expect(panel(page, 'Restore')).toShow('Restart c1');
    await expect(rows(page).filter({ hasText: 'Before a restore' })).toShow('c1');
    await expectUsable(page);

    await click(page, 'Undo');
    await confirmRestore(page);
    expect(await value()).toContain('after');
  });

  it('pages through thousands of backups, and says which destination failed', async ({ page }) => {
    const folder = join(directory, '<b>many');
    await mkdir(folder);
    for (let hour = 0; hour < 2_000; hour += 1) {
      const time = new Date(Date.UTC(2020, 0, 1, hour)).toISOString().replaceAll(/:|\.\d+/g, '');
      await writeFile(join(folder, `backup-${time}-0123456789abcdef.mcb`), '');
    }
    await writeFile(
      join(directory, 'credentials'),
      '[default]\naws_access_key_id = a\naws_secret_access_key = b\n',
    );
    const env = {
      MICROCLUSTER_BACKUP_DIRECTORY: folder,
      MICROCLUSTER_BACKUP_RECIPIENTS: await identityToRecipient(await generateX25519Identity()),
      MICROCLUSTER_BACKUP_S3_URL: 's3://backups/denied',
      MICROCLUSTER_BACKUP_S3_ENDPOINT: server.endpoint,
      MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE: join(directory, 'credentials'),
    };
    await using _cluster = await openMember(page, env, 'backup');
    const stored = panel(page, 'Stored backups');

    await expect(stored).toShow(/This list may be incomplete.*s3:\/\/backups\/denied/);
    await click(page, 'Next page');
    await expect(stored.getByRole('status')).toShow(/Backups 11–20 of 2,00\d/);
    await field(page, 'Page').selectOption('Page 200');
    await expect(stored.getByRole('status')).toShow('Backups 1,991–2,000');
    await expect(rows(page).first()).toShow(/Jan 1, 2020.*<b>many/);
    await expectUsable(page);
    const changes = page.getByRole('button', { name: /Restore|Change|key|destination$/ });
    expect(await changes.filter({ hasText: /./ }).count()).toBe(0);

    await click(page, 'Back up now');
    await click(page, 'Back up');
    await expect(dialog(page)).toShow(/A destination failed.*s3:\/\/backups\/denied/);
  });
});
