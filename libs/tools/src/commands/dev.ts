/** `microcluster dev`: runs a cluster on this machine, and rebuilds and restarts it when the code changes. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Child } from '../dev/child.js';
import { DAEMON, DevCluster } from '../dev/dev-cluster.js';
import { DevState, RESET_COMMAND, STATE_FOLDER } from '../dev/dev-state.js';
import { printProblem, printStatus } from '../dev/output.js';
import { planMembers, type PlanOptions } from '../dev/plan-members.js';
import { lockProject } from '../dev/project-lock.js';
import { SourceWatcher } from '../dev/source-watcher.js';
import { stopSignal } from '../dev/stop-signal.js';
import { readProject } from '../project.js';
import { ToolError } from '../tool-error.js';

const COMMAND_LINE = 'dist/cli.js';

export interface DevOptions extends PlanOptions {
  /** Deletes the cluster's data first. */
  readonly reset?: boolean;
}

export async function run({ reset = false, ...options }: DevOptions): Promise<void> {
  const { directory, manifest } = await readProject();
  if (manifest.scripts['build'] === undefined) {
    throw new ToolError(`package.json has no "build" script. Add one that writes ${DAEMON}.`);
  }
  const stop = stopSignal();
  const unlock = await lockProject(directory);
  let state: DevState | undefined;
  try {
    state = await DevState.open(directory, { reset });
    if (reset) printStatus('Deleted the development data.');
    const cluster = new DevCluster(directory, state, await planMembers(state, options));
    await develop(directory, cluster, stop);
  } finally {
    await state?.close();
    unlock();
  }
}

async function develop(project: string, cluster: DevCluster, stop: AbortSignal): Promise<void> {
  const sources = await SourceWatcher.start(project);
  try {
    while (!stop.aborted) {
      const superseded = AbortSignal.any([sources.nextChange(), stop]);
      if (await build(project, cluster, superseded)) {
        await restart(project, cluster, superseded, stop);
      }
      if (!superseded.aborted) await once(superseded, 'abort');
    }
  } finally {
    if (cluster.isRunning) printStatus('Stopping the members');
    await Promise.all([cluster.stop(), sources.close()]);
  }
}

/** @returns whether there is new code to run */
async function build(project: string, cluster: DevCluster, signal: AbortSignal): Promise<boolean> {
  printStatus('Building');
  const npm = new Child('npm', ['run', '--silent', 'build'], { cwd: project, onLine: printStatus });
  const kill = (): void => npm.kill();
  signal.addEventListener('abort', kill);
  const { isSuccess, description } = await npm.exited;
  signal.removeEventListener('abort', kill);
  if (signal.aborted) return false;
  if (isSuccess && existsSync(join(project, DAEMON))) return true;
  printProblem(
    `The build ${isSuccess ? `did not write ${DAEMON}` : description}. ` +
      `${cluster.isRunning ? 'The members still run the previous code. ' : ''}Waiting for a change.`,
  );
  return false;
}

async function restart(
  project: string,
  cluster: DevCluster,
  superseded: AbortSignal,
  stop: AbortSignal,
): Promise<void> {
  printStatus(cluster.isRunning ? 'Restarting the members' : 'Starting the members');
  await cluster.stop();
  if (superseded.aborted) return;
  try {
    await cluster.start(superseded, stop);
    printStatus(describeCluster(project, cluster));
  } catch (error) {
    if (superseded.aborted) return;
    printProblem(
      `The cluster did not start: ${(error as Error).message}\n` +
        `Waiting for a change. If you have removed or reordered a migration, restore it, or stop and run ` +
        `"${RESET_COMMAND}" to delete the development data.`,
    );
  }
  for (const migration of cluster.editedMigrations) {
    printProblem(
      `${migration} was edited after it was applied, and does not run again.\n` +
        `Revert the edit and append a new migration. If you have not released it yet, you can instead stop and run ` +
        `"${RESET_COMMAND}", which deletes the development data.`,
    );
  }
}

function describeCluster(project: string, cluster: DevCluster): string {
  const rows = cluster.members.map(
    (member) =>
      `  ${member.name}  http://${member.httpAddress}  ` +
      `(member address ${member.address}, pid ${cluster.pidOf(member)})`,
  );
  const stateDir = cluster.members[0]?.stateDir ?? '';
  const shown = stateDir === join(project, STATE_FOLDER, 'n1') ? `${STATE_FOLDER}/n1` : stateDir;
  const program = existsSync(join(project, COMMAND_LINE)) ? `node ${COMMAND_LINE}` : 'microctl';
  return [
    'The cluster is ready:',
    ...rows,
    `Command line: ${program} --state-dir ${shown} cluster list`,
    'Watching for changes. Press Ctrl-C to stop.',
  ].join('\n');
}
