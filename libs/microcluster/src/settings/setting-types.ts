/** The types of the settings. A schema receives Zod as an argument, because loading it would slow down `--help`. */
import type { z as Zod } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { Address, DEFAULT_PORT } from '../protocol/address.js';
import { localPathFault } from '../protocol/operator-input/destination-fault.js';
import { parseDuration, parseTimeLimit } from '../protocol/operator-input/typed-duration.js';
import { parseEnvFlag, quoted } from '../protocol/operator-input/typed-word.js';

/** The part of Zod that a schema may use. If all of it were passed, a bundle would have to contain all of its locales. */
export type SchemaBuilders = Pick<
  typeof Zod,
  'array' | 'boolean' | 'enum' | 'int' | 'literal' | 'number' | 'record' | 'string' | 'union'
>;

export interface SettingType<T = unknown> {
  /** Validates the option. */
  readonly schema: (z: SchemaBuilders) => Zod.ZodType<T>;
  /** Converts the text of a flag or a variable, or throws an error that says what is wrong. */
  readonly parse?: (text: string) => T;
  /** Replaces `parse` when the module reads the variable. Its `InvalidValueError` names the variable. */
  readonly read?: (text: string, variable: string) => T;
  readonly default?: T;
  /** The default as an operator types it, for the help. */
  readonly defaultText?: string;
}

export interface TypeWithDefault<T> extends SettingType<T> {
  readonly default: T;
}

/** Durations as an operator types them. */
type Range = Readonly<Record<'min' | 'max' | 'default', string>>;

export const custom = <T>(schema: SettingType<T>['schema']): SettingType<T> => ({ schema });

export const withDefault = <T>(type: SettingType<T>, value: T): TypeWithDefault<T> => ({
  ...type,
  default: value,
});

export const string = (error: string) => custom((z) => z.string({ error }));

export const nonEmpty = (error: string) => custom((z) => z.string({ error }).min(1, { error }));

export const list = (
  error: string,
  separator: string | RegExp,
): SettingType<readonly string[]> => ({
  schema: (z) => z.array(z.string(), { error }),
  read: (text) => text.split(separator).filter((entry) => entry !== ''),
});

/** @param advice follows the value in the error about an invalid variable */
export const optionalBoolean = (advice = '; set it to true or false'): SettingType<boolean> => ({
  schema: (z) => z.boolean({ error: 'must be true or false' }),
  read: reader(parseEnvFlag, advice),
});

export const boolean = (advice?: string): TypeWithDefault<boolean> =>
  withDefault(optionalBoolean(advice), false);

export const wholeNumber = (min: number, max: number): SettingType<number> => ({
  schema: (z) => {
    const error = `must be a whole number from ${min} to ${max.toLocaleString('en-US')}`;
    return z.int({ error }).min(min, { error }).max(max, { error });
  },
  parse: Number,
});

/** Milliseconds in an option, and a text such as `1m30s` in a flag or a variable. */
export function duration(texts: Range): TypeWithDefault<number> {
  const [min, max] = [milliseconds(texts.min), milliseconds(texts.max)];
  return {
    schema: (z) =>
      z
        .number({ error: `must be a number of milliseconds from ${min} to ${max}` })
        .int({ error: 'must be a whole number of milliseconds' })
        .min(min, { error: `must be at least ${min} ms` })
        .max(max, { error: `must be at most ${max} ms` }),
    parse: (text) => {
      const value = milliseconds(text);
      if (value >= min && value <= max) return value;
      throw new Error(`It must be between ${texts.min} and ${texts.max}.`);
    },
    default: milliseconds(texts.default),
    defaultText: texts.default,
  };
}

/** Like {@link duration}, but a variable may also be a plain number of seconds. */
export function timeLimit(texts: Range): TypeWithDefault<number> {
  const [min, max] = [milliseconds(texts.min), milliseconds(texts.max)];
  return {
    schema: (z) =>
      z
        .int({ error: `must be a whole number of milliseconds from ${min} to ${max}` })
        .min(min, { error: `must be at least ${min} ms` })
        .max(max, { error: `must be at most ${max} ms` }),
    parse: parseTimeLimit,
    default: milliseconds(texts.default),
  };
}

function milliseconds(text: string): number {
  return Number(parseDuration(text) / 1_000_000n);
}

/** A flag or a variable may use any case. */
export function oneOf<const Choice extends string>(...choices: Choice[]): SettingType<Choice> {
  const find = (text: string) => choices.find((choice) => choice === text.trim().toLowerCase());
  return {
    schema: (z) => z.enum(choices, { error: `must be '${choices.join("' or '")}'` }),
    parse: (text) => find(text) ?? fail(new Error(`Allowed choices are ${choices.join(', ')}.`)),
    read: reader(find, `; set it to ${choices.join(' or ')}`),
  };
}

/** The number of voters of a Go member, and of a member without the setting. */
export const DEFAULT_VOTERS = 3;
const VOTER_COUNTS = [DEFAULT_VOTERS, 5, 7] as const;

export const voterCount: TypeWithDefault<number> = {
  schema: (z) => z.literal(VOTER_COUNTS, { error: 'must be 3, 5 or 7' }),
  ...digits((text) => VOTER_COUNTS.map(String).includes(text), 'It must be 3, 5 or 7.'),
  default: DEFAULT_VOTERS,
};

export const domainNumber: TypeWithDefault<number> = {
  schema: (z) => z.int('must be a whole number from 0').min(0, 'must be a whole number from 0'),
  ...digits(
    (text) => /^\d+$/.test(text) && Number.isSafeInteger(Number(text)),
    'It must be a whole number from 0. Give each rack or site a number.',
  ),
  default: 0,
};

export const bytes = custom((z) =>
  z
    .number({ error: 'must be a number of bytes from 0 to 2^40' })
    .int({ error: 'must be a whole number of bytes' })
    .min(0, { error: 'must be at least 0 bytes' })
    .max(2 ** 40, { error: 'must be at most 2^40 bytes' }),
);

export const poolSize = custom((z) =>
  z
    .int({ error: 'must be a whole number from 1 to 64' })
    .min(1, { error: 'must be at least 1' })
    .max(64, { error: 'must be at most 64' }),
);

export const founders = custom((z) =>
  z.union([z.string(), z.record(z.string(), z.string())], {
    error: 'must map names to addresses, or be a text such as n1=10.0.0.1:8443',
  }),
);

export const MANAGEMENT_ADDRESS_RULE =
  'use ip:port, :port for all interfaces, http://127.0.0.1:port, or off';

/** The directory of the backups. Its errors do not quote the value, because the URL of a share may have a password. */
export const directory: SettingType<string> = {
  schema: (z) =>
    nonEmpty('must name a directory')
      .schema(z)
      .refine((text) => directoryFault(text) === undefined, {
        error: ({ input }) => directoryFault(String(input)),
      }),
  read: (text, variable) => {
    const fault = directoryFault(text.trim());
    return fault === undefined ? text.trim() : fail(new InvalidValueError(`${variable} ${fault}`));
  },
};

function directoryFault(text: string): string | undefined {
  return /^s3:/i.test(text)
    ? 'is an S3 URL; set it as backups.s3.url or MICROCLUSTER_BACKUP_S3_URL instead'
    : localPathFault(text);
}

export const literalAddress = custom((z) => {
  const error = 'must be a literal IP address and port such as 10.0.0.1:8443';
  const options = { defaultPort: DEFAULT_PORT, literal: true };
  return z.string({ error }).refine((text) => Address.tryParse(text, options), { error });
});

const onLoopback = (text: string): string => (text.startsWith(':') ? `127.0.0.1${text}` : text);

export const metricsAddress: SettingType<string> = {
  schema: (z) => {
    const error = 'must be ip:port, or :port for loopback';
    const isValid = (text: string) => Address.tryParse(text, { literal: true });
    return z.string({ error }).transform(onLoopback).refine(isValid, { error });
  },
  parse: (text) => {
    const address = Address.parse(onLoopback(text));
    if (address.port === 0) throw new Error('The port must be between 1 and 65535.');
    return address.toString();
  },
};

/** The parsers of a number that a flag and the module reject with the same sentence. */
function digits(isValid: (text: string) => boolean, rule: string) {
  const convert = (text: string) => (isValid(text.trim()) ? Number(text) : undefined);
  return {
    parse: (text: string) => convert(text) ?? fail(new Error(rule)),
    read: reader(convert, `. ${rule}`),
  };
}

function reader<T>(convert: (text: string) => T | undefined, advice: string) {
  return (text: string, variable: string): T =>
    convert(text) ?? fail(new InvalidValueError(`${variable} is ${quoted(text)}${advice}`));
}

function fail(error: Error): never {
  throw error;
}
