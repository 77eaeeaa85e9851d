/** `microcluster dev`: runs a cluster on this machine, and rebuilds and restarts it when the code changes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { anySignal } from '@microcluster/nest/timers';
import { consoleLink } from '../dev/console-link.js';
import { DevCluster } from '../dev/dev-cluster.js';
import { DevState, emptyDataAdvice, STATE_FOLDER, type DataOptions } from '../dev/dev-state.js';
import { installations, waitForInstallation } from '../dev/installation.js';
import { printProblem, printStatus } from '../dev/output.js';
import { planMembers, type PlanOptions } from '../dev/plan-members.js';
import { lockProject, withBuildLock } from '../dev/project-lock.js';
import { runBuild } from '../dev/run-build.js';
import { SourceWatcher } from '../dev/source-watcher.js';
import { stopSignal } from '../dev/stop-signal.js';
import { describeProblems } from '../migration/describe-plan.js';
import { requestPlan } from '../migration/request-plan.js';
import { readProject, type Project } from '../project.js';
import { ToolError } from '../tool-error.js';

export async function run(options: PlanOptions & DataOptions): Promise<void> {
  if (process.platform === 'darwin' && (options.members ?? 1) > 1) {
    throw new ToolError(
      'Several members need the dqlite engine, which runs only on Linux. Omit --members to run one member with ' +
        'the embedded engine, or run this command in a Linux container or virtual machine.',
    );
  }
  const project = await readProject();
  const { directory, manifest, programs } = project;
  if (manifest.scripts['build'] === undefined) {
    throw new ToolError(
      `package.json has no "build" script. Add one that writes ${programs.main}.`,
    );
  }
  const stop = stopSignal();
  const unlock = lockProject(directory);
  let state: DevState | undefined;
  try {
    state = await DevState.open(directory, options);
    const cluster = new DevCluster(directory, state, await planMembers(state, options));
    await develop(project, cluster, stop);
  } finally {
    await state?.close();
    unlock();
  }
}

async function develop(
  { directory, programs }: Project,
  cluster: DevCluster,
  stop: AbortSignal,
): Promise<void> {
  const sources = await SourceWatcher.start(directory, programs.main);
  let isRetry = false;
  try {
    while (!stop.aborted) {
      const superseded = anySignal(sources.nextChange(), stop);
      const before = installations(directory);
      let loaded: readonly string[] | undefined;
      await withBuildLock(directory, superseded, printStatus, async () => {
        const project = await build(directory, cluster, superseded);
        if (project === undefined) return;
        const built = installations(directory);
        const [problems, hasStarted] = await Promise.all([
          checkMigrations(project, superseded),
          restart(project, cluster, superseded, stop),
        ]);
        if (hasStarted) loaded = built;
        // Printed last, because the members' logs would bury it.
        if (!superseded.aborted) problems.forEach(printProblem);
      }).catch((error: unknown) => {
        if (!superseded.aborted) throw error;
      });
      // Retry a failure that an installation has overlapped, but only once, because the build itself may install.
      const after = installations(directory);
      isRetry = !isRetry && !loaded && !superseded.aborted && after.join() !== before.join();
      await waitForInstallation(directory, loaded ?? (isRetry ? before : after), superseded);
    }
  } finally {
    if (cluster.isRunning) printStatus('Stopping the members');
    await Promise.all([cluster.stop(AbortSignal.abort()), sources.close()]);
  }
}

/** @returns the project with its current settings, if there is new code to run */
async function build(
  directory: string,
  cluster: DevCluster,
  signal: AbortSignal,
): Promise<Project | undefined> {
  printStatus('Building');
  const { isSuccess, description } = await runBuild(directory, signal, printStatus);
  if (signal.aborted) return undefined;
  let problem = `The build ${description}.`;
  if (isSuccess) {
    try {
      const project = await readProject(directory);
      const { main } = project.programs;
      if (existsSync(join(directory, main))) return project;
      problem = `The build did not write ${main}. If it writes another file, set "microcluster.main" in package.json.`;
    } catch (error) {
      problem = (error as Error).message;
    }
  }
  printProblem(
    `${problem} ` +
      `${cluster.isRunning ? 'The members still run the previous code. ' : ''}Waiting for a change.`,
  );
  return undefined;
}

/** @returns the lines to print */
async function checkMigrations(project: Project, signal: AbortSignal): Promise<string[]> {
  try {
    return describeProblems(await requestPlan(project, {}, signal), project);
  } catch (error) {
    // Keep only the first line. The others repeat what the members have printed.
    return [`Cannot check the migrations: ${(error as Error).message.split('\n', 1).join()}`];
  }
}

/** @returns whether the cluster has started */
async function restart(
  project: Project,
  cluster: DevCluster,
  superseded: AbortSignal,
  stop: AbortSignal,
): Promise<boolean> {
  printStatus(cluster.isRunning ? 'Restarting the members' : 'Starting the members');
  await cluster.stop(stop);
  if (superseded.aborted) return false;
  let hasStarted = false;
  try {
    await cluster.start(project.programs.main, superseded, stop);
    hasStarted = true;
    printStatus(await describeCluster(project, cluster, stop));
  } catch (error) {
    if (superseded.aborted) return false;
    printProblem(
      `The cluster did not start: ${(error as Error).message}\n` +
        `Waiting for a change. If the migrations differ from the applied ones, as on another branch, restore them, ` +
        `or stop and use other data.\n${emptyDataAdvice(project.directory)}`,
    );
  }
  const edited = cluster.editedMigrations;
  for (const migration of edited) {
    printProblem(`${migration} was edited after it was applied, and does not run again.`);
  }
  if (edited.length > 0) {
    printProblem(
      `Revert the edit and append a new migration. If you have switched branches, or have not released it yet, ` +
        `stop and use other data instead.\n${emptyDataAdvice(project.directory)}`,
    );
  }
  return hasStarted;
}

async function describeCluster(
  { directory, programs: { cli } }: Project,
  cluster: DevCluster,
  signal: AbortSignal,
): Promise<string> {
  const rows = cluster.members.map(
    (member) =>
      `  ${member.name}  http://${member.httpAddress}  ` +
      `(member address ${member.address}, pid ${cluster.pidOf(member)})`,
  );
  const [first] = cluster.members;
  const stateDir = first?.stateDir ?? '';
  const shown = stateDir === join(directory, STATE_FOLDER, 'n1') ? `${STATE_FOLDER}/n1` : stateDir;
  const program = existsSync(join(directory, cli)) ? `node ${cli}` : 'microctl';
  return [
    'The cluster is ready:',
    ...rows,
    ...cluster.members.flatMap(({ name, debuggerAddress }) =>
      debuggerAddress ? `Debugger of ${name}: ${debuggerAddress}` : [],
    ),
    ...(first ? [`Console: ${await consoleLink(first, signal)}`] : []),
    `Command line: ${program} --state-dir ${shown} cluster list`,
    'Watching for changes. Press Ctrl-C to stop.',
  ].join('\n');
}
