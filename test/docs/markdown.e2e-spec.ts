/** Checks the form of every Markdown file of the repository. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';

function markdownFiles(folder = ''): string[] {
  return readdirSync(join(REPOSITORY, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return path.endsWith('.md') ? [path] : [];
    return /^(?:\..*|node_modules|dist|build)$/.test(entry.name) ? [] : markdownFiles(path);
  });
}

const read = (path: string) => readFileSync(join(REPOSITORY, path), 'utf8');
const FILES = markdownFiles();

/** A pipe separates cells even in a code span, unless it is escaped. */
function unevenRows(markdown: string): string[] {
  const cells = (row: string) => row.split(/(?<!\\)\|/).length;
  const tables = markdown.replaceAll(/^```.*?^```$/gms, '').match(/(?:^ *\|.*\n)+/gm) ?? [];
  return tables.flatMap((table) => {
    const [header, ...rows] = table.trimEnd().split('\n');
    return rows.filter((row) => cells(row) !== cells(header));
  });
}

it("every table row has its header's number of cells", () => {
  expect(FILES).toContain('CONTRIBUTING.md');
  expect(FILES.flatMap((path) => unevenRows(read(path)).map((row) => `${path}: ${row}`))).toEqual(
    [],
  );
});

it('notices a missing and an extra cell', () => {
  const table = '| a | b |\n| - | - |\n| 1 |\n| `1 \\| 2` | 3 |\n| `1 | 2` | 3 |\n';

  expect(unevenRows(table)).toEqual(['| 1 |', '| `1 | 2` | 3 |']);
});

it('the manual names versions, and no commit', () => {
  const pages = FILES.filter((path) => /^(?:README|docs\/|libs\/\w+\/README)/.test(path));

  expect(pages.filter((path) => /`(?=\w*[a-f])(?=\w*\d)[\da-f]{7,8}`/.test(read(path)))).toEqual(
    [],
  );
});
