/** The settings of the management server, from the options, the environment and the defaults of libraries. */
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { Address } from '../protocol/address.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import { PRESETS, type ScopeDeclaration } from '../protocol/scopes.js';
import { TrustedProxies } from '../protocol/trusted-proxies.js';
import type { ManagementArgs } from './daemon-settings.js';
import { allInterfaces } from './member-addresses.js';
import { readSettings, schemasOf } from './read-settings.js';
import { MANAGEMENT_ADDRESS_RULE } from './setting-types.js';

/** The options of `MicroclusterModule.forManagement()`. The daemon's own `management` settings take precedence. */
export interface ManagementOptions {
  /** The default of `management.address`. */
  readonly address?: string | undefined;
  /** The default of `management.url`. */
  readonly url?: string | undefined;
  /** Names to add to `management.hostNames`. */
  readonly hostNames?: readonly string[] | undefined;
  /** The default of `management.trustedProxies`. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** The default of `management.users`. */
  readonly users?: boolean | undefined;
  /** The default of `management.setup`, which shows a setup page on a machine without a cluster. It needs `users`. */
  readonly setup?: boolean | undefined;
  /** The default of `management.setupCodeFile`. */
  readonly setupCodeFile?: string | undefined;
  /** The scopes that the module's routes, commands and pages use, by name. Default: none. */
  readonly scopes?: Readonly<Record<string, ScopeDeclaration>> | undefined;
}

/** Where the management server listens. */
export interface ManagementAddress {
  /** The canonical `ip:port`. */
  readonly bind: string;
  readonly tls: boolean;
}

/** The settings from one source. */
export interface ParsedManagement {
  readonly address: ManagementAddress | 'off' | undefined;
  /** Ends with `/`. */
  readonly url: string | undefined;
  /** In lowercase. */
  readonly hostNames: readonly string[];
  readonly trustedProxies?: readonly string[] | undefined;
  readonly users?: boolean | undefined;
  readonly setup?: boolean | undefined;
  readonly setupCodeFile?: string | undefined;
  /** Only in tests: the `ip:port` that replaces the address and the URL, whichever module supplies them. */
  readonly movedTo?: string;
}

/** The validated options of one `forManagement()` call. */
export interface ManagementDefaults extends ParsedManagement {
  readonly scopes: Readonly<Record<string, ScopeDeclaration>>;
}

/** The settings in force. */
export interface ManagementSettings extends ParsedManagement {
  /** `undefined` if the server is disabled. */
  readonly address: ManagementAddress | undefined;
}

const HOST_NAME = /^(?=.{1,253}$)[a-z\d_-]{1,63}(?:\.[a-z\d_-]{1,63})*$/;

export const managementOptions = z.strictObject(schemasOf('management.'), {
  error:
    'must be an object with address, url, hostNames, trustedProxies, users, setup and setupCodeFile',
});

const defaultsSchema = z.strictObject({
  ...managementOptions.shape,
  scopes: z
    .record(
      z.string(),
      z.strictObject({ description: z.string().min(1), preset: z.enum(PRESETS).exactOptional() }),
    )
    .optional(),
});

/** @throws InvalidValueError if an address, the URL, a host name or a proxy is invalid */
export function parseManagement(
  options: ManagementArgs | z.output<typeof managementOptions> = {},
  environment: NodeJS.ProcessEnv = {},
): ParsedManagement {
  const {
    address = '',
    url = '',
    hostNames = [],
    trustedProxies,
    users,
    setup,
    setupCodeFile,
  } = readSettings('management.', options, environment);
  return {
    address: address.trim() ? parseManagementAddress(address.trim()) : undefined,
    url: url.trim() ? parseUrl(url.trim()) : undefined,
    hostNames: hostNames.filter((name) => name.trim() !== '').map(parseHostName),
    trustedProxies: trustedProxies && parseProxies(trustedProxies),
    users,
    setup,
    setupCodeFile: setupCodeFile || undefined,
  };
}

/** @throws TypeError that lists every invalid option, or InvalidValueError as {@link parseManagement} does */
export function parseManagementDefaults(options: ManagementOptions): ManagementDefaults {
  const result = defaultsSchema.safeParse(options);
  if (result.success) return { ...parseManagement(result.data), scopes: result.data.scopes ?? {} };
  const problems = result.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')}: ${message}`,
  );
  throw new ConfigurationError(
    `Invalid options of MicroclusterModule.forManagement(): ${problems.join('; ')}`,
  );
}

/**
 * Applies the defaults of libraries to the daemon's own settings.
 *
 * @throws TypeError if two libraries disagree about a setting that the daemon leaves to them, or if `setup` lacks `users`
 */
export function resolveManagement(
  own: ParsedManagement,
  defaults: readonly ParsedManagement[],
): ManagementSettings {
  const pick = <Key extends Exclude<keyof ParsedManagement, 'hostNames' | 'movedTo'>>(
    key: Key,
  ): ParsedManagement[Key] | undefined => {
    if (own[key] !== undefined) return own[key];
    const given = defaults.map((each) => each[key]).filter((value) => value !== undefined);
    if (new Set(given.map((value) => JSON.stringify(value))).size <= 1) return given[0];
    throw new ConfigurationError(
      `Two modules give the management server a different ${key}; set management.${key} in MicroclusterModule`,
    );
  };
  const address = pick('address');
  const { movedTo } = own;
  const users = pick('users');
  // An operator who turns the users off also turns off the application's setup page.
  const setup = own.users === false ? own.setup : pick('setup');
  if (setup === true && users !== true) {
    throw new ConfigurationError(
      'The setup page needs the built-in users; set the option users to true, beside setup',
    );
  }
  return {
    address:
      address === 'off' || address === undefined
        ? undefined
        : { ...address, bind: movedTo ?? address.bind },
    url: movedTo === undefined ? pick('url') : undefined,
    hostNames: [...new Set([own, ...defaults].flatMap(({ hostNames }) => hostNames))],
    trustedProxies: pick('trustedProxies'),
    users,
    setup,
    setupCodeFile: pick('setupCodeFile'),
  };
}

/** @throws InvalidValueError */
export function parseManagementAddress(text: string): ManagementAddress | 'off' {
  if (text.toLowerCase() === 'off') return 'off';
  const [, scheme = 'https', host = '', port = ''] =
    /^(?:(https?):\/\/)?(.*):(\d+)\/?$/.exec(text.toLowerCase()) ?? [];
  const tls = scheme === 'https';
  const ip = host === 'localhost' || (host === '' && !tls) ? '127.0.0.1' : host || allInterfaces();
  const address = Address.tryParse(`${ip}:${port}`, { literal: true });
  if (address === undefined) {
    throw new InvalidValueError(
      `The management address is ${quoted(text)}; ${MANAGEMENT_ADDRESS_RULE}`,
    );
  }
  if (!tls && !/^(?:127\.|::1$)/.test(address.host)) {
    throw new InvalidValueError(
      `The management address ${quoted(text)} would send credentials over the network without TLS; ` +
        `remove http://, or use http://127.0.0.1:${port}`,
    );
  }
  return { bind: address.toString(), tls };
}

function parseUrl(text: string): string {
  const url = URL.parse(text);
  const base = url && /^https?:$/.test(url.protocol) ? `${url.origin}${url.pathname}` : undefined;
  if (base === undefined || base !== url?.href) {
    throw new InvalidValueError(
      'The management URL is invalid; use a URL without a user, query or fragment, such as https://example.com/console/',
    );
  }
  return base.endsWith('/') ? base : `${base}/`;
}

function parseProxies(typed: readonly string[]): readonly string[] {
  return new TrustedProxies(typed.map((entry) => entry.trim()).filter(Boolean)).entries;
}

function parseHostName(text: string): string {
  const name = text.trim().toLowerCase().replace(/\.$/, '');
  if (HOST_NAME.test(name) || Address.tryParse(`[${name}]:1`)?.zone === '') return name;
  throw new InvalidValueError(
    `${quoted(text)} is not a host name of the management server; use a name without a scheme or port, such as ` +
      'console.example.com',
  );
}
