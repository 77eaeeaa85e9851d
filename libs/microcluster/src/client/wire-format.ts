/** Loads the schemas on first use, because loading Zod would exceed the CLI's startup budget. */
import type { z } from 'zod';
import type * as schemas from '../protocol/schemas.js';

type Schemas = typeof schemas;

/** Picks a schema once they are loaded. */
export type Select<Value> = (schemas: Schemas) => z.ZodType<Value>;

/** The schemas with the functions that apply them. */
export async function wireFormat() {
  const [schemas, { encodeValue, parseValue }] = await Promise.all([
    import('../protocol/schemas.js'),
    import('../protocol/parse-body.js'),
  ]);
  return { schemas, encodeValue, parseValue };
}
