/** The Jobs page, with the schedule, the queue and the locks of the documents example. */
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import type { Daemon } from '../../support/daemon.js';
import { it, visit } from '../support/harness.js';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const table = (page: Page, name: string) => page.getByRole('table', { name, exact: true });

/** @returns the ID of the job that counts the words */
async function upload(member: Daemon, name: string, content: string): Promise<string> {
  const path = `/1.0/documents/files/${name}`;
  const { status, error, metadata } = await member.request('PUT', path, content);
  expect(status, error).toBe(200);
  return (metadata as { jobId: string }).jobId;
}

async function openTab(page: Page, name: string): Promise<void> {
  await visit(page, 'Jobs');
  await page.getByRole('link', { name, exact: true }).click();
}

async function confirm(page: Page, verb: string, subject: string, command: string): Promise<void> {
  await button(page, `${verb} ${subject}`).click();
  await expect(page.getByRole('dialog')).toShow(command);
  await expect(page).toBeAccessible();
  await button(page, verb).click();
  await expect(page.getByRole('dialog')).not.toBeVisible();
}

describe('Jobs', () => {
  it('shows a failed job with its data, and retries it', async ({ cluster, page, logIn }) => {
    const id = await upload(cluster.member(1), 'retried.txt', 'binary\0');
    const short = id.slice(-8);
    await logIn({ member: cluster.member(2) });
    await openTab(page, 'Queues');
    const row = table(page, 'Jobs').getByRole('row').filter({ hasText: short });
    await button(page, 'Failed').click();
    await expect(row).toShow('"retried.txt" is binary');
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await button(page, short).click();
    await expect(page.getByRole('dialog')).toShow('"name": "retried.txt"');
    await expect(page).toBeAccessible();
    await button(page, 'Close').click();
    await upload(cluster.member(1), 'retried.txt', 'two words');
    await confirm(page, 'Retry', `job ${short}`, `microctl queue retry ${id}`);

    await button(page, 'Completed').click();
    await expect(row).toShow('Completed');
    await openAuditLog(page);
    await expect(table(page, 'Audit log').getByRole('row').filter({ hasText: id })).toShow(
      /alice.*queue\.retry.*c2.*Succeeded/,
    );
  });

  it('lets an operator pause a schedule and break a lock, but not read data', async ({
    cluster,
    page,
    logIn,
  }) => {
    const id = await upload(cluster.member(1), 'locked.txt?stallMs=600000', 'one');
    await logIn({ scopes: 'operator' });

    await visit(page, 'Jobs');
    await expect(table(page, 'Runs')).toShow('Finished');
    await confirm(page, 'Pause', 'summarize', 'microctl jobs pause summarize');
    await expect(table(page, 'Schedules')).toShow('Paused');
    await confirm(page, 'Resume', 'summarize', 'microctl jobs resume summarize');
    await expect(table(page, 'Schedules')).toShow('Active');

    await openTab(page, 'Queues');
    await button(page, id.slice(-8)).click();
    await expect(page.getByRole('dialog')).toShow('you need the scope data:read');
    await button(page, 'Close').click();

    await openTab(page, 'Locks');
    await confirm(page, 'Break', 'document:locked.txt', 'microctl locks break document:locked.txt');
    await expect(page.getByRole('main')).toShow('No locks are held');
  });
});

async function openAuditLog(page: Page): Promise<void> {
  await visit(page, 'Events');
  await page.getByRole('link', { name: 'Audit log' }).click();
}
