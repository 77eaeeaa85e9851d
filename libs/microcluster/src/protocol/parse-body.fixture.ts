/** Parses JSON text with a schema, as a route does in two steps. */
import type { z } from 'zod';
import { parseJson } from './json.js';
import { parseValue } from './parse-body.js';

export function parseBody<S extends z.ZodType>(schema: S, text: string, what: string): z.output<S> {
  return parseValue(schema, parseJson(text), what);
}
