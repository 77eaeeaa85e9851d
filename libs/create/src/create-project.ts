/** Writes and installs a project, or leaves the file system as it was. */
import { mkdir, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CreateError } from './create-error.js';
import { addPackages, VENDOR, type PackageOptions } from './packages.js';
import { checkProjectName } from './project-name.js';
import { run } from './run.js';
import { renderTemplate } from './template.js';

export interface ProjectOptions extends PackageOptions {
  /** The absolute path of a folder that is empty or does not exist. */
  readonly directory: string;
  readonly name: string;
  /** The folder of the template. */
  readonly template: string;
  readonly install: boolean;
}

export async function createProject(options: ProjectOptions): Promise<void> {
  const { directory, name, signal, log } = options;
  checkProjectName(name);
  const files = await renderTemplate(options.template, name);
  const firstCreated = await makeEmptyFolder(directory);
  try {
    log(`Creating ${name} in ${directory}`);
    for (const { path, text, isExecutable } of files) {
      const target = join(directory, path);
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, text, { flag: 'wx', mode: isExecutable ? 0o777 : 0o666 });
    }
    await addPackages(directory, options);
    if (options.install) await install(options);
    signal.throwIfAborted();
  } catch (error) {
    const written = files.map(({ path }) => path.replace(/\/.*/, ''));
    for (const entry of new Set([...written, VENDOR, 'node_modules', 'package-lock.json'])) {
      await rm(join(directory, entry), { recursive: true, force: true, maxRetries: 5 });
    }
    if (firstCreated !== undefined) await removeEmptyFolders(directory, firstCreated);
    throw error;
  }
}

/** @returns the outermost folder that had to be created, if any */
async function makeEmptyFolder(directory: string): Promise<string | undefined> {
  let firstCreated: string | undefined;
  let entries: string[];
  try {
    firstCreated = await mkdir(directory, { recursive: true });
    entries = await readdir(directory);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const reason = code === 'EEXIST' ? 'it is a file' : message;
    throw new CreateError(`Cannot create ${directory}: ${reason}. Choose another folder.`, {
      cause,
    });
  }
  if (entries.length > 0) {
    throw new CreateError(
      `${directory} is not empty: it contains ${entries[0]}. Choose a new or empty folder.`,
    );
  }
  return firstCreated;
}

/** Removes `directory` and its parents up to `outermost`. Keeps those in which another program has put a file. */
async function removeEmptyFolders(directory: string, outermost: string): Promise<void> {
  for (let folder = directory; folder.startsWith(outermost); folder = dirname(folder)) {
    await rmdir(folder).catch(() => undefined);
  }
}

async function install({ directory, signal, log }: ProjectOptions): Promise<void> {
  log('Installing its dependencies');
  // `--prefix` keeps npm out of a surrounding workspace, and `--include` overrides NODE_ENV=production.
  const args = ['install', '--prefix', directory, '--include=dev', '--no-audit', '--no-fund'];
  if (!(await run('npm', args, { cwd: directory, signal }))) {
    throw new CreateError(
      '"npm install" failed, so the project was not created. To create it without installing, pass --no-install.',
    );
  }
}
