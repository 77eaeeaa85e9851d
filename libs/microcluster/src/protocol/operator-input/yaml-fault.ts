/** Says what is wrong with a text that a parser of YAML has refused. */
import { YAMLParseError } from 'yaml';
import { errorMessage } from '../../errors/causes.js';
import { quoted } from './typed-word.js';

/**
 * The parser's reason and the line that it means, since tabs and odd spaces are not to be seen in an editor.
 *
 * @param error what the parser has thrown
 */
export function yamlFault(error: unknown, text: string): string {
  const [reason = ''] = errorMessage(error).split('\n', 1);
  const place = error instanceof YAMLParseError ? error.linePos?.[0].line : undefined;
  const line = place === undefined ? undefined : text.split(/\r\n?|\n/)[place - 1];
  return line === undefined ? reason : `${reason} ${quoted(line)}`;
}
