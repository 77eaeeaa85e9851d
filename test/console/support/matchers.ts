/** Assertions about pages and their elements. Those about an element wait until they hold. Await all of them. */
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { accessibilityViolations } from './accessibility.js';

declare module 'vitest' {
  interface Matchers {
    /** The element is visible. With `not`, it is hidden or absent. */
    toBeVisible(): Promise<void>;
    /** The element is visible and contains the text. */
    toShow(text: string | RegExp): Promise<void>;
    /** The page passes axe in both themes. */
    toBeAccessible(): Promise<void>;
    /** The page needs no horizontal scrolling on a phone that is 390 px wide. */
    toFitPhone(): Promise<void>;
  }
}

const PHONE = { width: 390, height: 844 };

async function becomesVisible(locator: Locator, isNot: boolean) {
  await locator.waitFor({ state: isNot ? 'hidden' : 'visible' });
  return { pass: !isNot, message: () => '' };
}

expect.extend({
  toBeVisible(locator: Locator) {
    return becomesVisible(locator, this.isNot);
  },
  toShow(locator: Locator, text: string | RegExp) {
    return becomesVisible(locator.filter({ hasText: text }), this.isNot);
  },
  async toBeAccessible(page: Page) {
    const violations = await accessibilityViolations(page);
    return { pass: violations.length === 0, message: () => violations.join('\n\n') };
  },
  async toFitPhone(page: Page) {
    const before = page.viewportSize();
    await page.setViewportSize(PHONE);
    // Resize observers run before the next frame is painted, so the layout is final in the frame after it.
    const width = await page.evaluate<number>(`new Promise((resolve) =>
      requestAnimationFrame(() => requestAnimationFrame(() => resolve(document.documentElement.scrollWidth))))`);
    if (before) await page.setViewportSize(before);
    return { pass: width <= PHONE.width, message: () => `${page.url()} is ${width} px wide` };
  },
});
