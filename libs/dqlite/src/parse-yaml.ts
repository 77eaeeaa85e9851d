/** The YAML parser that all these packages use. */
import { parse, type ParseOptions, type SchemaOptions } from 'yaml';

export type YamlOptions = Pick<ParseOptions, 'intAsBigInt'> & Pick<SchemaOptions, 'schema'>;

/**
 * Parses YAML as any editor saves it. The `yaml` package alone does not accept CR as a line break, and reads a byte
 * order mark before a list as a value.
 *
 * @throws YAMLParseError
 */
export function parseYaml(text: string, options: YamlOptions): unknown {
  const normalized = text.replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n');
  return parse(normalized, { ...options, logLevel: 'error' });
}
