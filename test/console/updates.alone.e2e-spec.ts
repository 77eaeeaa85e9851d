/** Updates from a file, on real daemons with an installer that needs no root. */
import { readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { MAX_UPDATE_BYTES } from '@microcluster/nest/internal/updates';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { FakeInstaller, updateFile } from '../support/fake-installer.js';
import { form, prepare } from '../upgrades/releases.js';
import { startAppliances } from './support/appliances.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const region = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const row = (page: Page, name: string) => page.getByRole('row', { name });

async function upload(page: Page, file: string, submit = 'Upload'): Promise<void> {
  await page.getByLabel('Update file').setInputFiles(file);
  await button(page, submit).click();
}

async function install(page: Page): Promise<void> {
  await button(page, 'Install update').click();
  await button(page, 'Install').click();
}

/** Two members, of which `c2` serves the console and goes first. Version 2 has a migration that waits for both. */
async function openUpdates(page: Page, stack: AsyncDisposableStack) {
  const cluster = stack.use(await prepare(2, '1'));
  const releases = { '1.0.0': { RELEASE: '1' }, '2.0.0': { RELEASE: '2' } };
  const installers: FakeInstaller[] = [];
  for (const member of cluster.members) {
    member.nextEnvironment['MICROCLUSTER_BACKUP_AUTOMATIC'] = '1';
    installers.push(stack.use(await new FakeInstaller(member, releases, '1.0.0').prepare()));
  }
  const member = cluster.member(2);
  member.nextEnvironment['CONSOLE_ADDRESS'] = await freeAddress();
  await form(cluster.members);
  await redeem(page, await loginLink(member));
  await visit(page, 'Updates');
  const file = await updateFile(cluster.directory, '2.0.0', 'Faster <b>lookups</b>\nNew zones');
  return { member, installer: installers[1], file, folder: cluster.directory };
}

it('refuses wrong files, shows a blocked plan, and reports a rollback', async ({ page }) => {
  await using stack = new AsyncDisposableStack();
  const { installer, file, folder } = await openUpdates(page, stack);
  const wrong = join(folder, 'wrong.update');
  await writeFile(wrong, '');
  await truncate(wrong, MAX_UPDATE_BYTES + 1);
  await upload(page, wrong);
  await expect(page.getByRole('alert')).toShow('wrong.update is larger than 2');
  await writeFile(wrong, Buffer.alloc(50_000_000, 'x'));
  await upload(page, wrong);
  await expect(page.getByRole('alert')).toShow(/^The file is not an update file/);
  await expectUsable(page);

  installer.failsToCheck = 'The package needs dnsmasq';
  await upload(page, file);
  await expect(region(page, 'Update to 2.0.0')).toShow('c2: The package needs dnsmasq.');
  await expect(button(page, 'Install update')).not.toBeVisible();
  await expectUsable(page);
  await button(page, 'Discard').click();
  await button(page, 'Discard').last().click();
  await expect(region(page, 'Update to 2.0.0')).not.toBeVisible();

  [installer.failsToCheck, installer.failsToStart] = [undefined, 'The daemon keeps crashing'];
  await upload(page, file);
  await install(page);
  const result = region(page, 'The update to 2.0.0 was rolled back');
  await expect(result).toShow('c2: The daemon keeps crashing.');
  await expect(result.getByLabel('Last log lines')).toBeVisible();
  await expect(result.getByRole('button', { name: 'Download support archive' })).toBeVisible();
  await expectUsable(page);
});

it('follows a rollout through the restarts of its own member, and cancels one', async ({
  page,
}) => {
  await using stack = new AsyncDisposableStack();
  const { member, installer, file } = await openUpdates(page, stack);
  await page.evaluate(`window.alerts = new Set();
    new MutationObserver(() => document.querySelectorAll('[role=alert]').forEach((it) => alerts.add(it.innerText)))
      .observe(document.body, { subtree: true, childList: true, attributes: true })`);
  installer.holds = true;
  await upload(page, file);
  await expect(region(page, 'Update to 2.0.0')).toShow('There is an outage');
  expect(await page.getByText('Faster').innerText()).toBe('Faster <b>lookups</b>\nNew zones');
  await expectUsable(page);
  await install(page);
  await expect(row(page, 'c2')).toShow(/2\.0\.0.*stays up/);
  await expect(page.getByRole('main')).toShow('The database is unavailable on c2 at this step');
  await expectUsable(page);

  await member.stop();
  await expect(page.getByRole('main')).toShow('c2 is restarting');
  await expect(row(page, 'c2')).toShow('stays up');
  await expectUsable(page);
  member.spawn();
  await button(page, 'Cancel update').click();
  await button(page, 'Roll back').click();
  await expect(region(page, 'The update to 2.0.0 was rolled back')).toShow(/Canceled by\s*alice/);
  expect(await page.evaluate('[...alerts]')).toEqual([]);

  await upload(page, file);
  await expect(button(page, 'Install update')).toBeVisible();
  await page.route('**/update/start', (route) => route.fetch().then(() => route.abort()));
  await install(page);
  await expect(page.getByRole('dialog')).toShow('The outcome is unknown');
  await button(page, 'Close').click();
  await expect(row(page, 'c2')).toShow(/2\.0\.0.*stays up/);
  // A member that waits for the others also serves a new tab.
  await page.reload();
  await expect(region(page, 'Updating to 2.0.0')).toBeVisible();
  installer.holds = false;
  await page.waitForEvent('load');
  await expect(region(page, 'The cluster was updated to 2.0.0')).toShow('member://');
  await expect(row(page, 'c1')).toShow('2.0.0');
  await expectUsable(page);
  await visit(page, 'Data');
  await page.getByRole('link', { name: 'Backups' }).click();
  await expect(page.getByRole('main')).toShow('Before an update');
});

it('warns of deleted data, and shows a paused and a failed rollout', async ({ page }) => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  await machine.link();
  await machine.bootstrap();
  const update = { id: '1', version: '2.0.0' };
  const effects = { dry_run: 'Passed', availability: 'Online', rollback: 'Yes', backup: 'Yes' };
  const losses = { online: true, warnings: ['Memory was not checked'], deleted: ['Table zones'] };
  const plan = {
    ...update,
    notes: '',
    state: 'ready',
    problems: [],
    effects: { ...effects, ...losses },
  };
  const status = {
    unsupported: null,
    members: [{ name: 'c1', version: null, progress: null }],
    plan,
    rollout: null,
  };
  await page.route('**/core/1.0/update', (route) => route.fulfill({ json: { metadata: status } }));
  await redeem(page, await loginLink(machine.daemon));
  await page.goto(`${machine.url}#/updates`);
  await expect(region(page, 'Update to 2.0.0')).toShow(/deletes data.*Table zones.*Memory was not/);
  await button(page, 'Install update').click();
  await expect(page.getByRole('dialog')).toShow('Table zones');
  await expectUsable(page);
  await button(page, 'Cancel').click();

  const started = {
    ...update,
    started_by: 'alice',
    started_at: '2027-01-01T00:00:00Z',
    ended_at: null,
  };
  const rollout = { ...started, backup: null, canceled_by: null, failure: null, paused: null };
  Object.assign(status, {
    plan: null,
    rollout: { ...rollout, state: 'updating', paused: 'c3 is offline' },
  });
  await expect(region(page, 'Updating to 2.0.0')).toShow('Paused. c3 is offline.');
  await expect(button(page, 'Cancel update')).not.toBeVisible();
  await expectUsable(page);
  const failure = { member: 'c1', message: 'The disk is full', log: ['dpkg: error'] };
  status.rollout = { ...rollout, state: 'failed', ended_at: started.started_at, failure };
  await expect(region(page, 'The update to 2.0.0 has failed')).toShow('dpkg: error');
});

it('hides the page without a signing key, and still offers the support archive', async ({
  page,
}) => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  await machine.link();
  await machine.bootstrap();
  await redeem(page, await loginLink(machine.daemon));
  await visit(page, 'Overview');
  await expect(page.getByRole('link', { name: 'Updates' })).not.toBeVisible();
  const downloading = page.waitForEvent('download');
  await button(page, 'Download support archive').click();
  const download = await downloading;
  expect(download.suggestedFilename()).toMatch(/\.tar\.gz$/);
  expect((await readFile(await download.path())).toString('hex', 0, 2)).toBe('1f8b');
  await page.goto(`${machine.url}#/updates`);
  await expect(page.getByRole('main')).toShow('This member cannot install an update file, because');

  await button(page, 'Log out').click();
  await redeem(page, await loginLink(machine.daemon, { scopes: 'viewer' }));
  await visit(page, 'Overview');
  await expect(button(page, 'Download support archive')).not.toBeVisible();
  await page.goto(`${machine.url}#/updates`);
  await expect(page.getByRole('main')).toShow('Updates needs the scope daemon:update.');
});

it('updates a new machine on its setup page, so that it can join', async ({ page }) => {
  const next = { TEST_NEXT_RELEASE: '1' };
  await using members = await startAppliances(1, next);
  await members[0].link();
  await members[0].bootstrap();
  await using machines = await startAppliances(2);
  const machine = machines[1];
  const releases = { '1.0.0': {}, '2.0.0': next };
  await using installer = await new FakeInstaller(machine.daemon, releases, '1.0.0').prepare();
  await machine.daemon.stop();
  await machine.daemon.start();
  const file = await updateFile(join(machine.daemon.stateDir, '..'), '2.0.0');
  const token = await members[0].daemon.issueToken('c2');
  const joinCluster = async () => {
    await button(page, 'Join a cluster').click();
    await page.getByLabel('Name of this machine').fill('c2');
    await page.getByLabel('Join token').fill(token);
    await button(page, 'Join cluster').click();
  };
  await page.goto(await machine.link());
  await joinCluster();
  await expect(page.getByRole('alert')).toShow('choose “Install an update”');
  await expectUsable(page);

  installer.failsToStart = 'The daemon keeps crashing';
  await button(page, 'Install an update').click();
  await upload(page, file, 'Install');
  await expect(page.getByRole('alert')).toShow('The daemon keeps crashing.');
  await expect(page.getByRole('main')).toShow('runs version 1.0.0');
  await expectUsable(page);

  [installer.failsToStart, installer.holds] = [undefined, true];
  await upload(page, file, 'Install');
  await expect(page.getByRole('status')).toShow('stays up');
  const code = await machine.link();
  const early = await page.request.post(new URL('/core/1.0/setup/join', code).href, {
    data: { code, name: 'c2', address: machine.daemon.address, token },
  });
  expect(await early.text()).toContain('This machine is installing an update');
  await machine.daemon.stop();
  await expect(page.getByRole('main')).toShow('The daemon is restarting.');
  expect(await page.getByRole('button').count()).toBe(0);
  await expectUsable(page);
  await machine.daemon.start();
  installer.holds = false;
  await page.waitForEvent('load');
  await expect(page.getByRole('main')).toShow('runs version 2.0.0');
  await joinCluster();
  await expect(page.getByRole('main')).toShow('This machine has joined the cluster.');
});
