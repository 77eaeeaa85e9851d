/** Runs the project's `build` script. */
import { Child, type Exit } from './child.js';

/** Tells a command in the script that the build, and its lock, belong to an outer command. */
const OUTER_BUILD = 'npm_microcluster_build';

export function runBuild(
  project: string,
  signal: AbortSignal,
  onLine: (line: string) => void,
): Promise<Exit> {
  const env = { ...process.env, [OUTER_BUILD]: project };
  const args = ['run', '--silent', '--if-present', 'build'];
  return new Child('npm', args, { cwd: project, env, onLine }).wait(signal);
}

/** Whether {@link runBuild} has started this process, as with `migration check` in a `postbuild` script. */
export function isPartOfBuild(project: string): boolean {
  return process.env[OUTER_BUILD] === project;
}
