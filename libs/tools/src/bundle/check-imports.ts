/** Checks that the project's own modules can be loaded. Packages are not checked, because they have optional imports. */
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { rolldown, type Plugin } from 'rolldown';
import { ToolError } from '../tool-error.js';
import { isOwn, NEVER_BUNDLED } from './bundle-code.js';
import type { ModuleGraph } from './module-graph.js';

/** Leaves only the imports that do not resolve to Rolldown, which accepts those inside a `try` block. */
const skipResolvedImports: Plugin = {
  name: 'skip-resolved-imports',
  async resolveId(specifier, importer, { kind }) {
    if (importer === undefined) return undefined;
    if ((await this.resolve(specifier, importer, { kind })) === null) return undefined;
    // Use a prefix, because Rolldown rejects an external module with the ID of an input.
    return { id: `resolved:${specifier}`, external: true };
  },
};

/**
 * @param external the packages whose files only Node may be able to resolve
 * @throws {ToolError} if a module is invalid, or imports one that does not exist
 */
export async function assertImportsResolve(
  graph: ModuleGraph,
  external: readonly string[],
): Promise<void> {
  const { project } = graph;
  const input = graph
    .modulesOf(undefined)
    .filter((file) => isOwn(file, project) && /\.[cm]?js$/.test(file));
  if (input.length === 0) return;
  const problems: string[] = [];
  await using build = await rolldown({
    cwd: project,
    input,
    platform: 'node',
    tsconfig: false,
    external: (id) =>
      [...NEVER_BUNDLED, ...external].some((name) => `${id}/`.startsWith(`${name}/`)),
    plugins: [skipResolvedImports],
    onLog(_, { code, id, exporter }) {
      if (code !== 'UNRESOLVED_IMPORT' || id === undefined) return;
      problems.push(`${relative(project, id)} imports ${exporter}, which is not installed.`);
    },
  });
  await build.generate().catch(({ message }: Error) => {
    problems.push(stripVTControlCharacters(message));
  });
  if (problems.length > 0) throw new ToolError(problems.join('\n'));
}
