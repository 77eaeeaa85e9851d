/** Long operations, in the console and in `microctl`. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const MARKUP = '<b>bold</b>';
const SLOWLY = { timeout: 60_000 };

let cluster: DaemonCluster;
let member: Daemon;
beforeAll(async () => {
  const program = testProgram('test/console/support/queue-application');
  cluster = await DaemonCluster.prepare(1, {
    program,
    env: { CONSOLE_ADDRESS: await freeAddress() },
  });
  member = cluster.member(1);
  await member.start();
  await member.bootstrap();
});
afterAll(() => cluster.close());

async function command(name: string, ...args: string[]): Promise<string> {
  const { status, error, metadata } = await member.request(
    'POST',
    `/core/control/commands/test/${name}`,
    { args },
  );
  expect(status, error).toBe(200);
  return (metadata as { message: string }).message;
}
const add = (options = {}) => command('add', JSON.stringify(options));
const call = (id: string, action: 'progress' | 'resolve' | 'reject', value: unknown) =>
  expect.poll(() => command('call', id, action, JSON.stringify(value)), SLOWLY).toBe('done');

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const row = (page: Page, id: string) => page.getByRole('row').filter({ hasText: id.slice(-8) });

async function openJobs(page: Page, scopes: string): Promise<void> {
  await redeem(page, await loginLink(member, { scopes }));
  await visit(page, 'Jobs');
}

it('shows progress as it changes, results and stacks, all as text', async ({ page }) => {
  const [id, failed, large] = [await add({ concurrencyKey: 'rack-1' }), await add(), await add()];
  await call(id, 'progress', 0);
  await call(failed, 'progress', 'x'.repeat(4_000));
  await call(failed, 'reject', MARKUP);
  await call(large, 'resolve', 'x'.repeat(200));
  await openJobs(page, 'admin');
  await expect(row(page, id).getByRole('cell', { name: '0', exact: true })).toBeVisible();
  await call(id, 'progress', { step: MARKUP, percent: 40 });
  await expect(row(page, id)).toShow(`step: ${MARKUP}, percent: 40`);
  await expectUsable(page);

  const dialog = page.getByRole('dialog');
  await button(page, id.slice(-8)).click();
  await expect(dialog).toShow('rack-1');
  await call(id, 'progress', 'Rebooting');
  await expect(dialog).toShow('Rebooting');
  await call(id, 'resolve', { version: MARKUP });
  await expect(dialog).toShow(`"version": "${MARKUP}"`);
  await button(page, 'Close').click();

  await button(page, large.slice(-8)).click();
  await expect(dialog).toShow('exceeds the limit of 100 bytes');
  await button(page, 'Close').click();

  await button(page, failed.slice(-8)).click();
  await expect(dialog).toShow(/Error: <b>bold<\/b>\s+at /);
  await expectUsable(page);
});

it('shows a viewer the progress, but no stack and no action', async ({ page }) => {
  const id = await add();
  await call(id, 'progress', 'Downloading');
  await openJobs(page, 'viewer');
  await expect(row(page, id)).toShow('Downloading');
  expect(await row(page, id).getByRole('button').allInnerTexts()).toEqual([id.slice(-8)]);

  const dialog = page.getByRole('dialog');
  await button(page, id.slice(-8)).click();
  await expect(dialog).toShow('Downloading');
  await call(id, 'progress', 'Installing');
  await call(id, 'reject', 'No space');
  await expect(dialog).toShow(/Failed.*Installing.*No space/s);
  expect(await dialog.innerText()).not.toMatch(/Error:|switch-1/);
  await member.control('queue', 'remove', id);
  await expect(dialog).toShow('The job no longer exists');
});

it('lets an operator cancel jobs, and skips them when retrying all', async ({ page }) => {
  const [running, delayed] = [await add(), await add({ delayMs: 3_600_000 })];
  await call(running, 'progress', { step: 'install', percent: 40 });
  await openJobs(page, 'operator');
  const dialog = page.getByRole('dialog');
  await button(page, `Cancel job ${running.slice(-8)}`).click();
  await expect(dialog).toShow(`microctl queue cancel ${running}`);
  await expectUsable(page);
  await button(page, 'Keep job').click();
  for (const id of [running, delayed]) {
    await button(page, `Cancel job ${id.slice(-8)}`).click();
    await button(page, 'Cancel job').click();
  }
  await expect(row(page, delayed)).toShow('Canceled');
  await expect(row(page, running)).toShow('Canceling');
  await call(running, 'resolve', null);
  await expect(row(page, running)).toShow('Canceled');

  await button(page, 'Retry all failed jobs of flash').click();
  await expect(dialog).toShow('Canceled jobs are skipped');
  await button(page, 'Retry all failed').click();
  await expect(dialog).not.toBeVisible();
  expect(JSON.parse(await member.control('queue', 'show', delayed))).toMatchObject({
    state: 'failed',
    canceled: true,
  });

  await button(page, 'Canceled').click();
  await button(page, 'Delete all canceled jobs of flash').click();
  await expect(dialog).toShow('This deletes 2 canceled jobs');
  await button(page, 'Delete all canceled').click();
  await expect(page.getByRole('main')).toShow('No canceled jobs');
});

it('shows the member that a job is bound to, before its first attempt', async ({ page }) => {
  const id = await add({ member: 'c1', delayMs: 3_600_000 });
  await openJobs(page, 'viewer');
  await expect(row(page, id)).toShow('Only c1');
  await button(page, id.slice(-8)).click();
  await expect(page.getByRole('dialog')).toShow('Only c1');
  expect(await member.control('queue', 'list', 'flash', '--limit', '1')).toMatch(
    /MEMBER.*BOUND.* c1 .* true /s,
  );
  await member.control('queue', 'remove', id);
});

test('microctl prints every kind of progress in every format, and cancels', async () => {
  const values = [0, '40\u00a0%\n\u001b[1m\u{e0067}', { step: 'a,b' }];
  const ids = [await add(), await add(), await add()].toReversed();
  for (const [at, id] of ids.entries()) await call(id, 'progress', values[at]);
  const list = (format: string) =>
    member.control('queue', 'list', 'flash', '--limit', '3', '--format', format);
  const rows = values.map((progress) => ({ progress, canceled: false }));
  await expect.poll(async () => JSON.parse(await list('json')), SLOWLY).toMatchObject(rows);
  expect(parseYaml(await list('yaml'))).toMatchObject(rows);
  expect(await list('csv')).toMatch(/,0,false\n.*,"{""step"":""a,b""}",false/s);
  for (const format of ['table', 'compact'])
    expect(await list(format)).toMatch(/PROGRESS.* 0 [ |]+false.*\\x1b\[1m.*{"step":"a,b"}/s);

  expect(await member.control('queue', 'cancel', ids[1])).toContain(`Canceled the job ${ids[1]}`);
  expect(JSON.parse(await member.control('queue', 'show', ids[1]))).toMatchObject({
    state: 'active',
    canceled: true,
    progress: values[1],
  });
});
