/** The example's Items page, which a provider declares with `@ConsolePage()`. */
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import { it, visit } from '../support/harness.js';

const MARKUP = '<img src=x onerror=alert(1)> & 100%';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

describe("An application's page", () => {
  it('shows markup as text, and runs its actions', async ({ page, logIn }) => {
    await logIn();
    await visit(page, 'Items');
    const dialog = page.getByRole('dialog');

    await button(page, 'Add item').click();
    await dialog.getByLabel('Name').fill('x'.repeat(256));
    await page.keyboard.press('Enter');
    await expect(dialog.getByRole('alert')).toShow('The name must have at most 255 characters');
    await expect(page).toBeAccessible();
    await dialog.getByLabel('Name').fill(MARKUP);
    await page.keyboard.press('Enter');

    await button(page, MARKUP).click();
    await expect(dialog).toShow(MARKUP);
    expect(await page.getByRole('main').locator('img').count()).toBe(0);
    await button(page, 'Close').click();
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await button(page, `Delete ${MARKUP}`).click();
    await expect(dialog).toShow(/microctl sql "DELETE FROM items WHERE id = \d+"/);
    await button(page, 'Delete').click();
    await expect(page.getByText(/Deleted item \d+/)).toBeVisible();
    await expect(button(page, MARKUP)).not.toBeVisible();
  });

  it('searches and pages, and offers no action without its scope', async ({
    cluster,
    page,
    logIn,
  }) => {
    const query = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 51)
      INSERT INTO items (name) SELECT 'paged-' || i FROM n`;
    await cluster.member(1).request('POST', '/core/control/sql', { query });
    await logIn({ scopes: 'operator' });
    await visit(page, 'Items');
    const main = page.getByRole('main');

    await page.getByRole('searchbox').fill('PAGED');
    await expect(main).toShow('51 matches');
    await button(page, 'Next page').click();
    await expect(main).toShow('51–51 of 51');
    await button(page, 'paged-1').click();
    await expect(page.getByRole('dialog')).toShow('paged-1');
    await button(page, 'Close').click();
    expect(await page.getByRole('button', { name: /Add item|Rename|Delete/ }).count()).toBe(0);

    await page.getByRole('searchbox').fill('paged_');
    await expect(main).toShow('No matches');
  });
});
