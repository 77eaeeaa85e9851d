/** Finds the project's source code, which a Nest monorepo spreads over several folders. */
import { readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { z } from 'zod';

const nestProject = z
  .object({ type: z.string(), root: z.string(), sourceRoot: z.string() })
  .partial();
const nestSchema = nestProject.extend({ projects: z.record(z.string(), nestProject).default({}) });

/** Paths are relative to the project. */
export interface SourceFolders {
  /** The folder of the daemon's application. */
  readonly application: string;
  readonly libraries: readonly string[];
  /** Also includes the other applications, such as a command line. */
  readonly all: readonly string[];
}

/** @param main the compiled main file, whose path contains the `root` of its application */
export function sourceFolders(project: string, main: string): SourceFolders {
  const { projects, ...defaultProject } = readNestSettings(project);
  const found = [...Object.values(projects), defaultProject].flatMap(({ sourceRoot, ...rest }) => {
    const folder = relative(project, resolve(project, sourceRoot ?? '.'));
    // Skip a folder that contains the build's output, which would start the next build.
    const isSource = !/^(\.\.(\/|$)|$)/.test(folder) && !isInside(folder, main);
    return isSource ? [{ ...rest, folder }] : [];
  });
  const libraries = found.filter(({ type }) => type === 'library');
  const own = found.find(({ root }) => root !== undefined && main.includes(join('/', root, '/')));
  return {
    application: (own ?? found.find(({ type }) => type === undefined))?.folder ?? 'src',
    libraries: libraries.map(({ folder }) => folder),
    all: [...new Set(['src', ...found.map(({ folder }) => folder)])],
  };
}

/** Whether `path` is `folder` or below it. */
export function isInside(folder: string, path: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}

function readNestSettings(project: string): z.infer<typeof nestSchema> {
  try {
    return nestSchema.parse(JSON.parse(readFileSync(join(project, 'nest-cli.json'), 'utf8')));
  } catch {
    return { projects: {} }; // the file is optional, and `nest build` reports an invalid one
  }
}
