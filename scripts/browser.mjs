/** Finds and starts Chromium, for the console's tests and its screenshot. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { findProgram } from './ci-tools/cache.mjs';
import { root } from './setup.mjs';

export const NO_CHROMIUM =
  'Chromium is missing. Run `node scripts/ci-tools.mjs chromium`, or set CHROMIUM to the path of the browser.';

/** Playwright already disables background networking. With these flags, no host name resolves either. */
const OFFLINE = ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server'];

/**
 * Looks in the variable `CHROMIUM`, then in the cache of `ci-tools.mjs`, then on the `PATH`.
 *
 * @returns {Promise<string | undefined>}
 */
export async function findChromium() {
  const onPath = (process.env['PATH'] ?? '').split(delimiter).map((dir) => join(dir, 'chromium'));
  return (
    process.env['CHROMIUM'] || (await findProgram(root, 'chromium')) || onPath.find(existsSync)
  );
}

/**
 * Starts a headless browser that can reach only 127.0.0.1.
 *
 * @returns {Promise<import('playwright-core').Browser>}
 */
export async function launchChromium() {
  const executablePath = await findChromium();
  if (executablePath === undefined) throw new Error(NO_CHROMIUM);
  // Imported here because a script loads this file before the packages are installed.
  const { chromium } = await import('playwright-core');
  return chromium.launch({ executablePath, args: [...OFFLINE, '--disable-gpu', '--disable-quic'] });
}
