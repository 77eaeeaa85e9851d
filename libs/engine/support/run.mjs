/** Runs other programs, and either shows or captures their output. */
import { spawn } from 'node:child_process';

/**
 * Runs a program and waits for it to exit.
 *
 * @param {string} command
 * @param {readonly string[]} args
 * @param {{cwd?: string, env?: NodeJS.ProcessEnv, show?: boolean, input?: string, timeoutMs?: number}} [options]
 *   `show` passes the output through; `input` is the standard input; the program is terminated after `timeoutMs`
 * @returns {Promise<{code: number, output: string}>} the exit code (127 if it cannot start) and the captured output
 */
export function run(
  command,
  args,
  { cwd, env = process.env, show = false, input, timeoutMs } = {},
) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd,
      env,
      timeout: timeoutMs,
      stdio: [input === undefined ? 'ignore' : 'pipe', ...Array(2).fill(show ? 'inherit' : 'pipe')],
    });
    // The program may exit without reading its input.
    child.stdin?.on('error', () => undefined).end(input);
    let output = '';
    const keep = (chunk) => {
      output += chunk;
    };
    child.stdout?.setEncoding('utf8').on('data', keep);
    child.stderr?.setEncoding('utf8').on('data', keep);
    child.once('error', (error) => resolve({ code: 127, output: error.message }));
    child.once('close', (code, signal) => resolve({ code: code ?? (signal ? 128 : 1), output }));
  });
}

/**
 * Runs a program that must succeed, within ten minutes.
 *
 * @param {string} command
 * @param {readonly string[]} args
 * @param {{cwd?: string, env?: NodeJS.ProcessEnv}} [options]
 * @returns {Promise<string>} its output
 * @throws {Error} with the last lines of its output
 */
export async function runOrThrow(command, args, options) {
  const { code, output } = await run(command, args, { ...options, timeoutMs: 10 * 60_000 });
  if (code !== 0) throw new Error(`${command} failed:\n${tail(output, 8)}`);
  return output;
}

/** Whether a program is on the PATH. */
export async function hasProgram(name) {
  const { code } = await run('sh', ['-c', `command -v ${name}`]);
  return code === 0;
}

/** The last lines of a program's output, for an error message. */
export function tail(output, lines = 15) {
  return output.trimEnd().split('\n').slice(-lines).join('\n');
}
