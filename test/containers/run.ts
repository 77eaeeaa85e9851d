import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export const TIMEOUT_MS = 180_000;

/**
 * Runs a program to its end.
 *
 * @returns its standard output
 * @throws Error with its standard error, and its exit status as `code`
 */
export async function run(
  program: string,
  args: readonly string[],
  { cwd, input }: { readonly cwd?: string; readonly input?: string | undefined } = {},
): Promise<string> {
  const running = promisify(execFile)(program, args, { cwd, timeout: TIMEOUT_MS });
  // The program may exit without reading its input.
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout;
}
