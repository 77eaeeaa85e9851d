/** Proves that the checks of the harness detect what they look for. */
import { describe, expect } from 'vitest';
import { accessibilityViolations } from '../support/accessibility.js';
import { it } from '../support/harness.js';
import { watchForFaults } from '../support/page-faults.js';

const FAULTY_PAGE = `<!doctype html><html lang="en"><title>Faults</title>
  <style>@media (prefers-color-scheme: dark) { h1 { color: #eee } }</style>
  <main><h1>${'Wide'.repeat(20)}</h1><button></button><img alt="" src="/logo.png"></main>
  <script>fetch('http://127.0.0.1:2/').catch(() => {}); throw new Error('on purpose');</script>`;

describe('The harness', () => {
  it('detects each fault of a faulty page', async ({ browser }) => {
    await using profile = await browser.newContext();
    const faults = await watchForFaults(profile);
    const headers = { 'content-type': 'text/html', 'content-security-policy': "img-src 'none'" };
    // Every request is answered here, so none leaves the browser.
    await profile.route('**', (route) => route.fulfill({ headers, body: FAULTY_PAGE }));
    const page = await profile.newPage();
    await page.goto('http://127.0.0.1/');

    await expect
      .poll(() => faults)
      .toEqual(
        expect.arrayContaining([
          expect.stringContaining('Uncaught: Error: on purpose'),
          expect.stringContaining('Violation of img-src'),
          'Request to another host: http://127.0.0.1:2/',
        ]),
      );
    expect(await accessibilityViolations(page)).toEqual([
      expect.stringContaining('button-name (light)'),
      expect.stringContaining('color-contrast (dark)'),
    ]);
    await expect(page).not.toFitPhone();
  });
});
