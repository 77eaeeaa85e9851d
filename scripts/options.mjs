/** The command line of a development script: its options, its errors and its exit code. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

/**
 * Parses the command line. `--help` prints the script's header comment and exits. An unknown option prints an error and
 * exits with 1.
 *
 * @param {string} script the path of the script
 * @param {import('node:util').ParseArgsConfig['options']} options
 */
export function optionsOf(script, options) {
  try {
    const help = { type: 'boolean', short: 'h', default: false };
    const { values } = parseArgs({ options: { ...options, help }, allowNegative: true });
    if (!values.help) return values;
    const [, comment = ''] = /^\/\*\*\n(.*?)\n \*\/$/ms.exec(readFileSync(script, 'utf8')) ?? [];
    console.log(comment.replaceAll(/^ \* ?/gm, ''));
    process.exit(0);
  } catch (error) {
    exitWithError(error.message);
  }
}

/** The absolute path of a file or folder from the command line. npm runs scripts in the repository, not where it was called. */
export const callersPath = (path) => resolve(process.env['INIT_CWD'] ?? '.', path);

/** Runs the work of a script. If it fails, prints the message without a stack, and sets the exit code. */
export async function runScript(work) {
  try {
    await work();
  } catch (error) {
    console.error(`Error: ${error.message}`);
    process.exitCode = 1;
  }
}

/** Prints the message, and exits at once with 1. */
export function exitWithError(message) {
  console.error(`Error: ${message}`);
  process.exit(1);
}
