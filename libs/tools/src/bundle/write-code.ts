/** Writes the code of the daemon and of its command line, in the bundled or in the copied form. */
import { isAbsolute, join, relative } from 'node:path';
import type { OutputChunk } from 'rolldown';
import type { Project } from '../project.js';
import { bundleCode, CODE_FOLDER, type CodeOptions } from './bundle-code.js';
import { declaredPackages } from './choose-form.js';
import { copyProject } from './copy-project.js';
import { copyKoffi } from './engine-packages.js';
import type { FileTree } from './file-tree.js';
import {
  dependenciesSchema,
  findPackage,
  packageOf,
  requirePackage,
  type InstalledPackage,
} from './installed-package.js';
import { keepImports } from './keep-imports.js';
import type { ModuleGraph } from './module-graph.js';
import { requirementsOf, type Requirement } from './package-layout.js';
import type { ShippingSettings } from './settings.js';
import { WorkspaceCode } from './workspace-code.js';

const CLI = '@microcluster/cli';

/** The input of both forms. */
export interface Programs {
  readonly project: Project;
  readonly settings: ShippingSettings;
  readonly graph: ModuleGraph;
  readonly dqlite: InstalledPackage;
  /** The real path of the daemon's file. */
  readonly main: string;
  /** The real path of the project's own command line, if it has one. */
  readonly cli: string | undefined;
}

/** What a form has written. Paths are relative to the bundle. */
export interface WrittenCode {
  readonly main: string;
  readonly cli: string;
  readonly packages: readonly InstalledPackage[];
}

export async function writeBundled(bundle: FileTree, programs: Programs): Promise<WrittenCode> {
  const { graph, dqlite, main } = programs;
  const { name } = programs.settings;
  const cli = programs.cli ?? join(requirePackage(CLI, graph.project).directory, 'dist/main.js');
  const database = join(dqlite.directory, 'dist/process/main.js');
  // The command line is bundled separately, because shared chunks would make it load the daemon's code.
  const bundled = [
    ...(await writeChunks(bundle, programs, {
      entries: { [name]: main, 'database-process': database },
    })),
    ...(await writeChunks(bundle, programs, { entries: { [`${name}ctl`]: cli } })),
  ];
  for (const program of [name, `${name}ctl`]) {
    // Help shows the name of the executed file, so that file has no extension.
    await bundle.write(join(CODE_FOLDER, program), `import './${program}.mjs';\n`);
  }
  // The programs read their name and version from it.
  const { version = '0.0.0', description, license } = programs.project.manifest;
  const manifest = { name, version, description, license, type: 'module' };
  await bundle.write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
  return {
    main: join(CODE_FOLDER, name),
    cli: join(CODE_FOLDER, `${name}ctl`),
    packages: [...bundled, await copyKoffi(bundle, dqlite)],
  };
}

export async function writeCopied(bundle: FileTree, programs: Programs): Promise<WrittenCode> {
  const { graph, main, cli, project } = programs;
  const { name, external } = programs.settings;
  const cliName = `${name}ctl`;
  const entries = { [name]: main, ...(cli !== undefined && { [cliName]: cli }) };
  const workspace = new WorkspaceCode(graph, external);
  const reason = workspace.reasonToBundle([`bin/${name}`, `bin/${cliName}`]);
  const externals = reason === undefined ? undefined : workspace.externals();

  const requirements = declaredRequirements(programs);
  for (const [alias, found] of externals?.packages ?? []) {
    requirements.push({ folder: CODE_FOLDER, name: alias, found });
  }
  const options = { graph, entries: Object.values(entries), requirements, external, cliName };
  const packages = await copyProject(bundle, options);
  if (externals !== undefined) {
    console.log(`Bundling your own code, which would not run from a copy, because ${reason}.`);
    const plugin = keepImports(graph, main, externals.externalId);
    packages.push(...(await writeChunks(bundle, programs, { entries, externals: plugin })));
  }

  const chunkOf = (program: string): string => join(CODE_FOLDER, `${program}.mjs`);
  if (cli === undefined) {
    const settings = JSON.stringify({ version: project.manifest.version ?? '0.0.0' });
    const code = `import { runCommandLine } from '${CLI}';\n\nawait runCommandLine(${settings});\n`;
    await bundle.write(chunkOf(cliName), code);
  }
  const pathOf = (program: string, file?: string): string =>
    reason === undefined && file !== undefined ? relative(graph.project, file) : chunkOf(program);
  return { main: pathOf(name, main), cli: pathOf(cliName, cli), packages };
}

/** The packages that a copy has even if no import names them. */
function declaredRequirements({ graph, dqlite, cli, project, settings }: Programs): Requirement[] {
  const names = [
    ...declaredPackages(dependenciesSchema.parse(project.manifest)),
    ...settings.external,
  ];
  if (cli === undefined) names.push(requirePackage(CLI, graph.project).name);
  // The checks of the engine load koffi from the root of the bundle.
  const koffi = findPackage('koffi', graph.project) ?? requirePackage('koffi', dqlite.directory);
  return [
    ...requirementsOf(names, graph.project, '.'),
    { folder: '.', name: 'koffi', found: koffi },
  ];
}

/** @returns the packages whose code is in the chunks */
async function writeChunks(
  bundle: FileTree,
  { graph: { project }, settings }: Programs,
  input: Pick<CodeOptions, 'entries' | 'externals'>,
): Promise<InstalledPackage[]> {
  const chunks = await bundleCode({ ...input, project, cliName: `${settings.name}ctl` });
  for (const { fileName, code } of chunks) {
    // Drop an entry point's hashbang, because only the launchers are executable.
    await bundle.write(join(CODE_FOLDER, fileName), code.replace(/^#!.*\n/, ''));
  }
  return packagesIn(chunks).filter(({ directory }) => directory !== project);
}

function packagesIn(chunks: readonly OutputChunk[]): InstalledPackage[] {
  const files = new Set(
    chunks.flatMap(({ moduleIds }) => moduleIds.filter((id) => isAbsolute(id))),
  );
  const packages = [...files].flatMap((file) => packageOf(file) ?? []);
  return [...new Map(packages.map((found) => [found.directory, found])).values()];
}
