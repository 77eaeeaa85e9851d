/** Makes a project depend on our packages: on versions in the registry, or on tarballs that it keeps in `vendor`. */
import { existsSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateError } from './create-error.js';
import type { Origin } from './origin.js';
import { run } from './run.js';

export const VENDOR = 'vendor';
const ENGINES = ['arm64', 'x64'].map((arch) => `@microcluster/engine-linux-${arch}`);

type Dependencies = Record<string, string>;

interface Manifest {
  dependencies: Dependencies;
  devDependencies: Dependencies;
  optionalDependencies?: Dependencies;
  allowScripts?: Record<string, boolean>;
}

export interface PackageOptions {
  readonly origin: Origin;
  /** The version of all our packages. */
  readonly version: string;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/** Replaces the template's placeholder versions in the manifest of the project in `directory`. */
export async function addPackages(directory: string, options: PackageOptions): Promise<void> {
  const { origin, version } = options;
  const path = join(directory, 'package.json');
  const manifest = JSON.parse(await readFile(path, 'utf8')) as Manifest;

  if (process.platform === 'darwin') {
    // macOS has only the embedded engine. npm 12 blocks an install script that is not listed.
    const entries = Object.entries({ ...manifest.devDependencies, sqlite3: '^6.0.1' });
    manifest.devDependencies = Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
    manifest.allowScripts = { sqlite3: true };
  }
  if (origin.kind === 'registry') {
    // The packages require each other in exactly the same version. `@microcluster/dqlite` brings the engine.
    for (const [list, name] of ourPackages(manifest)) list[name] = version;
  } else if (origin.kind === 'tarballs') {
    await vendor(origin.directory, directory, manifest, options);
  } else {
    await withPacked(origin.directory, options, (tarballs) =>
      vendor(tarballs, directory, manifest, options),
    );
  }
  await writeFile(path, `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function ourPackages(manifest: Manifest): [Dependencies, string][] {
  const { dependencies, devDependencies, optionalDependencies = {} } = manifest;
  return [dependencies, devDependencies, optionalDependencies].flatMap((list) =>
    Object.keys(list)
      .filter((name) => name.startsWith('@microcluster/'))
      .map((name): [Dependencies, string] => [list, name]),
  );
}

/** Copies the tarballs into the project, so that `npm ci` works in a checkout or an image of the project alone. */
async function vendor(
  tarballs: string,
  directory: string,
  manifest: Manifest,
  { version, log }: PackageOptions,
): Promise<void> {
  const fileOf = (name: string): string => `${name.slice(1).replace('/', '-')}-${version}.tgz`;
  const engines = ENGINES.filter((name) => existsSync(join(tarballs, fileOf(name))));
  // A required engine would make the installation fail on every other platform.
  manifest.optionalDependencies = Object.fromEntries(engines.map((name) => [name, version]));
  await mkdir(join(directory, VENDOR));
  for (const [list, name] of ourPackages(manifest)) {
    const file = fileOf(name);
    if (!existsSync(join(tarballs, file))) {
      throw new CreateError(
        `${tarballs} has no ${file}. Write the packages with "npm run pack -- DIR" in a clone, and pass --packages DIR.`,
      );
    }
    await copyFile(join(tarballs, file), join(directory, VENDOR, file));
    list[name] = `file:${VENDOR}/${file}`;
  }
  if (!engines.includes(`@microcluster/engine-linux-${process.arch}`)) {
    log(
      `Warning: The project has no engine for Linux on ${process.arch}. There it cannot form a cluster, ` +
        'and cannot be bundled or built as an image. To add an engine, run "npm run pack -- DIR" in a clone on Linux, ' +
        'copy the engine from DIR to vendor, and run "npm install --save-optional ./vendor/microcluster-engine-*.tgz".',
    );
  }
}

async function withPacked(
  clone: string,
  { signal, log }: PackageOptions,
  use: (tarballs: string) => Promise<void>,
): Promise<void> {
  log(`Packing the packages of ${clone}`);
  const tarballs = await mkdtemp(join(tmpdir(), 'microcluster-packages-'));
  try {
    const args = ['scripts/pack.mjs', tarballs];
    if (!(await run(process.execPath, args, { cwd: clone, signal, quiet: true }))) {
      throw new CreateError(
        `Cannot pack the packages. Run "npm run pack -- DIR" in ${clone}, and then pass --packages DIR.`,
      );
    }
    await use(tarballs);
  } finally {
    await rm(tarballs, { recursive: true, force: true });
  }
}
