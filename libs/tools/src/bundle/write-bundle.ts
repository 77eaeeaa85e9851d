/** Assembles a bundle in an empty folder. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, isAbsolute, join, relative } from 'node:path';
import type { OutputChunk } from 'rolldown';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';
import { bundleCode, CODE_FOLDER, NEVER_BUNDLED } from './bundle-code.js';
import { assertEngineLoads } from './check-engine.js';
import { assertImportsResolve } from './check-imports.js';
import { declaredPackages, reasonToCopy } from './choose-form.js';
import { copyProject } from './copy-project.js';
import { copyEngine, copyKoffi } from './engine-packages.js';
import { EXECUTABLE, type FileTree } from './file-tree.js';
import {
  dependenciesSchema,
  packageOf,
  requirePackage,
  type InstalledPackage,
} from './installed-package.js';
import { licenseText, THIRD_PARTY_LICENSES, thirdPartyLicenses } from './licenses.js';
import { readModuleGraph, type ModuleGraph } from './module-graph.js';
import { copyNode, NODE } from './node-runtime.js';
import { rejectPrivateFiles } from './private-files.js';
import type { ShippingSettings } from './settings.js';

const NEST = '@microcluster/nest';
const CLI = '@microcluster/cli';

export interface BundleOptions {
  readonly project: Project;
  readonly settings: ShippingSettings;
  readonly includesNode: boolean;
}

/** The input of both forms. */
interface Programs extends BundleOptions {
  readonly graph: ModuleGraph;
  readonly dqlite: InstalledPackage;
  /** The real path of the daemon's file. */
  readonly main: string;
  /** The real path of the project's own command line, if it has one. */
  readonly cli: string | undefined;
}

/** What a form has written. Paths are relative to the bundle. */
interface WrittenCode {
  /** The folder that corresponds to the project's. */
  readonly project: string;
  readonly main: string;
  readonly cli: string;
  readonly packages: readonly InstalledPackage[];
}

export async function writeBundle(bundle: FileTree, options: BundleOptions): Promise<void> {
  const { project, settings, includesNode } = options;
  const { name } = settings;
  const programs = await readPrograms(options);
  const { graph, dqlite } = programs;
  const reason = reasonToCopy(graph, dependenciesSchema.parse(project.manifest), settings.external);
  console.log(
    reason === undefined
      ? 'Bundling the code, because the project uses only packages that are tested in a bundle.'
      : `Copying the code and its packages as they are installed, because ${reason}.`,
  );
  const code = await (reason === undefined ? writeBundled : writeCopied)(bundle, programs);
  for (const asset of settings.assets) {
    const source = existing(graph.project, asset, 'assets');
    await bundle.copy(source, join(code.project, asset), rejectPrivateFiles);
  }
  const engine = await copyEngine(bundle, dqlite);
  await assertEngineLoads(bundle);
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
  const graph = await readModuleGraph(project, entries, [...NEVER_BUNDLED, ...external]);
  await assertImportsResolve(graph, external);
  if (!graph.imports.some(({ name }) => name === NEST)) {
    console.warn(
      `Warning: ${settings.main} does not import ${NEST}. If the build has bundled that package, the daemon runs only on this machine. See docs/how-to/use-a-monorepo.md`,
    );
  }
  return { ...options, graph, dqlite, main, cli };
}

async function writeBundled(bundle: FileTree, programs: Programs): Promise<WrittenCode> {
  const { graph, dqlite, main } = programs;
  const { name } = programs.settings;
  const cliName = `${name}ctl`;
  const cli = programs.cli ?? join(requirePackage(CLI, graph.project).directory, 'dist/main.js');
  const database = join(dqlite.directory, 'dist/process/main.js');
  const chunks: OutputChunk[] = [];
  // The command line is bundled separately, because shared chunks would make it load the daemon's code.
  for (const entries of [{ [name]: main, 'database-process': database }, { [cliName]: cli }]) {
    chunks.push(...(await bundleCode({ project: graph.project, cliName, entries })));
  }
  for (const { fileName, code } of chunks) {
    // Drop an entry point's hashbang, because only the launchers are executable.
    await bundle.write(join(CODE_FOLDER, fileName), code.replace(/^#!.*\n/, ''));
  }
  for (const program of [name, cliName]) {
    // Help shows the name of the executed file, so that file has no extension.
    await bundle.write(join(CODE_FOLDER, program), `import './${program}.mjs';\n`);
  }
  // The programs read their name and version from it.
  const { version = '0.0.0', description, license } = programs.project.manifest;
  const manifest = { name, version, description, license, type: 'module' };
  await bundle.write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
  const bundled = packagesIn(chunks).filter(({ directory }) => directory !== graph.project);
  return {
    project: '.',
    main: join(CODE_FOLDER, name),
    cli: join(CODE_FOLDER, cliName),
    packages: [...bundled, await copyKoffi(bundle, dqlite)],
  };
}

async function writeCopied(bundle: FileTree, programs: Programs): Promise<WrittenCode> {
  const { graph, dqlite, main, cli, project, settings } = programs;
  const cliName = `${settings.name}ctl`;
  const declared = declaredPackages(dependenciesSchema.parse(project.manifest));
  if (cli === undefined) declared.push(requirePackage(CLI, graph.project).name);
  const { base, packages } = await copyProject(bundle, {
    graph,
    entries: cli === undefined ? [main] : [main, cli],
    declared,
    external: settings.external,
    koffi: requirePackage('koffi', dqlite.directory),
    cliName,
  });
  const folder = relative(base, graph.project);
  const standardCli = join(folder, 'libexec', `${cliName}.mjs`);
  if (cli === undefined) {
    const options = JSON.stringify({ version: project.manifest.version ?? '0.0.0' });
    const code = `import { runCommandLine } from '${CLI}';\n\nawait runCommandLine(${options});\n`;
    await bundle.write(standardCli, code);
  }
  return {
    project: folder,
    main: relative(base, main),
    cli: cli === undefined ? standardCli : relative(base, cli),
    packages,
  };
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

function packagesIn(chunks: readonly OutputChunk[]): InstalledPackage[] {
  const files = new Set(
    chunks.flatMap(({ moduleIds }) => moduleIds.filter((id) => isAbsolute(id))),
  );
  const packages = [...files].flatMap((file) => packageOf(file) ?? []);
  return [...new Map(packages.map((found) => [found.directory, found])).values()];
}
