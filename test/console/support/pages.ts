/** Finds the pages of the console through its navigation, so that a new page is tested without a change here. */
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { visit } from './harness.js';

/** The Overview's summary, such as "3 of 3 members online. One more can fail." */
export function headline(page: Page): Locator {
  return page.getByRole('region', { name: 'Cluster status' }).getByRole('status');
}

/** The banner that every page shows while the database is unavailable. */
export function databaseBanner(page: Page): Locator {
  return page.getByRole('region', { name: 'Database status' });
}

export async function expectUsable(page: Page): Promise<void> {
  await loaded(page);
  await expect.soft(page).toBeAccessible();
  await expect.soft(page).toFitPhone();
}

/** Removes an offline member, and returns the dialog that lets its replacement join. */
export async function startReplacement(page: Page, name: string): Promise<Locator> {
  await visit(page, 'Members');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: `Remove ${name}` }).click();
  await expect(dialog).toShow(`The automatic backups on ${name} are deleted`);
  await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
  await dialog.getByRole('button', { name: 'Remove member' }).click();
  await dialog.getByRole('button', { name: `Replace ${name}` }).click();
  return dialog;
}

/** Waits until no panel is loading. */
export async function loaded(page: Page): Promise<void> {
  await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
}

/** Opens each page and each of its tabs, and yields its name when it has loaded. */
export async function* everyPage(page: Page): AsyncGenerator<string> {
  const links = page.getByRole('navigation', { name: 'Pages' }).getByRole('link');
  const tabs = page.getByRole('main').getByRole('navigation').getByRole('link');
  // The member lists the optional pages, so they appear later than the others.
  await links.filter({ hasText: 'Jobs' }).waitFor();
  for (const name of await links.allInnerTexts()) {
    await open(links.getByText(name, { exact: true }), links);
    yield name;
    const others = await tabs.and(page.locator(':not([aria-current])')).allInnerTexts();
    for (const tab of others) {
      await open(tabs.filter({ hasText: tab }).first(), tabs);
      yield `${name}: ${tab}`;
    }
  }
}

async function open(link: Locator, siblings: Locator): Promise<void> {
  const page = link.page();
  const hasText = await link.innerText();
  await link.click();
  await siblings.and(page.locator('[aria-current]')).filter({ hasText }).waitFor();
  await loaded(page);
}
