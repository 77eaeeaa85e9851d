/** The search, filters, order, paging and export that all long tables share. */
import { text } from 'node:stream/consumers';
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import { it, visit } from '../support/harness.js';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

async function addFilter(page: Page, column: string, condition: string, value: string) {
  await button(page, 'Add filter').click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Column').selectOption(column);
  await dialog.getByLabel('Condition').selectOption({ label: condition });
  await dialog.getByLabel('Value').fill(value);
  await expect(page).toBeAccessible();
  await button(page, 'Apply').click();
}

async function download(page: Page, format: string): Promise<[name: string, content: string]> {
  const started = page.waitForEvent('download');
  await button(page, `Export as ${format}`).click();
  const file = await started;
  return [file.suggestedFilename(), await text(await file.createReadStream())];
}

describe('Lists', () => {
  it('reach every row of a large table, and keep their state in the URL', async ({
    cluster,
    page,
    logIn,
  }) => {
    await cluster.member(1).control(
      'sql',
      `CREATE TABLE fleet (id INTEGER PRIMARY KEY, name TEXT, serial INTEGER);
       WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000)
         INSERT INTO fleet SELECT i, '=device-' || i, 9007199254740993 + i FROM n`,
    );
    await logIn({ scopes: 'data:read,status', member: cluster.member(2) });
    await visit(page, 'Data');
    await link(page, 'fleet').click();
    const main = page.getByRole('main');

    await button(page, 'Last page').click();
    await expect(main).toShow('19,951–20,000 of 20,000');
    await page.getByRole('searchbox').fill('DEVICE-19');
    await expect(main).toShow('1–50 of 1,111');
    await addFilter(page, 'id', 'is at least', '19,000');
    await expect(main).toShow('1–50 of 1,000');
    await button(page, 'name').click();
    await page
      .getByRole('columnheader', { name: 'name' })
      .and(page.locator('[aria-sort]'))
      .waitFor();
    await button(page, 'name').click();
    await expect(main.getByRole('row').nth(1)).toShow('=device-19999');
    await page.getByLabel('Page', { exact: true }).fill('3');
    await page.keyboard.press('Enter');
    await expect(main).toShow('101–150 of 1,000');
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await visit(page, 'Members');
    await page.goBack();
    await expect(main.getByRole('row').nth(1)).toShow('=device-19899');
    expect(await page.getByRole('searchbox').inputValue()).toBe('DEVICE-19');

    const [name, csv] = await download(page, 'CSV');
    const lines = csv.trim().split('\r\n');
    expect([name, lines.length, lines[1]]).toEqual([
      'fleet.csv',
      1_001,
      `19999,"'=device-19999",9007199254760992`,
    ]);
    await button(page, 'Remove the filter id is at least 19,000').click();
    await expect(main).toShow('1–50 of 1,111');
    expect(JSON.parse((await download(page, 'JSON'))[1])).toHaveLength(1_111);

    await page.goto(`${page.url()}&offset=5000`);
    await expect(main).toShow('1,101–1,111 of 1,111');
    await cluster.member(1).control('sql', 'DROP TABLE fleet');
    await button(page, 'Export as CSV').click();
    await expect(main).toShow(/No file was saved.*no table or view "fleet"/);
  });

  it('search the audit log in any case, and filter it', async ({ page, logIn }) => {
    await logIn({ name: 'nightly-auditor' });
    await visit(page, 'Events');
    await link(page, 'Audit log').click();
    const main = page.getByRole('main');

    await page.getByRole('searchbox').fill('Nightly-AUD');
    await addFilter(page, 'Action', 'contains', 'SESSION.');
    await expect(main).toShow('1–1 of 1');
    expect(JSON.parse((await download(page, 'JSON'))[1])).toMatchObject([
      { actor: 'nightly-auditor', action: 'session.login' },
    ]);
    await page.getByRole('searchbox').fill('no such entry');
    await expect(main).toShow('No matches');
    await page.keyboard.press('Escape');
    await expect(main).toShow('nightly-auditor');

    await addFilter(page, 'Time', 'until', '2020-01-31T12:00');
    await expect(main).toShow(/Time until Jan 31, 2020, 12:00.*No matches/s);
  });

  it('search all events of the timeline', async ({ page, logIn }) => {
    await logIn();
    await visit(page, 'Events');

    const all = page.waitForRequest(/events\/recent\?limit=1000/);
    await page.getByRole('searchbox').fill('C3 JOINED');

    await all;
    await expect(page.getByRole('main').getByRole('listitem')).toShow('c3 joined the cluster');
  });

  it('say that a queue or a schedule does not exist', async ({ page, logIn }) => {
    await logIn();

    for (const kind of ['queue', 'schedule']) {
      await page.goto(new URL(`#/jobs/${kind}s/missing`, page.url()).href);
      await expect(page.getByRole('region', { name: 'Not found' })).toShow(`no ${kind} “missing”`);
    }
  });

  it('keep the actions visible while a wide table scrolls', async ({ page, logIn }) => {
    await logIn();
    await page.goto(new URL('#/jobs/queues', page.url()).href);
    const table = page.getByRole('table', { name: 'Queues' });

    await table.evaluate((it) => it.style.setProperty('min-width', '3000px'));

    const box = await table
      .getByRole('button', { name: /^Pause/ })
      .first()
      .boundingBox();
    expect(box && box.x + box.width).toBeLessThan(1_280);
  });
});
