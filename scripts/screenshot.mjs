/**
 * Takes the README's screenshot of the console, on three real members under load: `npm run screenshot`.
 *
 *   --seconds N     how long the load runs before the screenshot. Default: 900, which fills the charts
 *   --output FILE   default: docs/images/console.png
 */
import { randomUUID } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findChromium, launchChromium, NO_CHROMIUM } from './browser.mjs';
import { build } from './build.mjs';
import { createMembers } from './demo/members.mjs';
import { callersPath, optionsOf, runScript } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { root, setUp } from './setup.mjs';

const VIEWPORT = { width: 1200, height: 680 };
/** The pause between two writes on one member varies within these limits, so that the charts are not flat. */
const PAUSE_MS = { min: 10, max: 40 };
const WAVE_MS = 180_000;

async function main() {
  const flags = optionsOf(import.meta.filename, {
    seconds: { type: 'string', default: '900' },
    output: { type: 'string', default: join(root, 'docs/images/console.png') },
  });
  if (!/^[1-9]\d{0,3}$/.test(flags.seconds)) {
    throw new Error(`--seconds must be a whole number from 1 to 9999, not "${flags.seconds}"`);
  }
  if ((await findChromium()) === undefined) throw new Error(NO_CHROMIUM);
  await setUp({ embedded: false });
  await build();

  const { directory } = openScratch('screenshot');
  const members = await createMembers(directory, { single: false, withConsole: true });
  await form(members);
  console.log(`Writing to three members for ${flags.seconds} s`);
  const end = AbortSignal.timeout(Number(flags.seconds) * 1000);
  await Promise.all(members.map((member) => write(member, end)));
  const file = callersPath(flags.output);
  await capture(await members[0].loginLink('--name', 'admin'), file);
  console.log(`Wrote ${file}`);
}

async function form(members) {
  const [first, ...joiners] = members;
  await Promise.all(members.map((member) => member.start()));
  await first.control('init', first.name, first.address, '--bootstrap');
  for (const joiner of joiners) {
    await joiner.join((await first.control('tokens', 'add', joiner.name)).trim());
  }
}

async function write(member, end) {
  while (!end.aborted) {
    await member.overSocket('POST', '/1.0/items', { name: randomUUID() });
    const level = (1 + Math.sin((2 * Math.PI * performance.now()) / WAVE_MS)) / 2;
    await sleep(PAUSE_MS.min + level * (PAUSE_MS.max - PAUSE_MS.min));
  }
}

async function capture(link, file) {
  const browser = await launchChromium();
  try {
    const page = await browser.newPage({ viewport: VIEWPORT, locale: 'en-US' });
    await page.goto(link);
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByText('One more can fail').waitFor();
    await page.getByRole('link', { name: 'Jobs' }).waitFor();
    await page.locator('canvas').first().waitFor();
    await mkdir(dirname(file), { recursive: true });
    await page.screenshot({ path: file, animations: 'disabled' });
  } finally {
    await browser.close();
  }
}

await runScript(main);
// Exiting kills the members and removes their folder.
process.exit();
