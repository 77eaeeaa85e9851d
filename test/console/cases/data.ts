import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import type { Daemon } from '../../support/daemon.js';
import { it, visit } from '../support/harness.js';

const MARKUP = '<img src=x onerror=alert(1)>';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const panel = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const openTab = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();

async function run(page: Page, sql: string): Promise<void> {
  await page.getByRole('textbox', { name: 'SQL' }).fill(sql);
  await page.keyboard.press('Control+Enter');
}

async function chooseBackup(page: Page, file: string): Promise<void> {
  const chooser = page.waitForEvent('filechooser');
  await button(page, 'Choose a backup').click();
  await (await chooser).setFiles(file);
}

async function confirmRestore(page: Page): Promise<void> {
  await page.getByRole('checkbox', { name: 'Replace all data' }).check();
  await expect(page).toBeAccessible();
  await button(page, 'Restore').click();
}

function valueIn(member: Daemon, table: string): Promise<string> {
  return member.control('sql', `SELECT value FROM ${table}`);
}

describe('Data', () => {
  it('pages through a table, and shows markup as text', async ({ cluster, page, logIn }) => {
    const table = '<b>a / b</b>';
    await cluster.member(1).control(
      'sql',
      `CREATE TABLE "${table}" (id INTEGER PRIMARY KEY, note TEXT);
       WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 60)
         INSERT INTO "${table}" SELECT i, NULL FROM n;
       INSERT INTO "${table}" VALUES (9007199254740993, '${MARKUP}' || hex(zeroblob(200)) || 'the end')`,
    );
    await logIn({ scopes: 'data:read' });
    await visit(page, 'Data');
    await openTab(page, table);
    const content = panel(page, table);

    await expect(panel(page, 'Tables')).not.toShow('core_');
    await expect(page.getByRole('link', { name: 'SQL' })).not.toBeVisible();
    await button(page, 'Next page').click();
    await expect(content).toShow('51–61 of 61');
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await button(page, 'id').click();
    await expect(content).toShow('1–50 of 61');
    await button(page, 'id').click();
    await expect(content.getByRole('row').nth(1)).toShow(`9007199254740993${MARKUP}`);
    await button(page, 'Open row 1').click();
    await expect(page.getByRole('dialog')).toShow('the end');
    await expect(page).toBeAccessible();
    expect(await page.locator('img[src=x]').count()).toBe(0);

    await page.keyboard.press('Escape');
    await button(page, 'Schema').click();
    await expect(page.getByRole('table', { name: 'Columns' })).toShow('Primary key');
  });

  it('runs a query, and writes only after a confirmation', async ({ cluster, page, logIn }) => {
    const member = cluster.member(1);
    await member.control('sql', `CREATE TABLE edited AS SELECT 'old' AS value`);
    await logIn({ name: 'editor' });
    await visit(page, 'Data');
    await openTab(page, 'SQL');
    const results = panel(page, 'Results');

    await run(page, 'SELECT value FROM edited; SELECT 6 * 7');
    await expect(page.getByRole('table', { name: 'Result of statement 2' })).toShow('42');
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await run(page, 'SELECT missing FROM edited');
    await expect(results.getByRole('alert')).toShow('no such column: missing');

    await run(
      page,
      'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT sum(i) FROM n',
    );
    await button(page, 'Cancel').click();
    await expect(results).toShow('You canceled the query');

    await run(page, `UPDATE edited SET value = 'hunter2'`);
    await expect(page.getByRole('dialog')).toBeVisible();
    await expect(page).toBeAccessible();
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
    await expect(results).toShow('Nothing was changed');
    expect(await valueIn(member, 'edited')).toContain('old');

    await visit(page, 'Members');
    await page.goBack();
    await button(page, 'Run').click();
    await button(page, 'Run and commit').click();
    await expect(results).toShow('1 row changed');
    expect(await valueIn(member, 'edited')).toContain('hunter2');

    const audit = await member.control('audit', '--actor', 'editor', '--format', 'json');
    expect(audit.match(/sql\.run/g)).toHaveLength(1);
    expect(audit).toContain('UPDATE edited');
    expect(audit).not.toContain('hunter2');
  });

  it('does not repeat a write whose response is lost', async ({ cluster, page, logIn }) => {
    const member = cluster.member(1);
    await member.control('sql', 'CREATE TABLE counted AS SELECT 100 AS value');
    await logIn({ scopes: 'sql' });
    await page.route(/read_only=0/, async (route) => {
      await route.fetch();
      await route.abort();
    });

    await run(page, 'UPDATE counted SET value = value + 1');
    await button(page, 'Run and commit').click();

    await expect(panel(page, 'Results')).toShow(
      'The outcome is unknown. Any of the statements may have been committed.',
    );
    expect(await valueIn(member, 'counted')).toContain('101');
  });

  it('takes a backup without credentials, and restores it', async ({ cluster, page, logIn }) => {
    const member = cluster.member(1);
    await member.control('sql', `CREATE TABLE saved AS SELECT 'before' AS value`);
    const joinToken = await member.issueToken('not-in-backups');
    const { secret } = JSON.parse(Buffer.from(joinToken, 'base64').toString());
    await member.control('api-tokens', 'create', 'not-in-backups', '--scopes', 'viewer');
    await logIn({ scopes: 'backup,restore' });

    const started = page.waitForEvent('download');
    await button(page, 'Download a backup').click();
    const download = await started;
    const file = path.join(cluster.directory, download.suggestedFilename());
    await download.saveAs(file);
    await expect(panel(page, 'Back up')).toShow('The member has sent all');
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    expect(await member.log(Infinity)).not.toContain('MaxListenersExceededWarning');

    const bytes = await readFile(file);
    for (const text of [secret, 'not-in-backups', 'PRIVATE KEY']) {
      expect(bytes.includes(text), text).toBe(false);
    }
    await member.control('tokens', 'revoke', 'not-in-backups');
    await member.control('api-tokens', 'revoke', 'not-in-backups');
    await member.control('sql', `UPDATE saved SET value = 'after'`);
    const outcome = panel(page, 'Restore');

    await writeFile(`${file}.cut`, bytes.subarray(0, -500));
    await chooseBackup(page, `${file}.cut`);
    await expect(outcome.getByRole('alert')).toShow('truncated');

    await writeFile(`${file}.damaged`, Buffer.from(bytes).fill(7, 5000, 5010));
    await chooseBackup(page, `${file}.damaged`);
    await expect(page.getByRole('dialog')).toShow(/Nothing was restored.*checksum/);
    await button(page, 'Cancel').click();
    expect(await valueIn(member, 'saved')).toContain('after');

    await member.control('sql', 'CREATE TABLE unsaved (value)');
    await chooseBackup(page, file);
    await expect(page.getByRole('dialog')).toShow('all of their rows: unsaved');
    await confirmRestore(page);
    await expect(outcome).toShow(/Restored [\d,]+ rows/);
    expect(await valueIn(member, 'saved')).toContain('before');
  });

  it('names orphaned rows before and after a restore', async ({ cluster, page, logIn }) => {
    const member = cluster.member(1);
    const file = path.join(cluster.directory, 'absent.mcb');
    await member.control(
      'sql',
      `CREATE TABLE invited (token PRIMARY KEY REFERENCES core_token_records (name) ON DELETE CASCADE)`,
    );
    await member.issueToken('absent');
    await member.control('sql', `INSERT INTO invited VALUES ('absent')`);
    await member.control('backup', file);
    await member.control('tokens', 'revoke', 'absent');
    await logIn({ scopes: 'backup,restore' });
    const line = `delete 1 row of "invited" (token='absent')`;

    await chooseBackup(page, file);
    await expect(page.getByRole('dialog')).toShow(line);
    await confirmRestore(page);

    await expect(panel(page, 'Restore')).toShow(line);
  });
});
