/** The decorators with which a library adds routes, checks, commands and message listeners to the daemon. */
import type { IncomingHttpHeaders } from 'node:http';
import 'reflect-metadata';
import { requireTopic, type ClusterMessageInfo } from '../cluster/bus/cluster-bus.js';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { EndpointMethod, RequestAuthorization } from '../http/core-router/core-route.js';
import type { ManagementFile } from '../http/routing/management-dispatch.js';
import type { Severity } from '../operations/doctor/finding.js';
import type { ConsoleRepair } from '../protocol/overview.js';

/** The request that a `@MemberRoute()` method receives. */
export interface MemberRequest {
  /** The percent-decoded values of the path's `{name}` parameters. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The parsed JSON body, or `undefined` if there is none. */
  readonly body: unknown;
  /** The name of the calling member, or `undefined` on the control socket. */
  readonly member: string | undefined;
  /** Aborts if the caller disconnects. */
  readonly signal: AbortSignal;
}

/** The request that a `@ManagementRoute()` method receives. */
export interface ManagementRequest extends RequestAuthorization {
  /** The percent-decoded values of the path's `{name}` parameters. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The parsed JSON body, or `undefined` if there is none. */
  readonly body: unknown;
  readonly headers: IncomingHttpHeaders;
  /** Aborts if the caller disconnects, or if its credential expires or is revoked. */
  readonly signal: AbortSignal;
}

export interface ManagementRouteOptions {
  /** A built-in or declared scope, `authenticated` for any valid credential, or `public` for none. */
  readonly scope: string;
  /** Responds with 503 while the database is closed. Default `true`. */
  readonly needsDatabase?: boolean;
  /**
   * The action in the audit log, such as `volume.delete`, or `false` for a request that changes nothing. By default, a
   * request is recorded by its method and path, unless the method is GET.
   */
  readonly audit?: string | false;
  /**
   * Forwards a request with `?target=NAME` to that member, after the scope has been checked. Other members may then
   * call the route too. Default `false`.
   */
  readonly proxyTarget?: boolean;
}

/** What a `@ManagementFiles()` method receives. */
export interface ManagementFileRequest {
  /** The raw, percent-encoded path. It starts with `/`, and may contain `..`, so never join it to a directory. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
}

/** What a `@ManagementAuthenticator()` method receives. */
export interface AuthenticatorRequest {
  readonly headers: IncomingHttpHeaders;
  /** Aborts after 5 s. The request is then rejected. */
  readonly signal: AbortSignal;
}

/** One of the application's own users. */
export interface ApplicationUser {
  /** The name in the audit log. */
  readonly name: string;
  /** The names of scopes and presets. */
  readonly scopes: readonly string[];
}

/** What a doctor check or a readiness check receives. */
export interface CheckContext {
  /** Aborts after 2 s. The check then counts as failed. */
  readonly signal: AbortSignal;
}

/** A problem that a `@DoctorCheck()` method has found. */
export interface CheckFinding {
  readonly severity: Severity;
  /** A short description, without a final period. */
  readonly problem: string;
  /** What the operator should do, including the command if there is one. */
  readonly repair: string;
  /**
   * The problem without application data, such as an error's text, and without numbers that change. It identifies the
   * problem while it lasts. Callers without the scope `data:read` get it and `repair` instead of `problem`. Without a
   * summary, they learn only that the check has found a problem.
   */
  readonly summary?: string;
  /** Use `cluster` if every member would find the same problem. The doctor then shows it once. Default: `member`. */
  readonly scope?: 'member' | 'cluster';
  /** The pages and dialogs that the console offers beside the problem. Like `summary`, it must have no application data. */
  readonly console?: ConsoleRepair | null;
  /**
   * The members that cause this warning by being unreachable. While the doctor reports that none of them responds, it
   * adds `summary` to those findings, and omits this one.
   */
  readonly offline?: readonly string[];
}

export interface CliCommandOptions {
  readonly description: string;
  /**
   * Option descriptions, keyed by their flags: `{ '--limit <count>': 'how many' }`. The command also has
   * `--target <member>`, which runs it on that member, unless you declare a `--target` here.
   */
  readonly options?: Readonly<Record<string, string>>;
  /**
   * The properties to print as a table, if the method returns an array. The command then has `--format`. An empty list
   * selects all properties of the first row.
   */
  readonly columns?: readonly string[];
  /** A question to ask on a terminal first. The command then has `--yes`, which it requires without a terminal. */
  readonly confirm?: string;
  /** The scope that a client of the management server needs. Default `commands`, which only `admin` includes. */
  readonly scope?: string;
  /** The command changes nothing, so it is not recorded in the audit log. Default `false`. */
  readonly readOnly?: boolean;
}

/** One invocation of a `@CliCommand()` method. */
export interface CliCall {
  /** The positional arguments that were given, in order. */
  readonly args: readonly string[];
  /** The options that were given, by their long name in camel case. */
  readonly options: Readonly<Record<string, string | boolean | readonly string[]>>;
  /** Aborts if the operator interrupts the command. */
  readonly signal: AbortSignal;
}

/** A sentence to print, the rows of a table, or nothing. */
export type CliResult = string | readonly object[] | void;

/** What a decorator records about a method. */
export type Extension =
  | { readonly kind: 'message'; readonly topic: string }
  | { readonly kind: 'route'; readonly method: EndpointMethod; readonly path: string }
  | ({
      readonly kind: 'management-route';
      readonly method: EndpointMethod;
      readonly path: string;
    } & ManagementRouteOptions)
  | { readonly kind: 'management-files' }
  | { readonly kind: 'authenticator' }
  | { readonly kind: 'doctor' | 'readiness'; readonly name: string }
  | ({ readonly kind: 'command'; readonly usage: string } & CliCommandOptions);

/** A decorator that accepts only methods that can be called as `Method`. */
export type ExtensionDecorator<Method> = <Given extends Method>(
  target: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Given>,
) => void;

/** A decorated method. */
export type DeclaredExtension = Extension & { readonly key: string | symbol };

type MaybePromise<T> = T | Promise<T>;

const EXTENSIONS = Symbol.for('@microcluster/nest:extensions');
const CLI_GROUP = Symbol.for('@microcluster/nest:cli-group');
const NAME = /^[a-z][a-z\d.-]{0,63}$/;
const NAME_RULE = 'lowercase letters, digits, dots and hyphens';
const ROUTE = /^[a-z][a-z\d.-]*(?:\/(?:[\w.-]+|\{[A-Za-z]\w*\}))*$/;
const USAGE = /^[a-z][a-z\d-]*(?: <[\w-]+>)*(?: \[[\w-]+\])*$/;

/** Calls the method with each `ClusterBus` message on `topic`. The topic `gap` reports lost messages. */
export function OnClusterMessage(
  topic: string,
): ExtensionDecorator<(data: never, message: ClusterMessageInfo) => unknown> {
  requireTopic(topic);
  return declare({ kind: 'message', topic });
}

/**
 * Serves the method at `/core/features/<path>`, for other members and on the control socket. The application's prefix,
 * guards, pipes, interceptors and filters do not apply.
 *
 * @param path starts with the library's name, and has `{name}` for a parameter: `audit/entries/{id}`
 */
export function MemberRoute(
  method: EndpointMethod,
  path: string,
): ExtensionDecorator<(request: MemberRequest) => unknown> {
  requireRoute('@MemberRoute()', method, path);
  return declare({ kind: 'route', method, path });
}

/**
 * Serves the method at `/core/features/<path>`, on the management server and the control socket. The application's
 * prefix, guards, pipes, interceptors and filters do not apply.
 *
 * @param path starts with the library's name, and has `{name}` for a parameter: `volumes/{name}`
 */
export function ManagementRoute(
  method: EndpointMethod,
  path: string,
  options: ManagementRouteOptions,
): ExtensionDecorator<(request: ManagementRequest) => unknown> {
  requireRoute('@ManagementRoute()', method, path);
  requireMatch('The scope of @ManagementRoute()', options?.scope, /./, 'the name of a scope');
  return declare({ ...options, kind: 'management-route', method, path });
}

/**
 * Serves static files on the management server, **without authentication**. The method is called for GET and HEAD
 * requests outside `/core`, and returns `undefined` if it has no such file.
 */
export function ManagementFiles(): ExtensionDecorator<
  (request: ManagementFileRequest) => MaybePromise<ManagementFile | undefined>
> {
  return declare({ kind: 'management-files' });
}

/**
 * Lets the application's own users use the management server. The method is called for each request that has no session
 * and no API token, and returns `undefined` if it does not recognize the caller.
 */
export function ManagementAuthenticator(): ExtensionDecorator<
  (request: AuthenticatorRequest) => MaybePromise<ApplicationUser | undefined>
> {
  return declare({ kind: 'authenticator' });
}

/** Runs the method on every member for `microctl doctor`, if the member's database is open and has a leader. */
export function DoctorCheck(
  name: string,
): ExtensionDecorator<(context: CheckContext) => MaybePromise<readonly CheckFinding[]>> {
  requireMatch('The name of @DoctorCheck()', name, NAME, NAME_RULE);
  return declare({ kind: 'doctor', name });
}

/**
 * Runs the method for `readyz` while the database is open. The member is not ready if the method throws.
 *
 * @example
 * \@ReadinessCheck('volume')
 * async requireVolume() {
 *   await access('/mnt/volume');
 * }
 */
export function ReadinessCheck(
  name: string,
): ExtensionDecorator<(context: CheckContext) => MaybePromise<void>> {
  requireMatch('The name of @ReadinessCheck()', name, NAME, NAME_RULE);
  return declare({ kind: 'readiness', name });
}

/** Makes the `@CliCommand()` methods of a provider the subcommands of `microctl <name>`. */
export function CliGroup(name: string, description: string): ClassDecorator {
  requireMatch('The name of @CliGroup()', name, NAME, NAME_RULE);
  return (target) => Reflect.defineMetadata(CLI_GROUP, { name, description }, target);
}

/**
 * Adds a subcommand to the provider's `@CliGroup()`. The method runs in the daemon.
 *
 * @param usage the name and the arguments: `show <id> [field]`
 */
export function CliCommand(
  usage: string,
  options: CliCommandOptions,
): ExtensionDecorator<(call: CliCall) => MaybePromise<CliResult>> {
  requireMatch('The usage of @CliCommand()', usage, USAGE, 'text such as "show <id> [field]"');
  return declare({ ...options, kind: 'command', usage });
}

/** The decorated methods of a provider, including inherited ones. */
export function extensionsOf(provider: object): readonly DeclaredExtension[] {
  return Reflect.getMetadata(EXTENSIONS, provider) ?? [];
}

export function cliGroupOf(
  provider: object,
): { readonly name: string; readonly description: string } | undefined {
  return Reflect.getMetadata(CLI_GROUP, provider.constructor);
}

function declare(extension: Extension): (target: object, key: string | symbol) => void {
  return (target, key) => {
    Reflect.defineMetadata(EXTENSIONS, [...extensionsOf(target), { ...extension, key }], target);
  };
}

function requireRoute(decorator: string, method: string, path: string): void {
  requireMatch(
    `The method of ${decorator}`,
    method,
    /^(?:GET|PUT|POST|DELETE|PATCH)$/,
    'GET, PUT, POST, DELETE or PATCH',
  );
  requireMatch(`The path of ${decorator}`, path, ROUTE, 'a path such as audit/entries/{id}');
}

function requireMatch(what: string, value: unknown, pattern: RegExp, expected: string): void {
  if (typeof value === 'string' && pattern.test(value)) return;
  throw new ConfigurationError(`${what} is ${JSON.stringify(value)}; use ${expected}`);
}
