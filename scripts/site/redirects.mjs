/** Keeps the links to moved pages and sections working. `moved-pages.txt` lists them. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';

const urlOf = (link) => `/${link.replace('README.md', 'index.md').replace('.md', '.html')}`;

/** @type {Readonly<Record<string, string>>} */
export const MOVED = Object.fromEntries(
  fs
    .readFileSync(join(import.meta.dirname, 'moved-pages.txt'), 'utf8')
    .split('\n')
    .filter((line) => /^\w/.test(line))
    .map((line) => line.trim().split(/ +/).map(urlOf)),
);

/**
 * Follows the moves of a page or a section. The browser gets this function as text, so it can use no outer variable.
 *
 * @type {(moved: Readonly<Record<string, string>>, url: string) => string}
 */
export function currentUrl(moved, url) {
  const [path, anchor] = url.split('#');
  if (moved[url]) return currentUrl(moved, moved[url]);
  if (!moved[path]) return url;
  return currentUrl(moved, `${moved[path].split('#')[0]}#${anchor}`);
}

/** Every page loads this script, because a section can move out of a page that still exists. */
export const SCRIPT = '/redirect.js';

/**
 * Writes the script, and a page in place of each moved one.
 *
 * @type {(site: string) => void}
 */
export function writeRedirects(site) {
  fs.writeFileSync(
    join(site, SCRIPT),
    `{
const url = location.pathname.replace(/[/]$/, '/index').replace(/(?<!html)$/, '.html') + location.hash;
const target = (${currentUrl})(${JSON.stringify(MOVED)}, url);
if (target !== url) location.replace(target);
}`,
  );
  for (const page of Object.keys(MOVED).filter((url) => !url.includes('#'))) {
    fs.mkdirSync(dirname(join(site, page)), { recursive: true });
    fs.writeFileSync(
      join(site, page),
      `<!doctype html><title>Moved</title><link rel="icon" href="data:,"><script src="${SCRIPT}"></script>
<a href="${currentUrl(MOVED, page)}">This page has moved.</a>`,
      { flag: 'wx' },
    );
  }
}
