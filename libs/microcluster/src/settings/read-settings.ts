/** Derives the schemas and the values of the options from the table. A prefix such as `timeouts.` selects a group. */
import { z } from 'zod';
import { errorMessage } from '../errors/causes.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import type { SchemaBuilders, SettingType } from './setting-types.js';
import { SETTING_ENTRIES, SETTINGS, type Setting } from './settings-table.js';

export type Environment = Readonly<Record<string, string | undefined>>;

type Table = typeof SETTINGS;

/** A setting's value, which is `undefined` only if the setting is optional and has no default. */
type Value<Entry> = Entry extends { type: SettingType<infer T> }
  ? T | (Entry extends { required: true } | { type: { default: unknown } } ? never : undefined)
  : never;

type NameIn<Prefix extends string, Option> = Option extends `${Prefix}${infer Name}`
  ? Exclude<Name, `${string}.${string}`>
  : never;

/** The values of a group, without its subgroups. */
export type Settings<Prefix extends string> = {
  readonly [Option in keyof Table as NameIn<Prefix, Option>]: Value<Table[Option]>;
};

const BUILDERS: SchemaBuilders = {
  array: z.array,
  boolean: z.boolean,
  enum: z.enum,
  int: z.int,
  literal: z.literal,
  number: z.number,
  record: z.record,
  string: z.string,
  union: z.union,
};

export function schemaOf<T>(type: SettingType<T>): z.ZodType<T> {
  return type.schema(BUILDERS);
}

/** The schemas of a group's options, for `z.object`. They apply no defaults, because a variable comes first. */
export function schemasOf<Prefix extends string>(prefix: Prefix) {
  return mapGroup(prefix, (_name, { type, required }) =>
    required ? schemaOf(type) : schemaOf(type).optional(),
  ) as { [Name in keyof Settings<Prefix>]: z.ZodOptional<z.ZodType<Settings<Prefix>[Name]>> };
}

/**
 * Takes each setting of a group from its option, or else from its variable, or else from its default.
 *
 * @throws InvalidValueError that names an invalid variable
 */
export function readSettings<Prefix extends string>(
  prefix: Prefix,
  options: object | undefined,
  environment: Environment,
): Settings<Prefix> {
  return mapGroup(prefix, (name, setting) => {
    const option: unknown = Reflect.get(options ?? {}, name);
    const value = setting.variable ? (option ?? readVariable(setting, environment)) : option;
    return value === undefined ? setting.type.default : value;
  }) as Settings<Prefix>;
}

/** An empty variable counts as not set. @throws InvalidValueError that names the variable */
export function readVariable<T>(
  { variable = '', verbatim, type }: Setting & { readonly type: SettingType<T> },
  environment: Environment,
): T | string | undefined {
  const raw = environment[variable] ?? '';
  const text = verbatim ? raw : raw.trim();
  if (text === '') return undefined;
  if (type.read !== undefined) return type.read(raw, variable) as T;
  try {
    return type.parse === undefined ? text : (schemaOf(type).parse(type.parse(text)) as T);
  } catch (error) {
    throw new InvalidValueError(
      error instanceof z.ZodError
        ? `${variable} is ${quoted(text)}, but ${error.issues[0]?.message}`
        : `${variable}: ${errorMessage(error)}`,
    );
  }
}

/** The value of the first of these variables that is not empty. */
export function variableIn(environment: Environment, ...names: string[]): string | undefined {
  return names.map((name) => environment[name]?.trim()).find(Boolean);
}

function mapGroup(prefix: string, map: (name: string, setting: Setting) => unknown): unknown {
  const entries = SETTING_ENTRIES.flatMap(([option, setting]) => {
    const name = option.slice(prefix.length);
    return option.startsWith(prefix) && !name.includes('.') ? [[name, map(name, setting)]] : [];
  });
  return Object.fromEntries(entries);
}
