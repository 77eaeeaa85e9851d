/** Runs another program with this process's output. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { CreateError } from './create-error.js';

export interface RunOptions {
  readonly cwd: string;
  /** Kills the program and its children. */
  readonly signal: AbortSignal;
  /** Discards the standard output, but not the errors. */
  readonly quiet?: boolean;
}

/**
 * Settles only after the program has exited, so that the caller can remove the files that it wrote.
 *
 * @returns whether the program succeeded
 */
export async function run(
  program: string,
  args: readonly string[],
  { cwd, signal, quiet = false }: RunOptions,
): Promise<boolean> {
  signal.throwIfAborted();
  const child = spawn(program, args, {
    cwd,
    // Start a separate process group, so that a signal also reaches the install scripts of npm.
    detached: true,
    stdio: ['ignore', quiet ? 'ignore' : 'inherit', 'inherit'],
  });
  const kill = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // macOS reports EPERM for a group that has just exited.
    }
  };
  signal.addEventListener('abort', kill);
  try {
    await once(child, 'exit');
  } catch (cause) {
    throw new CreateError(`Cannot run ${program}: ${(cause as Error).message}`, { cause });
  } finally {
    signal.removeEventListener('abort', kill);
  }
  signal.throwIfAborted();
  return child.exitCode === 0;
}
