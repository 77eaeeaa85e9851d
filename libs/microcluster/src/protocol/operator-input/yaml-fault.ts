/** Describes a YAML syntax error. */
import { YAMLParseError } from 'yaml';
import { errorMessage } from '../../errors/causes.js';
import { quoted } from './typed-word.js';

/**
 * Returns the parser's message and the quoted line, because tabs and unusual spaces are invisible in an editor.
 *
 * @param error the error that the parser threw
 */
export function yamlFault(error: unknown, text: string): string {
  const [reason = ''] = errorMessage(error).split('\n', 1);
  const place = error instanceof YAMLParseError ? error.linePos?.[0].line : undefined;
  const line = place === undefined ? undefined : text.split(/\r\n?|\n/)[place - 1];
  return line === undefined ? reason : `${reason} ${quoted(line)}`;
}
