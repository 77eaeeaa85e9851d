/** Runs `microcluster migration check` before a bundle or a package is complete. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { NoResponseError } from '../application.js';
import { describeProblems } from '../migration/describe-plan.js';
import { requestPlan, type MigrationPlan } from '../migration/request-plan.js';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';
import type { FileTree } from './file-tree.js';
import { withStagingFolder } from './output-folder.js';

/** A stop signal ends this process, and the watchdog then ends the application. */
const { signal: NEVER } = new AbortController();

/**
 * Only warns if the application cannot start, because it may need secrets or servers that a build machine lacks.
 *
 * @param main the daemon's file in `bundle`
 * @throws {ToolError} if the check fails
 */
export async function checkMigrations(
  project: Project,
  bundle: FileTree,
  main: string,
): Promise<void> {
  try {
    const plan = await requestPlan(project, {}, NEVER).catch((error: unknown) => {
      // Some projects run only when they are bundled, for example if their imports omit the file extension.
      if (!(error instanceof NoResponseError)) throw error;
      return planOfBundle(project, bundle, main);
    });
    const problems = describeProblems(plan, project);
    if (problems.length > 0) throw new ToolError(problems.join('\n'));
    for (const warning of plan.warnings) console.warn(`Warning: ${warning}`);
  } catch (cause) {
    if (!(cause instanceof ToolError)) throw cause;
    if (cause instanceof NoResponseError) {
      return console.warn(`Warning: The migrations were not checked. ${cause.message}`);
    }
    throw new ToolError(
      `The migration check failed, so nothing was written. To build without it, pass --no-check.\n${cause.message}`,
      { cause },
    );
  }
}

/** Runs a copy, so that no file that the application writes is shipped. */
function planOfBundle(project: Project, bundle: FileTree, main: string): Promise<MigrationPlan> {
  return withStagingFolder(bundle.root, async ({ root }) => {
    await cp(bundle.root, root, { recursive: true, verbatimSymlinks: true });
    return requestPlan(project, {}, NEVER, join(root, main));
  });
}
