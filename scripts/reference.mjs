/**
 * Generates the reference pages and a report of each package's exports from the sources: `npm run docs`. With
 * `--check`, it only lists the files that are out of date.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { format } from 'oxfmt';
import { apiReports } from './reference/api.mjs';
import { commandsPage } from './reference/commands.mjs';
import { daemonArgsPage } from './reference/daemon-args.mjs';
import { designNotesPage } from './reference/design-notes.mjs';
import { errorsPage } from './reference/errors.mjs';
import { hooksPage } from './reference/hooks.mjs';
import { managementServerPage } from './reference/scopes.mjs';

export const root = dirname(import.meta.dirname);

/** The expected content of each generated file, by path. */
export async function referencePages() {
  const pages = {
    'docs/contributing/design-notes.md': designNotesPage(root),
    'docs/microctl.md': await commandsPage(root),
    'docs/reference/daemon-args.md': await daemonArgsPage(root),
    'docs/reference/errors.md': await errorsPage(root),
    'docs/reference/hooks.md': await hooksPage(root),
    'docs/reference/management-server.md': await managementServerPage(root),
  };
  const style = JSON.parse(await readFile(join(root, '.oxfmtrc.json'), 'utf8'));
  const formatted = Object.entries(pages).map(async ([path, text]) => {
    const { code, errors } = await format(path, text, style);
    if (errors.length > 0) throw new Error(`${path}: ${errors[0].message}`);
    return [path, code];
  });
  return { ...Object.fromEntries(await Promise.all(formatted)), ...(await apiReports(root)) };
}

/** The paths of the generated files that differ from those in the repository. */
export async function outdatedPages() {
  const pages = Object.entries(await referencePages());
  const texts = await Promise.all(
    pages.map(([path]) => readFile(join(root, path), 'utf8').catch(() => '')),
  );
  return pages.flatMap(([path, text], at) => (texts[at] === text ? [] : [path]));
}

if (process.argv[1] === import.meta.filename) {
  if (process.argv.includes('--check')) {
    const outdated = await outdatedPages();
    for (const path of outdated) console.error(`${path} is not up to date; run npm run docs`);
    process.exitCode = outdated.length === 0 ? 0 : 1;
  } else {
    for (const [path, text] of Object.entries(await referencePages())) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await writeFile(join(root, path), text);
    }
  }
}
