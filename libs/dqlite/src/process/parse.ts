/** Builds parsers for the messages that cross a process boundary. The compiler checks each one against its type. */

/** @throws TypeError that has `name` if the value is invalid */
export type Parser<T> = (value: unknown, name: string) => T;

type FieldParsers<T> = { readonly [Name in keyof T]-?: Parser<T[Name]> };

function checked<T>(isValid: (value: unknown) => boolean): Parser<T> {
  return (value, name) => {
    if (!isValid(value)) throw new TypeError(`${name} is missing or of the wrong type`);
    return value as T;
  };
}

export const string = checked<string>((value) => typeof value === 'string');
export const number = checked<number>(Number.isFinite);
export const bigint = checked<bigint>((value) => typeof value === 'bigint');
export const boolean = checked<boolean>((value) => typeof value === 'boolean');
export const bytes = checked<Uint8Array>((value) => value instanceof Uint8Array);
export const anyObject = checked<Readonly<Record<string, unknown>>>(
  (value) => typeof value === 'object' && value !== null,
);

export function oneOf<T extends string>(values: readonly T[]): Parser<T> {
  return checked((value) => values.some((known) => known === value));
}

export function optional<T>(parse: Parser<T>): Parser<T | undefined> {
  return (value, name) => (value === undefined ? undefined : parse(value, name));
}

export function list<T>(parse: Parser<T>): Parser<T[]> {
  const array = checked<unknown[]>(Array.isArray);
  return (value, name) => array(value, name).map((item) => parse(item, name));
}

export const stringMap: Parser<Record<string, string>> = (value, name) =>
  Object.fromEntries(
    Object.entries(anyObject(value, name)).map(([key, it]) => [key, string(it, key)]),
  );

/** The result has only the declared fields, without those that are undefined. */
export function object<T>(fields: FieldParsers<T>): Parser<T> {
  const parsers = Object.entries<Parser<unknown>>(fields);
  return (value, name) => {
    const given = anyObject(value, name);
    const entries = parsers.map(([key, parse]) => [key, parse(given[key], key)]);
    return Object.fromEntries(entries.filter(([, field]) => field !== undefined)) as T;
  };
}

/** Parses a union whose field `tag` selects the other fields. */
export function union<T extends Record<Tag, string>, Tag extends string = 'type'>(
  tag: Tag,
  variants: { readonly [Variant in T as Variant[Tag]]: FieldParsers<Omit<Variant, Tag>> },
): Parser<T> {
  const fields = variants as Readonly<Record<string, object>>;
  const parseTag = oneOf(Object.keys(fields));
  return (value, name) => {
    const variant = fields[parseTag(anyObject(value, name)[tag], tag)];
    return object({ [tag]: string, ...variant })(value, name) as T;
  };
}
