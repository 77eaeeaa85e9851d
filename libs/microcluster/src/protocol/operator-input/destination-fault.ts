/**
 * Detects the mistakes that would send backups to another place than the operator means. Each function returns the end
 * of an error message, or `undefined` if there is no mistake.
 */
import { shellFault } from './state-path.js';
import { wordFault } from './typed-word.js';

/** Detects syntax that would be taken literally, in any segment of a path or a URL. */
export function literalFault(text: string): string | undefined {
  if (/\s(?:;|\/\/)/.test(text)) return 'ends with a comment; move the comment to a separate line';
  if (/%[a-z](?![a-z\d])|`/i.test(text)) {
    return 'contains a specifier or a command, which only systemd or a shell expands; write it in full';
  }
  return [text, ...text.split('/')]
    .map((part) => wordFault(part) ?? shellFault(part))
    .find((fault) => fault !== undefined);
}

/** Also detects a URL, `host:path`, `//host/share` and `\\host\share`. */
export function localPathFault(text: string): string | undefined {
  const isRemote = /^(?!file:)[\w.@+[\]-]+:|^[/\\]{2}[^/]/i.test(text);
  return isRemote
    ? 'is not a local path; mount it, and write the path on this machine'
    : literalFault(text);
}
