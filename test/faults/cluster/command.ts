/** Runs a system program and waits for it to exit. */
import { spawn } from 'node:child_process';

const TIMEOUT_MS = 30_000;

/**
 * @param input the program's standard input
 * @returns its standard output
 * @throws Error with its standard error if it cannot start, fails, or takes longer than 30 s
 */
export function run(command: readonly string[], input = ''): Promise<string> {
  const [program = '', ...args] = command;
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      stdio: 'pipe',
      timeout: TIMEOUT_MS,
      killSignal: 'SIGKILL',
    });
    let out = '';
    let err = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      out += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      err += text;
    });
    child.once('error', reject);
    child.once('close', (code) => {
      if (code === 0) resolve(out);
      else reject(new Error(`${command.join(' ')}: ${err.trim() || `exited with ${code}`}`));
    });
    child.stdin.on('error', () => undefined); // it may exit without reading
    child.stdin.end(input);
  });
}
