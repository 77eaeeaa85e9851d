/** Reads the settings that decide which members vote. Their flags and their environment variables share the parsers. */
import { errorMessage } from '../errors/causes.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { parseEnvFlag, quoted } from '../protocol/operator-input/typed-word.js';
import type { DynamicSettings } from './daemon-settings.js';

/** The number of voters of a Go member, of an earlier release, and of a member without the setting. */
export const DEFAULT_VOTERS = 3;
export const VOTER_COUNTS = [DEFAULT_VOTERS, 5, 7] as const;

type LayoutSettings = Pick<DynamicSettings, 'voters' | 'witness' | 'failureDomain'>;

/**
 * Takes each setting from the options, or else from its environment variable.
 *
 * @throws InvalidValueError if a variable has an invalid value
 */
export function layoutSettings(
  options: LayoutSettings,
  environment: NodeJS.ProcessEnv,
): Record<keyof LayoutSettings, unknown> {
  const read = (variable: string, parse: (text: string) => unknown): unknown => {
    const text = environment[variable] ?? '';
    try {
      return text.trim() === '' ? undefined : parse(text);
    } catch (error) {
      throw new InvalidValueError(`${variable} is ${quoted(text)}. ${errorMessage(error)}`);
    }
  };
  return {
    voters: options.voters ?? read('MICROCLUSTER_VOTERS', parseVoters),
    witness: options.witness ?? read('MICROCLUSTER_WITNESS', parseWitness),
    failureDomain: options.failureDomain ?? read('MICROCLUSTER_FAILURE_DOMAIN', parseFailureDomain),
  };
}

export function parseVoters(text: string): number {
  const voters = VOTER_COUNTS.find((count) => String(count) === text.trim());
  if (voters === undefined) throw new Error('It must be 3, 5 or 7.');
  return voters;
}

export function parseFailureDomain(text: string): number {
  const domain = /^\d+$/.test(text.trim()) ? Number(text) : NaN;
  if (Number.isSafeInteger(domain)) return domain;
  throw new Error('It must be a whole number from 0. Give each rack or site a number.');
}

function parseWitness(text: string): boolean {
  const isWitness = parseEnvFlag(text);
  if (isWitness === undefined) throw new Error('It must be 1 or 0.');
  return isWitness;
}
