/** Reads the template, and fills in the project's name and the timestamp of its first migration. */
import { readFile, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const PLACEHOLDER = '__name__';
/** A restore tells applications apart by the timestamps of their migrations, so each project needs its own. */
const TIMESTAMP_PLACEHOLDER = '1700000000000';

export interface ProjectFile {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
  readonly isExecutable: boolean;
}

/** A leading underscore in a file's name becomes a dot, because npm omits files such as `.gitignore` from a package. */
export async function renderTemplate(template: string, name: string): Promise<ProjectFile[]> {
  const timestamp = String(Date.now());
  const fill = (text: string): string =>
    text.replaceAll(TIMESTAMP_PLACEHOLDER, timestamp).replaceAll(PLACEHOLDER, name);
  const files: ProjectFile[] = [];
  for (const path of (await readdir(template, { recursive: true })).sort()) {
    const source = join(template, path);
    const stats = await stat(source);
    if (!stats.isFile()) continue;
    files.push({
      path: fill(path).replaceAll(/(?<=^|\/)_/g, '.'),
      text: fill(await readFile(source, 'utf8')),
      isExecutable: (stats.mode & 0o100) !== 0,
    });
  }
  return files;
}
