/** The YAML parser that all these packages use. */
import { parse, type ParseOptions, type SchemaOptions } from 'yaml';

export type YamlOptions = Pick<ParseOptions, 'intAsBigInt'> & Pick<SchemaOptions, 'schema'>;

/**
 * Parses YAML with any line endings. The `yaml` package alone does not accept CR as a line break.
 *
 * @throws YAMLParseError
 */
export function parseYaml(text: string, options: YamlOptions): unknown {
  return parse(text.replaceAll(/\r\n?/g, '\n'), { ...options, logLevel: 'error' });
}
