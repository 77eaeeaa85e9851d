/** Types and helpers that the command definitions share. */
import type { RewriteProgramName } from '../program-name.js';
import type { Lazy, Perform } from '../perform.js';
import type { Settings } from '../settings.js';
import type { Environment, Needs } from '../target.js';

/** The dependencies of a command definition. */
export interface Definitions {
  /** The program name. */
  readonly name: string;
  readonly perform: Perform;
  readonly lazy: Lazy;
  readonly environment: Environment;
  readonly withProgramName: RewriteProgramName;
}

export const FORMATS = 'table|json|yaml|csv|compact';

/** Returns settings that target the member at `address`, if one is given. */
export function withAddress(address: string | undefined, settings: Settings): Settings {
  return address === undefined ? settings : { ...settings, address };
}

/** A query of the member at an address authenticates with the key in the state directory. */
export function needsFor(address: string | undefined): Needs {
  return address === undefined ? 'daemon' : 'state-directory';
}
