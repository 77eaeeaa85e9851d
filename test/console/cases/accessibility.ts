/** The console with a screen reader, on a phone, and with a keyboard. */
import type { Locator } from 'playwright-core';
import { describe, expect } from 'vitest';
import { it, visit } from '../support/harness.js';
import { everyPage, headline, loaded } from '../support/pages.js';

/** More than the controls of any page. */
const MAX_TAB_STOPS = 60;

describe('Accessibility', () => {
  it('every page passes axe, fits a phone, and shows no error', async ({ page, logIn }) => {
    await logIn();

    const seen: string[] = [];
    for await (const name of everyPage(page)) {
      seen.push(name);
      expect.soft(await page.getByRole('alert').allInnerTexts(), name).toEqual([]);
      await expect.soft(page, name).toBeAccessible();
      await expect.soft(page, name).toFitPhone();
    }
    expect(seen).toEqual(
      expect.arrayContaining([
        'Overview',
        'Members',
        'Data',
        'Jobs',
        'Events: Audit log',
        'Access',
      ]),
    );
  });

  it('the dialogs of the Access page pass axe, and fit a phone', async ({ page, logIn }) => {
    await logIn({ name: 'carol' });
    await visit(page, 'Access');
    const dialog = page.getByRole('dialog');
    const check = async (title: string): Promise<void> => {
      await expect(dialog.getByRole('heading')).toShow(title);
      await expect.soft(page, title).toBeAccessible();
      await expect.soft(page, title).toFitPhone();
    };

    for (const { open, confirm, result } of [
      { open: 'Create login link', confirm: 'Create link', result: 'Login link for monitor' },
      { open: 'Create API token', confirm: 'Create token', result: 'API token monitor' },
    ]) {
      await page.getByRole('button', { name: open }).click();
      await dialog.getByLabel('Name').fill('monitor');
      await check('Create a');
      await dialog.getByRole('button', { name: confirm }).click();
      await check(result);
      await dialog.getByRole('button', { name: 'Close' }).click();
    }
    for (const name of ['Revoke the session of carol', 'Revoke the token monitor']) {
      await page.getByRole('button', { name }).click();
      await check(name);
      await dialog.getByRole('button', { name: 'Cancel' }).click();
    }
  });

  it('a phone reaches the pages through the menu', async ({ page, logIn }) => {
    await logIn();
    await page.setViewportSize({ width: 390, height: 844 });
    await expect(page.getByRole('link', { name: 'Members' })).not.toBeVisible();

    await page.getByRole('button', { name: 'Menu' }).click();
    await expect(page).toBeAccessible();
    await visit(page, 'Members');
    await loaded(page);
    await expect(page.getByRole('link', { name: 'Members' })).not.toBeVisible();
    await expect(page).toBeAccessible();
  });

  it('a keyboard alone logs in, navigates, and creates and revokes a join token', async ({
    cluster,
    page,
  }) => {
    const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
    await page.goto(await cluster.loginLink(cluster.member(1)));
    await activate(button('Log in'));
    await expect(headline(page)).toShow('3 of 3');
    await activate(page.getByRole('link', { name: 'Members' }));
    await activate(button('Add member'));

    await expect.poll(() => hasFocus(page.getByRole('dialog').getByLabel('Name'))).toBe(true);
    await page.keyboard.type('by-keyboard\n');
    await expect(page.getByRole('dialog')).toShow('Waiting for by-keyboard to join');
    await page.keyboard.press('Escape');
    await expect.poll(() => hasFocus(button('Add member'))).toBe(true);

    await activate(button('Revoke the token for by-keyboard'));
    await expect(page.getByRole('dialog')).toShow('microctl tokens revoke by-keyboard');
    await expect(page).toBeAccessible();
    await activate(button('Revoke token'));
    await expect(page.getByText('Revoked the token for by-keyboard')).toBeVisible();
  });
});

function hasFocus(element: Locator): Promise<boolean> {
  return element.evaluate((node) => node.matches(':focus'));
}

/** Presses Tab until the element has the focus, checks that the focus is visible, and presses Enter. */
async function activate(element: Locator): Promise<void> {
  const { keyboard } = element.page();
  for (let stops = 0; !(await hasFocus(element)); stops += 1) {
    if (stops === MAX_TAB_STOPS) throw new Error(`The Tab key does not reach ${element}`);
    await keyboard.press('Tab');
  }
  const outline = await element.evaluate((node) => getComputedStyle(node).outlineStyle);
  expect(outline, `the outline of ${element}`).not.toBe('none');
  await keyboard.press('Enter');
}
