/** What a customer of the DNS example does on the setup page and in the console. */
import type { Browser, Page } from 'playwright-core';

export const PASSWORD = 'correct horse battery';

export async function openPage(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(120_000);
  await page.goto(url);
  return page;
}

export const click = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

export async function logIn(page: Page): Promise<void> {
  await page.getByLabel('Name', { exact: true }).fill('alice');
  await page.getByLabel('Password').fill(PASSWORD);
  await click(page, 'Log in');
  await page.getByRole('navigation').first().waitFor();
}

export async function createCluster(page: Page): Promise<void> {
  await page.getByLabel('Administrator').fill('alice');
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
  await page.getByLabel('Repeat the password').fill(PASSWORD);
  await click(page, 'Create cluster');
}

/** @param name replaces the name that the page proposes */
export async function startJoin(page: Page, token: string, name?: string): Promise<void> {
  await click(page, 'Join a cluster');
  if (name !== undefined) await page.getByLabel('Name of this machine').fill(name);
  await page.getByRole('textbox', { name: 'Join token' }).fill(token);
  await click(page, 'Join cluster');
}

export async function setVirtualAddress(page: Page, address: string): Promise<void> {
  await click(page, 'Set virtual address');
  await page.getByLabel('Address', { exact: true }).fill(address);
  await page.getByLabel('No other device uses this address').check();
  await click(page, 'Set address');
}
