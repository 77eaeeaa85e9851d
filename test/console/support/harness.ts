/** The `it` of the browser tests. The tests of one file share a cluster and a browser. See ../DESIGN.md. */
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { findChromium, launchChromium } from '../../../scripts/browser.mjs';
import { TOOLS_ARE_REQUIRED } from '../../support/ci-tool.js';
import type { Daemon } from '../../support/daemon.js';
import { ConsoleCluster, type LoginOptions } from './cluster.js';
import './matchers.js';
import { watchForFaults } from './page-faults.js';

/** A generous timeout for each action and assertion. It only delays failures. */
const TIMEOUT_MS = Number(process.env['BROWSER_TIMEOUT_MS'] ?? 60_000);
const canRun = TOOLS_ARE_REQUIRED || (await findChromium()) !== undefined;

interface Fixtures {
  cluster: ConsoleCluster;
  browser: Browser;
  /** A new browser profile. The test fails if one of its pages has a fault (see `page-faults.ts`). */
  profile: BrowserContext;
  /** An empty tab of that profile. */
  page: Page;
  /** Logs `page` in with a link from `microctl console`, on `c1` by default. */
  logIn: (options?: LoginOptions & { member?: Daemon }) => Promise<void>;
}

/* oxlint-disable no-empty-pattern -- Vitest reads a fixture's dependencies from its destructuring pattern. */
export const it = test
  .extend<Fixtures>({
    cluster: [
      async ({}, use) => {
        await using cluster = await ConsoleCluster.form();
        await use(cluster);
      },
      { scope: 'file' },
    ],
    browser: [
      async ({}, use) => {
        await using browser = await launchChromium();
        await use(browser);
      },
      { scope: 'file' },
    ],
    profile: async ({ browser, task, onTestFinished }, use) => {
      await using profile = await browser.newContext({
        ignoreHTTPSErrors: true,
        viewport: { width: 1280, height: 800 },
        locale: 'en-US',
        timezoneId: 'UTC',
        reducedMotion: 'reduce',
      });
      profile.setDefaultTimeout(TIMEOUT_MS);
      const faults = await watchForFaults(profile);
      onTestFinished(() => expect(faults).toEqual([]));
      await use(profile);
      if (task.result?.state === 'fail') await printPages(profile);
    },
    page: async ({ profile }, use) => {
      await use(await profile.newPage());
    },
    logIn: async ({ cluster, page }, use) => {
      await use(async ({ member = cluster.member(1), ...options } = {}) => {
        await redeem(page, await cluster.loginLink(member, options));
      });
    },
  })
  .runIf(canRun);

/** Opens a login link, confirms it, and waits for the console. */
export async function redeem(page: Page, link: string): Promise<void> {
  await page.goto(link);
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByRole('navigation').first().waitFor();
}

/** Follows a link of the navigation, and waits for the page's heading. */
export async function visit(page: Page, name: string): Promise<void> {
  await page.getByRole('navigation').getByRole('link', { name }).click();
  await page.getByRole('heading', { name, level: 1 }).waitFor();
}

async function printPages(profile: BrowserContext): Promise<void> {
  for (const page of profile.pages()) {
    const content = await page.locator('body').ariaSnapshot().catch(String);
    console.log(`--- ${page.url()}\n${content}`);
  }
}
