/** Loads the schemas on first use, because loading Zod would exceed the CLI's startup budget. */
import type { z } from 'zod';
import type * as schemas from '../protocol/schemas.js';

type Schemas = typeof schemas;

export type SchemaName = Extract<keyof Schemas, `${string}Schema`>;
export type WireValue<Name extends SchemaName> = z.output<Schemas[Name]>;

const loadSchemas = () =>
  Promise.all([import('../protocol/schemas.js'), import('../protocol/parse-body.js')]);
let loaded: ReturnType<typeof loadSchemas> | undefined;

/** The schema called `name`, with the functions that apply it. */
export async function wireFormat<Name extends SchemaName>(name: Name) {
  const [schemas, { encodeValue, parseValue }] = await (loaded ??= loadSchemas());
  const schema: z.ZodType = schemas[name];
  return { schema: schema as z.ZodType<WireValue<Name>>, encodeValue, parseValue };
}
