/** Reads the join token for `microctl init` without exposing it to other users of the machine. */
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { decodeText } from '@microcluster/nest/operator-input';
import { describeError } from '../errors.js';
import type { Settings } from '../settings.js';

/** The flags that name a token's source. */
export interface TokenOptions {
  /** The token itself, or `-` for standard input. */
  readonly token?: string;
  readonly tokenFile?: string;
}

const STANDARD_INPUT = '-';
/** The message of Go's microctl if neither option is given. */
const NEITHER = 'Option must be one of bootstrap or token';

/**
 * Returns the join token unparsed, because the daemon parses it. Without an option, it prompts on a terminal.
 *
 * @param name the name of the joining member
 * @throws Error if there is no token
 */
export async function joinToken(
  settings: Settings,
  name: string,
  { token, tokenFile }: TokenOptions,
): Promise<string> {
  const { terminal, signal } = settings;
  if (tokenFile !== undefined) {
    if (token !== undefined) throw new Error('Pass either --token or --token-file, not both');
    const read = required(await readTokenFile(tokenFile, signal), `The file ${tokenFile} is empty`);
    if (await isOpenToAll(tokenFile)) {
      terminal.err(
        `Warning: every user of this machine can read the token in ${tokenFile} and use it first; run umask 077 before you create such a file\n`,
      );
    }
    return read;
  }
  if (token === STANDARD_INPUT && !terminal.isInteractive) {
    return required(await terminal.readInput(signal), 'There is no token on standard input');
  }
  if (token === undefined || token === STANDARD_INPUT) {
    if (!terminal.isInteractive) throw new Error(NEITHER);
    const question = `Join token for ${name} (input is hidden): `;
    return required(await terminal.ask(question, signal, { isSecret: true }), NEITHER);
  }
  terminal.err(
    'Warning: every user of this machine can read a token in a command line and use it first; use --token - or --token-file\n',
  );
  return token;
}

async function readTokenFile(file: string, signal: AbortSignal): Promise<string> {
  try {
    return decodeText(await readFile(file, { signal }), 'it');
  } catch (cause) {
    signal.throwIfAborted();
    throw new Error(`The token cannot be read from ${file}: ${describeError(cause)}`, { cause });
  }
}

/** Whether every user can read the file and traverse all of its parent directories. */
async function isOpenToAll(file: string): Promise<boolean> {
  const status = await stat(file);
  if (!status.isFile() || (status.mode & 0o004) === 0) return false;
  let directory = path.resolve(file);
  do {
    directory = path.dirname(directory);
    if (((await stat(directory)).mode & 0o001) === 0) return false;
  } while (directory !== path.dirname(directory));
  return true;
}

function required(token: string, otherwise: string): string {
  if (token.trim() === '') throw new Error(otherwise);
  return token;
}
