/** Runs the built programs as an operator would. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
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
export async function runProgram(
  program: 'microctl' | 'microd',
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
  input = '',
  prefix: readonly string[] = [],
): Promise<ProgramResult> {
  const file = resolve(REPOSITORY, 'dist', program, 'main.js');
  const [command, ...rest] = [...prefix, process.execPath, file, ...args];
  const child = spawn(command ?? process.execPath, rest, { env, stdio: 'pipe' });
  // The program may exit without reading its input.
  child.stdin.on('error', () => undefined).end(input);
  const [out, err] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  return { code: child.exitCode, out, err };
}
