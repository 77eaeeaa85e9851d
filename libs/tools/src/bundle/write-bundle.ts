/** Assembles a bundle in an empty folder. */
import { existsSync, realpathSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import type { OutputChunk } from 'rolldown';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';
import { bundleCode, CODE_FOLDER } from './bundle-code.js';
import { assertEngineLoads } from './check-engine.js';
import {
  copyEngine,
  copyKoffi,
  copyPackages,
  planPackages,
  requirePackage,
} from './external-packages.js';
import { EXECUTABLE, type FileTree } from './file-tree.js';
import { packageOf, type InstalledPackage } from './installed-package.js';
import { licenseText, THIRD_PARTY_LICENSES, thirdPartyLicenses } from './licenses.js';
import { hasNativeCode } from './native-code.js';
import { copyNode, NODE } from './node-runtime.js';
import { rejectPrivateFiles } from './private-files.js';
import type { ShippingSettings } from './settings.js';

const NEST = '@microcluster/nest';
/** The framework loads these at run time. Only the embedded engine needs sqlite3, so it is copied only on request. */
const NEVER_BUNDLED = ['koffi', 'sqlite3'];

export interface BundleOptions {
  readonly project: Project;
  readonly settings: ShippingSettings;
  readonly includesNode: boolean;
}

export async function writeBundle(bundle: FileTree, options: BundleOptions): Promise<void> {
  const { project, settings, includesNode } = options;
  const directory = realpathSync(project.directory);
  const nest = requirePackage(NEST, directory);
  const dqlite = requirePackage('@microcluster/dqlite', nest.directory);

  const externals = planPackages(settings.external, directory);
  await copyAssets(bundle, directory, settings.assets);
  await copyPackages(bundle, externals);
  const copied = [
    await copyEngine(bundle, dqlite),
    await copyKoffi(bundle, dqlite),
    ...externals.values(),
  ];
  await assertEngineLoads(bundle);
  if (includesNode) await copyNode(bundle);

  const chunks = await bundlePrograms(directory, settings, dqlite);
  for (const { fileName, code } of chunks) {
    // Drop an entry point's hashbang, because only the launchers are executable.
    await bundle.write(join(CODE_FOLDER, fileName), code.replace(/^#!.*\n/, ''));
  }
  for (const program of [settings.name, `${settings.name}ctl`]) {
    // Help shows the name of the executed file, so that file has no extension.
    await bundle.write(join(CODE_FOLDER, program), `import './${program}.mjs';\n`);
    await bundle.write(`bin/${program}`, launcher(program, includesNode), EXECUTABLE);
  }
  // The programs read their name and version from it.
  const { version = '0.0.0', description, license } = project.manifest;
  const manifest = { name: settings.name, version, description, license, type: 'module' };
  await bundle.write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);

  const bundled = packagesIn(chunks).filter((found) => found.directory !== directory);
  warnAboutAddons(bundled);
  await bundle.write(THIRD_PARTY_LICENSES, await thirdPartyLicenses([...bundled, ...copied]));
  const ownLicense = await licenseText(directory);
  if (ownLicense !== '') await bundle.write(`licenses/${settings.name}.txt`, ownLicense);
}

async function copyAssets(
  bundle: FileTree,
  project: string,
  assets: readonly string[],
): Promise<void> {
  for (const asset of assets) {
    await bundle.copy(existing(project, asset, 'assets'), asset, rejectPrivateFiles);
  }
}

/** The command line is bundled separately, because shared chunks would make it load the daemon's code. */
async function bundlePrograms(
  project: string,
  { name, main, cli, external }: ShippingSettings,
  dqlite: InstalledPackage,
): Promise<OutputChunk[]> {
  const cliName = `${name}ctl`;
  const daemon = {
    [name]: existing(project, main, 'main'),
    'database-process': join(dqlite.directory, 'dist/process/main.js'),
  };
  const commandLine = {
    [cliName]: cli === undefined ? standardCli(project) : existing(project, cli, 'cli'),
  };
  const shared = { project, cliName, external: [...NEVER_BUNDLED, ...external] };
  const chunks = await bundleCode({ ...shared, entries: daemon });
  if (!external.includes(NEST) && !packagesIn(chunks).some((found) => found.name === NEST)) {
    console.warn(
      `Warning: ${main} does not import ${NEST}. If the build has bundled that package, the daemon runs only on this machine. See docs/how-to/use-a-monorepo.md`,
    );
  }
  return [...chunks, ...(await bundleCode({ ...shared, entries: commandLine }))];
}

function standardCli(project: string): string {
  return join(requirePackage('@microcluster/cli', project).directory, 'dist/main.js');
}

function existing(project: string, path: string, setting: string): string {
  if (existsSync(join(project, path))) return join(project, path);
  throw new ToolError(
    `${path} does not exist. Build the project, or set "microcluster.${setting}" in package.json.`,
  );
}

/** `exec` keeps the process ID, on which signals, `sd_notify` and socket activation depend. */
function launcher(program: string, includesNode: boolean): string {
  return `#!/bin/sh
set -e
launcher=$(readlink -f -- "$0")
bundle=\${launcher%/*/*}
exec ${includesNode ? `"$bundle/${NODE}"` : 'node'} "$bundle/${CODE_FOLDER}/${program}" "$@"
`;
}

function packagesIn(chunks: readonly OutputChunk[]): InstalledPackage[] {
  const files = new Set(
    chunks.flatMap(({ moduleIds }) => moduleIds.filter((id) => isAbsolute(id))),
  );
  const packages = [...files].flatMap((file) => packageOf(file) ?? []);
  return [...new Map(packages.map((found) => [found.directory, found])).values()];
}

/** Not an error: many such packages are optional, or fall back to JavaScript. */
function warnAboutAddons(bundled: readonly InstalledPackage[]): void {
  for (const found of bundled) {
    const { name } = found;
    // Skip the package of the pinned engine, which is copied separately.
    if (name === '@microcluster/dqlite' || !hasNativeCode(found)) continue;
    console.warn(
      `Warning: ${name} has a native binary, which is not in the bundle. If the application uses ${name}, add it to "microcluster.external" in package.json.`,
    );
  }
}
