/**
 * Lets bundled code load copied packages. A bundler would move their `import` statements before all other code, and
 * leave their CommonJS and JSON exports to Node's stricter rules. So each import becomes a `require()` in its place.
 *
 * ES packages have two exceptions. `require()` rejects top-level await. It may also bypass loader hooks, which a program
 * such as one with Sentry registers before it loads the application with `import()`.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Plugin } from 'rolldown';
import { parseSync } from 'rolldown/utils';
import type { ModuleGraph } from './module-graph.js';

/** The specifier by which the output loads an import, or undefined if the import is bundled. */
export type ExternalId = (specifier: string, importer: string) => string | undefined;

/** @param main the real path of the daemon's file */
export function keepImports(graph: ModuleGraph, main: string, externalId: ExternalId): Plugin {
  const asyncPackages = packagesThatAwait(graph);
  const staticModules = graph.staticModulesOf(main);
  const virtualModules = new Map<string, string>();
  const define = (name: string, code: string): string => {
    virtualModules.set(`\0${name}`, code);
    return `\0${name}`;
  };
  return {
    name: 'keep-imports',
    load: (id) => virtualModules.get(id),
    async resolveId(specifier, importer = '', { kind }) {
      if (virtualModules.has(specifier)) return specifier;
      if (virtualModules.has(importer)) return { id: specifier, external: true };
      const id = externalId(specifier, importer);
      if (id === undefined) return undefined;
      const asWritten = { id, external: true };
      const file = kind !== 'require-call' && (await this.resolve(specifier, importer, { kind }));
      if (!file) return asWritten;
      const name = `import-${createHash('sha256').update(id).digest('hex').slice(0, 16)}`;
      const requireOf = (path: string): string => `require(${JSON.stringify(path)})`;
      if (!graph.isEsModule(file.id)) {
        return define(`${name}.cjs`, `module.exports = ${requireOf(id)};`);
      }
      const isAsync = asyncPackages.has(graph.packageOf(file.id)?.directory);
      if (isAsync || kind === 'dynamic-import' || !staticModules.has(importer)) return asWritten;
      // Require a file that imports the package, because `require()` itself may select the package's CommonJS build.
      if (!virtualModules.has(`\0${name}.mjs`)) {
        const code = `export * as namespace from ${JSON.stringify(id)};\n`;
        this.emitFile({ type: 'prebuilt-chunk', fileName: `${name}.mjs`, code });
      }
      const namespace = `${requireOf(`./${name}.mjs`)}.namespace`;
      const named = define(`${name}-named.cjs`, `module.exports = ${namespace};`);
      const lines = [`export * from ${JSON.stringify(named)};`];
      if (graph.hasDefaultExport(file.id))
        lines.push(`export default ${requireOf(named)}.default;`);
      return define(`${name}.mjs`, lines.join('\n'));
    },
  };
}

/** The directories of the packages that `require()` may reject, because they or their imports use top-level await. */
function packagesThatAwait(graph: ModuleGraph): Set<string | undefined> {
  const owners = graph.modules
    .filter((file) => graph.isEsModule(file) && hasTopLevelAwait(file))
    .flatMap((file) => graph.packageOf(file)?.directory ?? []);
  const directories = new Set(owners);
  // The loop also visits the entries that it adds.
  for (const directory of directories) {
    for (const { importer, found } of graph.imports) {
      const dependent = found.directory === directory ? graph.packageOf(importer) : undefined;
      if (dependent !== undefined) directories.add(dependent.directory);
    }
  }
  return directories;
}

function hasTopLevelAwait(file: string): boolean {
  const code = readFileSync(file, 'utf8');
  return code.includes('await') && awaits(parseSync(file, code).program);
}

function awaits(node: unknown): boolean {
  if (typeof node !== 'object' || node === null) return false;
  const syntax: { type?: string; kind?: string; await?: boolean } = node;
  if (syntax.type?.includes('Function')) return false;
  if (syntax.type === 'AwaitExpression' || syntax.kind === 'await using') return true;
  return syntax.await === true || Object.values(node).some(awaits);
}
