/** Runs the project's `build` script. */
import { packageManagerOf, RUN_BUILD } from '../package-manager.js';
import { Child, type Exit } from './child.js';

/**
 * Tells a command in the script that the build, and its lock, belong to an outer command. pnpm 10 removes variables that
 * begin with `npm_`, and the daemon reports unknown ones that begin with its own prefix.
 */
const OUTER_BUILD = '_microcluster_build';

export async function runBuild(
  project: string,
  signal: AbortSignal,
  onLine: (line: string) => void,
): Promise<Exit & { readonly command: string }> {
  const env = { ...process.env, [OUTER_BUILD]: project };
  const manager = packageManagerOf(project);
  const exit = await new Child(manager, RUN_BUILD, { cwd: project, env, onLine }).wait(signal);
  return { ...exit, command: `${manager} run build` };
}

/** Whether {@link runBuild} has started this process, as with `migration check` in a `postbuild` script. */
export function isPartOfBuild(project: string): boolean {
  return process.env[OUTER_BUILD] === project;
}
