/** Validates the path of a state directory from a shell, a service file or a container definition. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { quoted, wordFault } from './typed-word.js';

const PARTS = ['certificates', 'control.socket', 'daemon.yaml', 'database', 'truststore'];

/**
 * Returns the absolute path of a state directory. It rejects a path that is probably a mistake, because the daemon
 * would create that directory and an existing member would start without its state. Any path that already holds a
 * member's state is accepted.
 *
 * @throws InvalidValueError that quotes the path and explains what is wrong with it
 */
export function stateDirectoryPath(text: string): string {
  const directory = path.resolve(text);
  const fault = wordFault(text) ?? shellFault(text) ?? partFault(directory);
  if (fault === undefined || existsSync(path.join(directory, 'daemon.yaml'))) return directory;
  throw new InvalidValueError(`The path of the state directory, ${quoted(text)}, ${fault}`);
}

/**
 * Detects an extra path segment, such as tab completion adds. It would create a new member inside the existing state
 * directory.
 */
function partFault(directory: string): string | undefined {
  const { dir, base } = path.parse(directory);
  if (!PARTS.includes(base) || !existsSync(path.join(dir, 'daemon.yaml'))) return undefined;
  return `is inside the state directory ${dir}; use that directory`;
}

/** Detects syntax that a shell or systemd should have expanded, and characters that were copied along with the path. */
export function shellFault(text: string): string | undefined {
  if (/^~|\$[\w{(]/.test(text))
    return 'contains ~ or a variable, which only a shell expands; write it in full';
  if (text.includes('\\')) return 'contains a backslash, which only a shell interprets; remove it';
  if (/^%[a-zA-Z]/.test(text))
    return 'begins with a specifier that only systemd expands; write it in full';
  if (/^file:/i.test(text)) return 'is a URL; use only the path';
  if (/[;,]$/.test(text)) return 'ends with a punctuation mark; remove it';
  if (/\s#/.test(text)) return 'ends with a comment; move the comment to a separate line';
  return undefined;
}
