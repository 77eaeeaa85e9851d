/** Compiles the project before it is bundled, so that a bundle never has stale code. */
import { spawnSync } from 'node:child_process';
import { packageManagerOf, RUN_BUILD } from '../package-manager.js';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';

/** Runs the script `build`, unless the project has none or that script has started this command. */
export function buildProject({ directory, manifest }: Project): void {
  if (manifest.scripts['build'] === undefined) return;
  if (/^(post)?build$/.test(process.env['npm_lifecycle_event'] ?? '')) return;
  const manager = packageManagerOf(directory);
  const { status, error } = spawnSync(manager, RUN_BUILD, {
    cwd: directory,
    stdio: 'inherit',
  });
  if (status === 0) return;
  throw new ToolError(
    `"${manager} run build" failed${error ? `: ${error.message}` : ''}. Fix the build, or build the project yourself and pass --no-build.`,
  );
}
