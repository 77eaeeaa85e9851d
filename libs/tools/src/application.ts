/** Runs a request inside the built application, which alone knows its entities and migrations. */
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { anySignal } from '@microcluster/nest/timers';
import { Child, startWatchdog } from './dev/child.js';
import { inheritedEnvironment } from './dev/environment.js';
import { withBuildLock } from './dev/project-lock.js';
import { isPartOfBuild, runBuild } from './dev/run-build.js';
import type { Project } from './project.js';
import { ToolError } from './tool-error.js';

const TIMEOUT_MS = 120_000;
const STARTUP_ADVICE =
  ' It must create an application that imports MicroclusterModule, so set the environment variables that it needs.';
/** Removes a folder when its input closes, even if this process gets SIGKILL. The application may still be writing. */
const CLEANUP = 'read -r _; rm -rf -- "$0" || { sleep 1; rm -rf -- "$0"; }';

const failureSchema = z.object({ error: z.string() });

/** The application has ended without a response. Its other providers start, and can fail, while it works on a request. */
export class NoResponseError extends ToolError {}

export interface ApplicationRequest {
  readonly body: object;
  /** Completes "before it had", such as `copied the data`. */
  readonly goal: string;
  /** The file to run in place of the project's main file. */
  readonly file?: string | undefined;
  /** Returns true if the message shows that the work has begun. From then on, only the signal limits the time. */
  readonly onMessage?: (message: unknown) => boolean;
}

/** Builds the project, and calls `use` before another command can build it again. */
export async function withBuild(
  { directory, manifest }: Project,
  build: boolean,
  signal: AbortSignal,
  use: () => Promise<void>,
): Promise<void> {
  if (!build || isPartOfBuild(directory)) return use();
  await withBuildLock(directory, signal, console.warn, async () => {
    if (manifest.scripts['build'] === undefined) return use();
    const { isSuccess, description, command } = await runBuild(directory, signal, console.warn);
    if (!isSuccess) throw new ToolError(`"${command}" ${description}. Fix the build first.`);
    await use();
  });
}

/** Runs the daemon's main file. `MicroclusterModule` responds and exits before it opens a state directory or a port. */
export async function askApplication(
  project: Project,
  request: ApplicationRequest,
  signal: AbortSignal,
): Promise<unknown> {
  const { main } = project.programs;
  const { body, goal, file: entry = main, onMessage } = request;
  if (!existsSync(join(project.directory, main))) {
    throw new ToolError(
      `${main} does not exist. Build the project, or set "microcluster": { "main": "..." } in package.json.`,
    );
  }
  return withTemporaryFolder(async (directory) => {
    await writeFile(join(directory, 'request.json'), JSON.stringify(body));
    const output: string[] = [];
    const timeout = new AbortController();
    let hasBegun = false;
    setTimeout(() => hasBegun || timeout.abort(), TIMEOUT_MS).unref();
    const child = new Child(process.execPath, ['--enable-source-maps', entry], {
      cwd: project.directory,
      env: {
        ...inheritedEnvironment(),
        STATE_DIR: directory,
        MICROCLUSTER_PLAN_DIRECTORY: directory,
      },
      onLine: (line) => output.push(line),
      ...(onMessage && { onMessage: (message) => (hasBegun = onMessage(message) || hasBegun) }),
    });
    const { isSuccess, description } = await child.wait(anySignal(signal, timeout.signal));
    signal.throwIfAborted();
    const file = join(directory, 'response.json');
    if (!isSuccess || !existsSync(file)) {
      const outcome = timeout.signal.aborted
        ? `timed out after ${TIMEOUT_MS / 1_000} s`
        : description;
      const summary = `${main} ${outcome} before it had ${goal}.${hasBegun ? '' : STARTUP_ADVICE}`;
      throw new NoResponseError([summary, ...output].join('\n'));
    }
    const response: unknown = JSON.parse(await readFile(file, 'utf8'));
    const { data: failure } = failureSchema.safeParse(response);
    if (failure) throw new ToolError(failure.error);
    return response;
  });
}

/** Only this user can read the folder. */
async function withTemporaryFolder<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'microcluster-plan-'));
  const cleanup = startWatchdog(CLEANUP, directory);
  try {
    return await use(directory);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 5 }).finally(() =>
      cleanup.destroy(),
    );
  }
}
