/** Generates JSON Schemas from the Zod schemas that parse the protocol (protocol.md, "Data types"). */
import { z } from 'zod';

/** An OpenAPI 3.1 schema, which is JSON Schema draft 2020-12. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** A request may omit fields that have a default. A reply has every field. */
export type WireDirection = 'request' | 'reply';

/** Collects the named schemas of one document, so that operations can refer to them. */
export interface SchemaNames {
  /** Returns `undefined` for a schema that is inlined. */
  readonly nameOf: (schema: z.core.$ZodType, direction: WireDirection) => string | undefined;
  readonly components: Map<string, JsonSchema>;
}

/** Converts the JSON side of `schema`. A named schema is added to the components and becomes a reference. */
export function wireSchema(
  schema: z.core.$ZodType,
  direction: WireDirection,
  names: SchemaNames,
): JsonSchema {
  const name = names.nameOf(schema, direction);
  if (name === undefined) return convert(schema, direction, names);
  if (!names.components.has(name)) {
    names.components.set(name, {});
    names.components.set(name, convert(schema, direction, names));
  }
  return { $ref: `#/components/schemas/${name}` };
}

function convert(
  schema: z.core.$ZodType,
  direction: WireDirection,
  names: SchemaNames,
): JsonSchema {
  const unwrapped = unwrapCodec(schema, direction);
  const { $schema: _dialect, ...converted } = z.toJSONSchema(unwrapped ?? schema, {
    io: 'input',
    // Zod cannot represent a bigint, which is an integer in our JSON.
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => {
      if (zodSchema instanceof z.ZodBigInt) jsonSchema.type = 'integer';
      if (zodSchema === (unwrapped ?? schema) || unwrapCodec(zodSchema, direction) === undefined)
        return;
      for (const key of Object.keys(jsonSchema)) Reflect.deleteProperty(jsonSchema, key);
      Object.assign(jsonSchema, wireSchema(zodSchema, direction, names));
    },
  });
  return converted;
}

/**
 * Returns the schema behind a codec that only normalizes its input, as in `goObject`. Zod would describe the codec
 * instead, which accepts any value.
 */
function unwrapCodec(
  schema: z.core.$ZodType,
  direction: WireDirection,
): z.core.$ZodType | undefined {
  if (!(schema instanceof z.ZodPipe) || !(schema.in instanceof z.ZodCodec)) return undefined;
  const { out } = schema;
  const described = out instanceof z.ZodObject ? z.object(fieldsOf(out, direction)) : out;
  return schema.in.in instanceof z.ZodNullable && described instanceof z.ZodType
    ? described.nullable()
    : described;
}

function fieldsOf(object: z.ZodObject, direction: WireDirection): z.ZodRawShape {
  return Object.fromEntries(
    Object.entries(object.shape).map(([key, field]) => {
      if (!(field instanceof z.ZodDefault)) return [key, field];
      const inner = field.unwrap();
      return [
        key,
        direction === 'request' && inner instanceof z.ZodType ? inner.optional() : inner,
      ];
    }),
  );
}
