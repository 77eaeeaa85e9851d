/** Assembles a bundle in an empty folder. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';
import { assertEngineLoads } from './check-engine.js';
import { assertImportsResolve } from './check-imports.js';
import { checkMigrations } from './check-migrations.js';
import { reasonToCopy } from './choose-form.js';
import { copyEngine } from './engine-packages.js';
import { EXECUTABLE, type FileTree } from './file-tree.js';
import { dependenciesSchema, requirePackage } from './installed-package.js';
import { licenseText, THIRD_PARTY_LICENSES, thirdPartyLicenses } from './licenses.js';
import { readModuleGraph } from './module-graph.js';
import { copyNode, NODE } from './node-runtime.js';
import { rejectPrivateFiles } from './private-files.js';
import type { ShippingSettings } from './settings.js';
import { writeBundled, writeCopied, type Programs } from './write-code.js';

const NEST = '@microcluster/nest';

export interface BundleOptions {
  readonly project: Project;
  readonly settings: ShippingSettings;
  readonly includesNode: boolean;
  readonly checksMigrations: boolean;
}

export async function writeBundle(bundle: FileTree, options: BundleOptions): Promise<void> {
  const { project, settings, includesNode, checksMigrations } = options;
  const { name } = settings;
  const programs = await readPrograms(options);
  const { graph, dqlite } = programs;
  const reason = reasonToCopy(graph, dependenciesSchema.parse(project.manifest), settings.external);
  console.log(
    reason === undefined
      ? 'Bundling the code, because the project uses only packages that are tested in a bundle.'
      : `Copying the code and its packages as they are installed, because ${reason}.`,
  );
  for (const asset of settings.assets) {
    await bundle.copy(existing(graph.project, asset, 'assets'), asset, rejectPrivateFiles);
  }
  const code = await (reason === undefined ? writeBundled : writeCopied)(bundle, programs);
  const engine = await copyEngine(bundle, dqlite);
  await assertEngineLoads(bundle, dqlite);
  if (checksMigrations) await checkMigrations(project, bundle, code.main);
  if (includesNode) await copyNode(bundle);
  await bundle.write(`bin/${name}`, launcher(code.main, includesNode, name), EXECUTABLE);
  await bundle.write(`bin/${name}ctl`, launcher(code.cli, includesNode), EXECUTABLE);

  await bundle.write(THIRD_PARTY_LICENSES, await thirdPartyLicenses([...code.packages, engine]));
  const ownLicense = await licenseText(graph.project);
  if (ownLicense !== '') await bundle.write(`licenses/${name}.txt`, ownLicense);
}

async function readPrograms(options: BundleOptions): Promise<Programs> {
  const { external, ...settings } = options.settings;
  const project = realpathSync(options.project.directory);
  const dqlite = requirePackage('@microcluster/dqlite', requirePackage(NEST, project).directory);
  for (const name of external) requirePackage(name, project);
  const main = realpathSync(existing(project, settings.main, 'main'));
  const cli = settings.cli && realpathSync(existing(project, settings.cli, 'cli'));
  const entries = cli === undefined ? [main] : [main, cli];
  const graph = await readModuleGraph(project, entries);
  await assertImportsResolve(graph, external);
  if (!graph.imports.some(({ name }) => name === NEST)) {
    console.warn(
      `Warning: ${settings.main} does not import ${NEST}. If the build has bundled that package, the daemon runs only on this machine. Add the packages @microcluster/* to the bundler's externals.`,
    );
  }
  return { ...options, graph, dqlite, main, cli };
}

function existing(project: string, path: string, setting: string): string {
  if (existsSync(join(project, path))) return join(project, path);
  throw new ToolError(
    `${path} does not exist. Build the project, or set "microcluster.${setting}" in package.json.`,
  );
}

/**
 * `exec` keeps the process ID, on which signals, `sd_notify` and socket activation depend.
 *
 * @param name the daemon's name, for its help
 */
function launcher(file: string, includesNode: boolean, name?: string): string {
  const path = `"$bundle/${file.replaceAll(/["$`\\]/g, '\\$&')}"`;
  const isRenamed = name !== undefined && basename(file) !== name;
  return `#!/bin/sh
set -e
launcher=$(readlink -f -- "$0")
bundle=\${launcher%/*/*}
${isRenamed ? `export MICROCLUSTER_PROGRAM_NAME=${name}\n` : ''}exec ${includesNode ? `"$bundle/${NODE}"` : 'node'} ${path} "$@"
`;
}
