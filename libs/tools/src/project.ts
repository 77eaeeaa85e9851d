/** The application that a command works on. */
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { z } from 'zod';
import { ToolError } from './tool-error.js';

const manifestSchema = z.looseObject({
  name: z.string().min(1).optional(),
  version: z.string().optional(),
  description: z.string().optional(),
  scripts: z.record(z.string(), z.string()).default({}),
});

/** `bundle` and `deb` validate these settings. The other commands ignore an invalid one. */
const programsSchema = z.object({
  main: z.string().catch('dist/main.js'),
  cli: z.string().catch('dist/cli.js'),
});

export interface Project {
  /** The absolute path of the folder that holds `package.json`. */
  readonly directory: string;
  /** The package name without its scope, or the folder's name if the package has none. */
  readonly name: string;
  readonly manifest: z.infer<typeof manifestSchema>;
  /** The compiled files of the daemon and of its command line, relative to the project. */
  readonly programs: z.infer<typeof programsSchema>;
}

/** @throws {ToolError} if the folder has no valid `package.json` */
export async function readProject(directory: string = process.cwd()): Promise<Project> {
  const path = join(directory, 'package.json');
  let json: unknown;
  try {
    json = JSON.parse(legacyHookDecode(await readFile(path)));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new ToolError(
      code === 'ENOENT'
        ? `${directory} has no package.json. Run this command in the project's folder.`
        : `Cannot read ${path}: ${message}`,
      { cause: error },
    );
  }
  const { data: manifest, error } = manifestSchema.safeParse(json);
  if (error) throw new ToolError(`${path} is invalid:\n${z.prettifyError(error)}`);
  return {
    directory,
    name: manifest.name?.replace(/^@[^/]+\//, '') ?? basename(directory),
    manifest,
    programs: programsSchema.catch(programsSchema.parse({})).parse(manifest['microcluster']),
  };
}
