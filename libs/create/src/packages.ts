/** Makes a project depend on our packages: on versions in the registry, or on tarballs that it keeps in `vendor`. */
import { existsSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateError } from './create-error.js';
import type { Origin } from './origin.js';
import { run } from './run.js';

export const VENDOR = 'vendor';
const OWN_ENGINE = `@microcluster/engine-${process.platform}-${process.arch}`;

type Dependencies = Record<string, string>;

interface Manifest {
  dependencies: Dependencies;
  devDependencies: Dependencies;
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

function ourPackages({ dependencies, devDependencies }: Manifest): [Dependencies, string][] {
  return [dependencies, devDependencies].flatMap((list) =>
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
  const hasEngine = existsSync(join(tarballs, fileOf(OWN_ENGINE)));
  if (hasEngine) {
    const entries = Object.entries({ ...manifest.dependencies, [OWN_ENGINE]: version });
    manifest.dependencies = Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
  }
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
  if (!hasEngine) {
    log(
      `Warning: ${tarballs} has no ${fileOf(OWN_ENGINE)}, so the project needs the distribution's libdqlite.`,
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
