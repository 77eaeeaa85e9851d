/** Reads the bug reports in `upstream/`. */
import { appendFile, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

const FOLDER = join(import.meta.dirname, '../upstream');

export interface Report {
  /** Also the name of its patch. */
  readonly name: string;
  /** The file of upstream's tests to which `code` is appended. */
  readonly file: string;
  readonly code: string;
  readonly program: string;
  readonly test: string;
  readonly diff: string;
}

async function readReport(name: string): Promise<Report> {
  const text = await readFile(join(FOLDER, `${name}.md`), 'utf8');
  const find = (pattern: RegExp): string => {
    const found = pattern.exec(text)?.[1];
    if (found === undefined) throw new Error(`The report ${name} does not match ${pattern}`);
    return found;
  };
  return {
    name,
    file: find(/^Append this test to `(.+)`/m),
    code: find(/^```c\n(.*?)^```/ms),
    program: find(/^make (\S+) &&/m),
    test: find(/^make .* (\S+)$/m),
    diff: find(/^```diff\n(.*?)^```/ms),
  };
}

export const REPORTS = await Promise.all(
  (await readdir(FOLDER))
    .filter((file) => file !== 'README.md')
    .map((file) => readReport(file.replace(/\.md$/, ''))),
);

export function addReproduction(tree: string, { file, code }: Report): Promise<void> {
  return appendFile(join(tree, file), `\n${code}`);
}
