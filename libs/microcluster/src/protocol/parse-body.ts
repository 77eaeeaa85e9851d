/** Validates external data with a schema, and reports all problems in one readable message. */
import { z } from 'zod';
import { checkField } from '../errors/field-error.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { stringifyJson } from './json.js';
import { visible } from './operator-input/typed-word.js';

/** The maximum number of problems in one error message. */
const MAX_FAULTS = 5;
/** The maximum length of one problem in characters. It may quote the input, which can be megabytes long. */
const MAX_FAULT_LENGTH = 300;

/**
 * Parses a JSON value, such as a request body or the metadata of a response.
 *
 * @param what names the value in the error message, such as `TokenRequest`
 * @throws InvalidValueError `Invalid TokenRequest: expire_after must be ...`
 */
export function parseValue<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  what: string,
): z.output<Schema> {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const { issues } = result.error;
  const faults = issues.slice(0, MAX_FAULTS).map(({ path, message }) => describe(path, message));
  const listed = faults.join('; ');
  const rest = issues.length > MAX_FAULTS ? `; and ${issues.length - MAX_FAULTS} more` : '';
  // Some problems already end with a period.
  throw new InvalidValueError(`Invalid ${what}: ${listed}${rest}`.replace(/\.?$/, '.'));
}

/** Like {@link parseValue}, for the body that a form sends. The response names the first invalid field. */
export function parseForm<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  what: string,
): z.output<Schema> {
  const parse = (): z.output<Schema> => parseValue(schema, value, what);
  const field = schema.safeParse(value).error?.issues[0]?.path[0];
  return typeof field === 'string' ? checkField(field, parse) : parse();
}

/** The JSON value that goes over the wire, with `bigint` where a number would lose precision. */
export function encodeValue<Schema extends z.ZodType>(
  schema: Schema,
  value: z.output<Schema>,
): z.input<Schema> {
  return z.encode(schema, value);
}

/** The JSON text of {@link encodeValue}. */
export function encodeBody<Schema extends z.ZodType>(
  schema: Schema,
  value: z.output<Schema>,
): string {
  return stringifyJson(encodeValue(schema, value));
}

/** Formats a problem on one line, whatever the input contains. */
function describe(path: readonly PropertyKey[], message: string): string {
  const text = path.length === 0 ? `it ${message}` : `${path.map(String).join('.')} ${message}`;
  const cut = text.length > MAX_FAULT_LENGTH ? `${text.slice(0, MAX_FAULT_LENGTH)}...` : text;
  return visible(cut).replaceAll('\n', '\\n');
}
