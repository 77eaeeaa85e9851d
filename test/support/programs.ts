/** Runs the built programs as an operator would. */
import { execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

/** The repository. */
export const REPOSITORY = resolve(import.meta.dirname, '../..');
/** The version of our packages. */
export const VERSION: string = JSON.parse(
  readFileSync(join(REPOSITORY, 'package.json'), 'utf8'),
).version;

/**
 * The bundle of an application that a test starts instead of `microd`. A bundle starts in half the time.
 *
 * @param source its repository path without the extension, as listed in `scripts/build.mjs`
 */
export function testProgram(source: string): string {
  const file = join(REPOSITORY, 'dist', `${source}.js`);
  if (!existsSync(file)) throw new Error(`${file} is missing. Is it listed in scripts/build.mjs?`);
  return file;
}

export interface ProgramResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs a system program and waits for it to exit.
 *
 * @throws Error with its standard error if it fails
 */
export async function runFile(file: string, args: readonly string[]): Promise<void> {
  await promisify(execFile)(file, [...args]);
}

/** Runs `dist/<program>/main.js` with `input` on its standard input, and waits for it to exit. */
export function runProgram(
  program: 'microctl' | 'microd',
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
  input = '',
  prefix: readonly string[] = [],
): Promise<ProgramResult> {
  return new Promise((done, reject) => {
    const file = resolve(REPOSITORY, 'dist', program, 'main.js');
    const [command, ...rest] = [...prefix, process.execPath, file, ...args];
    const child = spawn(command ?? process.execPath, rest, { env, stdio: 'pipe' });
    let out = '';
    let err = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      out += chunk;
    });
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      err += chunk;
    });
    child.once('error', reject);
    child.once('close', (code) => done({ code, out, err }));
    child.stdin.on('error', () => undefined); // it may exit without reading
    child.stdin.end(input);
  });
}
