/** Runs the machine's programs for the installer. */
import { execFile, type ExecFileOptions } from 'node:child_process';
import { promisify } from 'node:util';

const TIMEOUT_MS = 15 * 60_000;
const MAX_OUTPUT_BYTES = 64 * 1024 ** 2;
const LOG_LINES = 30;
const MAX_LINE_LENGTH = 1_000;

/** A failure with the last lines of the program that has failed. The message has no final period. */
export class InstallerError extends Error {
  constructor(
    message: string,
    readonly log: string[] = [],
  ) {
    super(message);
  }
}

export function lastLines(output: string): string[] {
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  return lines.slice(-LOG_LINES).map((line) => line.slice(0, MAX_LINE_LENGTH));
}

/** @returns the standard output @throws InstallerError */
export async function run(
  program: string,
  args: readonly string[],
  { env, ...options }: Pick<ExecFileOptions, 'env' | 'timeout' | 'maxBuffer'> = {},
): Promise<string> {
  const running = promisify(execFile)(program, args, {
    env: { ...process.env, LC_ALL: 'C', ...env },
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    maxBuffer: MAX_OUTPUT_BYTES,
    ...options,
  });
  running.child.stdin?.end();
  try {
    return (await running).stdout;
  } catch (error) {
    const { stdout = '', stderr = '', killed, code, signal } = error as Record<string, string>;
    const cause = killed ? 'it has timed out' : lastLines(stderr).slice(0, 3).join(' ');
    const message = `${program} has failed: ${cause || (code ?? signal)}`;
    throw new InstallerError(message.replaceAll(/\s+/g, ' '), lastLines(`${stdout}\n${stderr}`));
  }
}

/** Flushes files and folders to the disk. */
export async function flush(...paths: string[]): Promise<void> {
  await run('sync', paths);
}
