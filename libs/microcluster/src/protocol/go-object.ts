/**
 * Parses objects as Go does: keys are case-insensitive, and `null` and missing fields are zero values (protocol.md,
 * "Data types").
 */
import { z } from 'zod';

type JsonObject = z.ZodRecord<z.ZodString, z.ZodUnknown>;

/** A codec between a JSON object and its parsed form. It writes exactly the keys of `Shape`, in order. */
export type GoObject<Shape extends z.ZodRawShape> = z.ZodPipe<
  z.ZodCodec<JsonObject, JsonObject>,
  z.ZodObject<Shape>
>;

/**
 * Declares an object of the wire format. A key that differs only in case is accepted, unless the exact key is present
 * too. Unknown keys are dropped. For a field with a default, `null` counts as missing.
 */
export function goObject<Shape extends z.ZodRawShape>(shape: Shape): GoObject<Shape> {
  const names = new Map(Object.keys(shape).map((name) => [name.toLowerCase(), name]));
  const withZeroValue = new Set(
    Object.entries(shape).flatMap(([name, field]) => (field instanceof z.ZodDefault ? [name] : [])),
  );
  const jsonObject = () => z.record(z.string(), z.unknown(), { error: 'must be an object' });
  const folded = z.codec(jsonObject(), jsonObject(), {
    decode: (input) => foldKeys(input, names, withZeroValue),
    encode: (output) => output,
  });
  return z.pipe(folded, z.object(shape));
}

/**
 * Validates the named fields of `schema` without decoding them, for a caller that prints what it received. The fields
 * are required, and come first in the result. Other fields are kept.
 */
export function rawFields<Shape extends z.ZodRawShape, Name extends keyof Shape & string>(
  schema: GoObject<Shape>,
  names: readonly Name[],
): z.ZodType<{ [Key in Name]: Exclude<z.input<Shape[Key]>, undefined> }>;
export function rawFields(schema: GoObject<z.ZodRawShape>, names: readonly string[]): z.ZodType {
  const fields = names.map((name) => {
    const field = schema.out.shape[name];
    const required = field instanceof z.ZodDefault ? field.unwrap() : field;
    return [name, required instanceof z.ZodCodec ? required.in : required];
  });
  return z.looseObject(Object.fromEntries(fields));
}

function foldKeys(
  input: Readonly<Record<string, unknown>>,
  names: ReadonlyMap<string, string>,
  withZeroValue: ReadonlySet<string>,
): Record<string, unknown> {
  const folded: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(input)) {
    const name = names.get(key.toLowerCase());
    if (name === undefined || (name !== key && Object.hasOwn(input, name))) continue;
    if (value === null && withZeroValue.has(name)) continue;
    folded[name] = value;
  }
  return folded;
}
