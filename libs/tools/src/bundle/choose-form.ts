/**
 * Decides whether a project is bundled or copied. A library may load packages and files at run time, which a bundler
 * cannot see, and may silently skip its work if they are missing. So a project is bundled only if our tests have compared
 * all of its packages in both forms.
 */
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { isFrameworkPackage, productionNames, type Dependencies } from './installed-package.js';
import type { ModuleGraph } from './module-graph.js';

/** Add a package only together with a test that compares it in a bundle and in the project. */
const TESTED_PACKAGES = new Set([
  '@microcluster/cli',
  '@microcluster/console',
  '@microcluster/dqlite',
  '@microcluster/nest',
  '@microcluster/services',
  '@nestjs/common',
  '@nestjs/core',
  '@nestjs/platform-fastify',
  '@nestjs/schedule',
  '@nestjs/typeorm',
  'fastify',
  'reflect-metadata',
  'rxjs',
  'typeorm',
  'zod',
]);

/** Matches the usual ways to load a module that no import names. A false match only costs memory. */
const LOADS_AT_RUN_TIME = [
  /\bcreateRequire\b|\bworker_threads\b|\bfork\)?\(|\b(?:require|import\.meta)\.resolve\(/,
  /(?<![\w$.])(?:import|require)\((?!\s*(?:'[^']*'|"[^"]*")\s*[,)])/,
];
const MAX_LISTED_NAMES = 5;

/** The production dependencies. Our own are shipped only if they are imported, because some are development tools. */
export function declaredPackages(manifest: Dependencies): string[] {
  return productionNames(manifest).filter(
    (name) => !isFrameworkPackage(name) && !name.startsWith('@types/'),
  );
}

/** @returns undefined if the project can be bundled */
export function reasonToCopy(
  graph: ModuleGraph,
  manifest: Dependencies,
  external: readonly string[],
): string | undefined {
  const used = new Set([...declaredPackages(manifest), ...importedPackages(graph, manifest)]);
  const untested = [...used].filter((name) => !TESTED_PACKAGES.has(name)).toSorted();
  if (untested.length > 0) {
    return `the project uses packages that are not tested in a bundle: ${listOf(untested)}`;
  }
  if (external.length > 0) return `"microcluster.external" lists ${listOf(external)}`;
  const loader = graph.modulesOf(undefined).find((file) => {
    const code = file.endsWith('.json') ? '' : readFileSync(file, 'utf8');
    return LOADS_AT_RUN_TIME.some((pattern) => pattern.test(code));
  });
  return loader && `${relative(graph.project, loader)} may load modules at run time`;
}

/**
 * What the project's own code imports, and the development dependencies that a package such as Nest loads if they are
 * installed. A package that only happens to be installed does not count, so that a new linter cannot change the form.
 */
function importedPackages(graph: ModuleGraph, { devDependencies }: Dependencies): string[] {
  return graph.imports.flatMap(({ importer, name, found }) => {
    const dependent = graph.packageOf(importer);
    if (found.directory === (dependent?.directory ?? graph.project)) return [];
    if (dependent === undefined) return found.name;
    return name in devDependencies && !(name in dependent.dependencies) ? found.name : [];
  });
}

function listOf(names: readonly string[]): string {
  const others = names.length - MAX_LISTED_NAMES;
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
}
