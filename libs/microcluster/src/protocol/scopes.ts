/** Scopes and presets. A credential holds grants, each of which is the name of a scope or of a preset. */
import { ConfigurationError } from '../errors/expected-failure.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted } from './operator-input/typed-word.js';

/** In ascending order. Each preset includes the scopes of those before it. */
export const PRESETS = ['viewer', 'operator', 'admin'] as const;
export type Preset = (typeof PRESETS)[number];

/** A scope of the framework, a library or the application. */
export interface ScopeDeclaration {
  /** What the scope allows, without a final period. */
  readonly description: string;
  /** The weakest preset that includes the scope. Default `admin`. */
  readonly preset?: Preset;
}

/** A route with this scope needs no credential. */
export const PUBLIC = 'public';
/** A route with this scope accepts every valid credential. */
export const AUTHENTICATED = 'authenticated';

export const BUILT_IN_SCOPES: Readonly<Record<string, ScopeDeclaration>> = {
  status: {
    description: 'Read the members, the diagnosis, events, metrics and history',
    preset: 'viewer',
  },
  'jobs:read': { description: 'Read schedules, jobs and locks', preset: 'viewer' },
  leader: { description: 'Transfer leadership', preset: 'operator' },
  'jobs:write': {
    description:
      'Run, pause, cancel, retry and delete jobs, clear queues, reset schedules, and break locks',
    preset: 'operator',
  },
  'data:read': { description: "Browse the application's tables" },
  sql: { description: 'Run any SQL statement, import data, and compact the database' },
  backup: { description: 'List, take and download backups' },
  'backup:settings': {
    description: 'Change the schedule, the key and the S3 destination of backups',
  },
  restore: { description: "Replace the cluster's data with a backup" },
  members: {
    description:
      'Issue and read join tokens, remove members, repair trust, and set the virtual address',
  },
  certificates: { description: 'Rotate and replace certificates' },
  credentials: {
    description: 'Issue login links and API tokens, and list and revoke sessions and API tokens',
  },
  'credentials:users': { description: 'Add, change and remove the built-in users' },
  audit: { description: 'Read the audit log' },
  daemon: { description: 'Stop and configure the daemon, and collect support data' },
  'daemon:update': { description: 'Upload, start and cancel updates, and read their progress' },
  commands: { description: 'Run the library commands that declare no scope of their own' },
};

const SCOPE_NAME = /^[a-z][a-z\d.-]{0,31}(?::[a-z][a-z\d.-]{0,31})?$/;

export function isPreset(grant: string): grant is Preset {
  return PRESETS.some((preset) => preset === grant);
}

/** The scopes that a daemon knows. It is immutable, and all its methods are pure. */
export class ScopeCatalog {
  private readonly byName = new Map<string, Required<ScopeDeclaration>>();

  /**
   * @param declared the scopes of libraries and of the application. The same declaration may appear several times.
   * @throws TypeError if a name is invalid or reserved, or is declared in two different ways
   */
  constructor(...declared: readonly Readonly<Record<string, ScopeDeclaration>>[]) {
    for (const scopes of [BUILT_IN_SCOPES, ...declared]) {
      for (const [name, scope] of Object.entries(scopes)) this.add(name, scope);
    }
  }

  /** The built-in scopes, and then the declared ones. */
  get all(): readonly ({ readonly name: string } & Required<ScopeDeclaration>)[] {
    return [...this.byName].map(([name, scope]) => ({ name, ...scope }));
  }

  has(scope: string): boolean {
    return this.byName.has(scope);
  }

  /** Whether the grants include a scope. No grant includes an unknown scope. */
  allows(grants: readonly string[], scope: string): boolean {
    const known = this.byName.get(scope);
    return known !== undefined && (grants.includes(scope) || hasPreset(grants, known.preset));
  }

  /** The scopes that the grants include. Unknown grants are ignored. */
  expand(grants: readonly string[]): string[] {
    return [...this.byName.keys()].filter((scope) => this.allows(grants, scope));
  }

  /**
   * Whether a credential with the grants `held` may issue one with the grants `requested`. A preset gains the scopes
   * that later releases declare, so only the same or a stronger preset covers it.
   */
  covers(held: readonly string[], requested: readonly string[]): boolean {
    return requested.every((grant) =>
      isPreset(grant) ? hasPreset(held, grant) : this.allows(held, grant),
    );
  }

  /**
   * Validates the grants that an operator has typed. Case, surrounding spaces and duplicates are ignored.
   *
   * @throws InvalidValueError if there is no grant, or one is unknown
   */
  parse(typed: readonly string[]): string[] {
    const grants = [...new Set(typed.map((grant) => grant.trim().toLowerCase()))].filter(Boolean);
    const unknown = grants.find((grant) => !isPreset(grant) && !this.has(grant));
    if (grants.length > 0 && unknown === undefined) return grants;
    const problem =
      unknown === undefined ? 'No scope is given' : `Unknown scope ${quoted(unknown)}`;
    throw new InvalidValueError(
      `${problem}; use a preset (${PRESETS.join(', ')}) or any of ${[...this.byName.keys()].join(', ')}`,
    );
  }

  /**
   * Checks the scope of a route, a command or a page at startup.
   *
   * @param user what requires the scope, for the message
   * @throws TypeError unless the scope is known, `public` or `authenticated`
   */
  requireDeclared(scope: string, user: string): void {
    if (scope === PUBLIC || scope === AUTHENTICATED || this.has(scope)) return;
    throw new ConfigurationError(
      `${user} requires the scope ${JSON.stringify(scope)}, which is not declared. Add it to the scopes option of ` +
        `MicroclusterModule.forManagement(), or use one of ${[...this.byName.keys()].join(', ')}`,
    );
  }

  private add(name: string, { description, preset = 'admin' }: ScopeDeclaration): void {
    if (!SCOPE_NAME.test(name) || isPreset(name) || name === PUBLIC || name === AUTHENTICATED) {
      throw new ConfigurationError(
        `${JSON.stringify(name)} cannot be the name of a scope; use a lowercase name such as volumes:read that is ` +
          'not a preset, public or authenticated',
      );
    }
    const known = this.byName.get(name);
    if (known !== undefined && (known.description !== description || known.preset !== preset)) {
      throw new ConfigurationError(
        `The scope "${name}" is already declared as "${known.description}"; choose another name`,
      );
    }
    this.byName.set(name, { description, preset });
  }
}

/** Whether the grants include the preset or a stronger one. */
function hasPreset(grants: readonly string[], preset: Preset): boolean {
  return PRESETS.slice(PRESETS.indexOf(preset)).some((stronger) => grants.includes(stronger));
}
