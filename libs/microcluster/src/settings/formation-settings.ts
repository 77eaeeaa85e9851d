/** Validates the option `formation` and its environment variables. */
import { hostname } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import { errorMessage } from '../errors/causes.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { nameFault } from '../protocol/member-name.js';
import { quoted, wordFault } from '../protocol/operator-input/typed-word.js';
import { parseAdvertised } from './member-addresses.js';
import { readSettings, schemasOf } from './read-settings.js';

/** Every machine contacts every founder in each round, and all founders must be up to form the cluster. */
export const MAX_FOUNDERS = 15;

/** A machine on the list of founders. */
export interface Founder {
  readonly name: string;
  /** In canonical form. */
  readonly address: string;
}

/** The option `formation` with all defaults applied. */
export interface ParsedFormation {
  readonly name: string;
  /** The address that this member advertises: the option `address`, or else its entry in the list. */
  readonly address: string;
  /** Sorted by name, and never empty. */
  readonly founders: readonly Founder[];
  /** An absolute path. */
  readonly secretFile: string;
  readonly joinOnly: boolean;
}

/** The types of the option's fields. {@link parseFormation} validates their values. */
export const formationOptions = z.strictObject(schemasOf('formation.'), {
  error: 'must be an object with only name, founders, secretFile and joinOnly',
});

/**
 * Combines the option with the environment, field by field. An empty value counts as not set.
 *
 * @param daemon the daemon's other settings, and its recorded name and address if it is a member
 * @returns `undefined` without founders. The daemon then waits for an operator to bootstrap or join it.
 * @throws InvalidValueError that names the setting and its expected value
 */
export function parseFormation(
  options: z.output<typeof formationOptions> = {},
  environment: NodeJS.ProcessEnv,
  daemon: {
    readonly address: string | undefined;
    readonly engine: string | undefined;
    readonly recorded?: Founder | undefined;
  },
): ParsedFormation | undefined {
  const settings = readSettings('formation.', options, environment);
  const founders = parseFounders(settings.founders ?? '');
  const { joinOnly } = settings;
  if (founders.length === 0) {
    if (!joinOnly) return undefined;
    throw new InvalidValueError(
      'Join-only mode needs the founders to contact; set formation.founders, MICROCLUSTER_FOUNDERS or --founders',
    );
  }
  const { recorded } = daemon;
  const wanted = recorded?.name ?? parseOwnName(settings.name ?? '');
  const own =
    founders.find((founder) => founder.name === wanted) ??
    founders.find((founder) => founder.name.toLowerCase() === wanted.toLowerCase());
  const name = (recorded ?? own)?.name ?? wanted;
  const secretFile = parseSecretPath(settings.secretFile ?? '');
  const address = daemon.address ?? (own ?? recorded)?.address;
  if (address === undefined) {
    const names = founders.map((founder) => founder.name).join(', ');
    throw new InvalidValueError(
      `This machine is named ${name}, and the founders are ${names}; on a founder, set formation.name, MICROCLUSTER_NAME or --name; on any other machine, set address, MICROCLUSTER_ADDRESS or --address`,
    );
  }
  if (
    daemon.engine === 'sqlite' &&
    founders.some((founder) => founder !== own && founder.address !== recorded?.address)
  ) {
    throw invalidFounders('the embedded engine allows only one member; use the engine dqlite');
  }
  return { name, address, founders, secretFile, joinOnly };
}

/** @throws InvalidValueError */
export function parseFounders(list: string | Readonly<Record<string, string>>): readonly Founder[] {
  const entries = typeof list === 'string' ? splitFounders(list) : Object.entries(list);
  if (entries.length > MAX_FOUNDERS) {
    throw invalidFounders(
      `the list has ${entries.length} entries; list at most ${MAX_FOUNDERS}, and let the other machines join them`,
    );
  }
  const founders = entries.map(([name, address]) => parseFounder(name, address));
  for (const field of ['name', 'address'] as const) {
    const values = founders.map((founder) => founder[field]);
    const repeated = values.find((value, index) => values.indexOf(value) !== index);
    if (repeated !== undefined) {
      throw invalidFounders(`the ${field} ${repeated} appears twice; list each founder once`);
    }
  }
  // Sort independently of the machine's locale, because the order decides who bootstraps.
  return founders.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Entries are separated by commas or white space. */
function splitFounders(text: string): (readonly [name: string, address: string])[] {
  const fault = wordFault(text.trim());
  if (fault !== undefined) throw invalidFounders(`the list ${fault}`);
  return text
    .split('=')
    .map((part) => part.trim())
    .join('=')
    .split(/[\s,]+/)
    .filter((entry) => entry !== '')
    .map((entry) => {
      const [name = '', address = '', ...rest] = entry.split('=');
      if (name !== '' && address !== '' && rest.length === 0) return [name, address];
      throw invalidFounders(
        `${quoted(entry)} is not NAME=ADDRESS; write a list such as n1=10.0.0.1:8443,n2=10.0.0.2:8443`,
      );
    });
}

function parseFounder(name: string, address: string): Founder {
  const fault = nameFault(name);
  if (fault !== undefined) throw invalidFounders(`${quoted(name)} is not a valid name: ${fault}`);
  try {
    return { name, address: parseAdvertised(address) };
  } catch (error) {
    throw invalidFounders(`${name}: ${errorMessage(error)}`);
  }
}

function invalidFounders(reason: string): Error {
  return new InvalidValueError(`Invalid founders: ${reason}`);
}

function parseOwnName(text: string): string {
  const isSet = text.trim() !== '';
  const name = isSet ? text.trim() : (hostname().split('.', 1)[0] ?? '');
  const fault = nameFault(name);
  if (fault === undefined) return name;
  throw new InvalidValueError(
    `The ${isSet ? 'name' : 'host name'} ${quoted(name)} is not a valid member name: ${fault}; set formation.name, MICROCLUSTER_NAME or --name`,
  );
}

/** The errors never quote the value, because it may be the secret itself. */
function parseSecretPath(text: string): string {
  const file = text.trim();
  const setting = 'formation.secretFile, MICROCLUSTER_SECRET_FILE or --secret-file';
  if (file === '') {
    throw new InvalidValueError(
      `The founders need a shared secret; create one with "microctl secret generate FILE", copy it to every machine, and set ${setting}`,
    );
  }
  if (/^\W*[0-9a-f]{60,}\W*$/i.test(file)) {
    throw new InvalidValueError(
      `The path of the secret file looks like a secret; store the secret in a file, and set ${setting} to that file's path`,
    );
  }
  const fault = wordFault(file);
  if (fault !== undefined) throw new InvalidValueError(`The path of the secret file ${fault}`);
  return path.resolve(file);
}
