/** Reads the template, and fills in the project's name. */
import { readFile, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const PLACEHOLDER = '__name__';

export interface ProjectFile {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
  readonly isExecutable: boolean;
}

/** A leading underscore in a file's name becomes a dot, because npm omits files such as `.gitignore` from a package. */
export async function renderTemplate(template: string, name: string): Promise<ProjectFile[]> {
  const files: ProjectFile[] = [];
  for (const path of (await readdir(template, { recursive: true })).sort()) {
    const source = join(template, path);
    const stats = await stat(source);
    if (!stats.isFile()) continue;
    files.push({
      path: path.replaceAll(PLACEHOLDER, name).replaceAll(/(?<=^|\/)_/g, '.'),
      text: (await readFile(source, 'utf8')).replaceAll(PLACEHOLDER, name),
      isExecutable: (stats.mode & 0o100) !== 0,
    });
  }
  return files;
}
