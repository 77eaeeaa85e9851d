/** Declares Core API endpoints as decorated methods. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import 'reflect-metadata';
import type { z } from 'zod';
import { PUBLIC } from '../../protocol/scopes.js';
import type { AccessRule } from '../access/access-rule.js';
import {
  CLUSTER_LISTENERS,
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from '../access/listener-names.js';
import type { RequestContext } from '../access/request-context.js';
import type { Actor } from '../access/actor.js';
import type { AuditDetails } from '../authorization/audit-log.js';

/** Methods that an endpoint may have (protocol.md, "Order of checks"). */
export type EndpointMethod = 'GET' | 'PUT' | 'POST' | 'DELETE' | 'PATCH';

/** The caller of a request, and what it may do. */
export interface RequestAuthorization {
  readonly actor: Actor;
  /** Whether the actor has the scope, by name or through a preset. */
  readonly hasScope: (scope: string) => boolean;
  /** @throws MicroclusterError `SCOPE_MISSING` (403) unless the actor has the scope */
  readonly requireScope: (scope: string) => void;
  /** Refines the request's entry in the audit log, or drops it with `false`, which works only before the handler first waits. */
  readonly audit: (details: AuditDetails | false) => void;
}

/** The request that a Core API handler receives. */
export interface CoreRequest extends RequestAuthorization {
  readonly method: string;
  /** The raw, percent-encoded path. */
  readonly path: string;
  /** The percent-decoded values of the path's `{name}` parameters. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** The parsed JSON body, or `undefined` if there is none. Integers beyond 2^53 are `bigint`. */
  readonly body: unknown;
  /** The raw body. Empty if there is none. */
  readonly rawBody: Buffer;
  /** The body as a stream, if the endpoint sets `streamsBody`. `body` and `rawBody` are then empty. */
  readonly bodyStream: Readable | undefined;
  readonly context: RequestContext;
  /** The client's IP address, or `control socket`. */
  readonly source: string;
  /** The connection that the request arrived on. */
  readonly socket: Duplex;
  /** Aborts if the client disconnects before it receives the response, or if its credential expires or is revoked. */
  readonly signal: AbortSignal;
  /** Aborts when the request's listener starts to close. A streaming response must end at that point. */
  readonly draining: AbortSignal;
  /**
   * Runs `action` once, after the response has been flushed to the operating system or the client has disconnected. Use
   * it for work that would otherwise close the request's own connection, such as a reset.
   */
  afterReply(action: () => void | Promise<void>): void;
}

/** The description of an endpoint in the OpenAPI document. */
export interface CoreRouteDoc<Reply extends z.ZodType = z.ZodType> {
  /** One sentence, without a final period. */
  readonly summary: string;
  /** The schema of the request body. Omit it if the endpoint takes no body. */
  readonly body?: z.ZodType;
  /** The schema of the response's metadata. Omit it if the endpoint returns nothing. */
  readonly reply?: Reply;
  /** A description of each query parameter. */
  readonly query?: Readonly<Record<string, string>>;
  /** The Content-Type of a response without the envelope. An empty string means that the response has no body. */
  readonly rawType?: string;
}

/** The options of an endpoint. Each defaults to its strictest value. */
export interface CoreRouteOptions<Reply extends z.ZodType = z.ZodType> {
  /** The listeners that serve it. The default depends on the path prefix (protocol.md, "Listeners"). */
  readonly listeners?: readonly string[];
  /**
   * Also serves it on the management server, to actors with this scope. `public` and `authenticated` are allowed too.
   * The pre-init listener trusts every client, so it is then not among the default listeners. Default: none.
   */
  readonly scope?: string;
  /**
   * The action in the audit log, such as `member.remove`, or `false` for a request that changes nothing. By default, a
   * route is recorded by its method and path, unless the method is GET.
   */
  readonly audit?: string | false;
  /** Also serve it while the database is closed. Default `false`. */
  readonly allowedBeforeInit?: boolean;
  /** Also serve it while the database is waiting for an upgrade. Default `false`. */
  readonly allowedWhileWaiting?: boolean;
  /** Also serve it while the daemon is shutting down. Default `false`. */
  readonly allowedDuringShutdown?: boolean;
  /** Also serve it to untrusted callers. Default `false`. */
  readonly allowUntrusted?: boolean;
  /** Forward trusted requests with `?target=` to that member. Default `false`. */
  readonly proxyTarget?: boolean;
  /**
   * With `proxyTarget`, the member that the client has called writes the audit entry, and the target writes none. A
   * function runs before the request is forwarded, with the provider as `this`. It can refine the entry or reject the
   * request. Default: the target writes the entry.
   */
  readonly auditForwarding?: true | ((request: CoreRequest) => void);
  /** Check trust before reporting a missing handler, as the database path requires. Default `false`. */
  readonly trustBeforeHandler?: boolean;
  /** While the database is closed, give a client with an unknown certificate 503 instead of 403. Default `false`. */
  readonly stateBeforeTrust?: boolean;
  /** The maximum body size in bytes. A larger body gets a 413 response. Default 4 MiB, or 16 KiB if the scope is `public`. */
  readonly maxBodyBytes?: number;
  readonly doc?: CoreRouteDoc<Reply>;
  /** Pass the body to the handler as a stream, without a size limit. Default `false`. */
  readonly streamsBody?: boolean;
  /**
   * The handler responds only after the daemon has drained, so draining the control socket must not wait for it.
   * Default `false`.
   */
  readonly outlastsDrain?: boolean;
}

/**
 * Handles one endpoint. The result becomes the metadata of a success envelope, and `undefined` becomes `{}`. A
 * `RawReply` is sent unchanged.
 */
export type CoreHandler = (request: CoreRequest) => unknown;

/** A declared endpoint. */
export interface CoreRouteDefinition {
  readonly method: EndpointMethod;
  /** The path pattern, with `{name}` for a parameter, such as `/core/1.0/tokens/{name}`. */
  readonly path: string;
  readonly rule: AccessRule;
  readonly scope?: string | undefined;
  readonly audit?: string | false | undefined;
  readonly auditForwarding?: ((request: CoreRequest) => void) | undefined;
  readonly trustBeforeHandler: boolean;
  readonly stateBeforeTrust?: boolean | undefined;
  readonly maxBodyBytes: number;
  readonly streamsBody: boolean;
  readonly outlastsDrain: boolean;
  readonly handler: CoreHandler;
  readonly doc?: CoreRouteDoc;
}

const ROUTES = Symbol.for('@microcluster/nest/core-routes');
const DEFAULT_MAX_BODY_BYTES = 4 * 1024 * 1024;
const PUBLIC_MAX_BODY_BYTES = 16 * 1024;

interface DeclaredRoute {
  readonly key: string;
  readonly method: EndpointMethod;
  readonly path: string;
  readonly options: CoreRouteOptions;
}

/** What a handler may return: the JSON form of its `doc.reply`, or a raw response. */
type ResultOf<Reply extends z.ZodType> = DeepReadonly<z.input<Reply>> | RawReply;
type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

/**
 * Declares a provider's method as a Core API endpoint. These endpoints are served outside Nest's router, so no global
 * guard, pipe, interceptor, filter, middleware or prefix applies to them. The compiler checks the method's return
 * type against `doc.reply`.
 *
 * @internal
 */
export function CoreRoute<Reply extends z.ZodType>(
  method: EndpointMethod,
  path: string,
  options: CoreRouteOptions<Reply> = {},
) {
  return <Handler extends (request: CoreRequest) => ResultOf<Reply> | Promise<ResultOf<Reply>>>(
    target: object,
    key: string,
    _descriptor: TypedPropertyDescriptor<Handler>,
  ): void => {
    const before = declaredOn(target);
    Reflect.defineMetadata(ROUTES, [...before, { key, method, path, options }], target);
  };
}

/** The endpoints that `provider` declares with `@CoreRoute()`. */
export function coreRoutesOf(provider: object): readonly CoreRouteDefinition[] {
  return declaredOn(Object.getPrototypeOf(provider)).map(({ key, method, path, options }) => {
    const route = defineCoreRoute(method, path, options, (request) => {
      const handler: unknown = Reflect.get(provider, key);
      if (typeof handler !== 'function') {
        throw new TypeError(`The endpoint ${method} ${path} has no method "${key}" any more`);
      }
      const result: unknown = Reflect.apply(handler, provider, [request]);
      return result;
    });
    return { ...route, auditForwarding: route.auditForwarding?.bind(provider) };
  });
}

/** Creates an endpoint definition, filling in the default options. */
export function defineCoreRoute(
  method: EndpointMethod,
  path: string,
  options: CoreRouteOptions,
  handler: CoreHandler,
): CoreRouteDefinition {
  const { scope, audit, auditForwarding } = options;
  return {
    method,
    path,
    handler,
    scope,
    audit,
    auditForwarding: auditForwarding === true ? () => undefined : auditForwarding,
    rule: {
      listeners: listenersOf(path, options),
      allowedBeforeInit: options.allowedBeforeInit ?? false,
      allowedWhileWaiting: options.allowedWhileWaiting ?? false,
      allowedDuringShutdown: options.allowedDuringShutdown ?? false,
      allowUntrusted: options.allowUntrusted ?? false,
      proxyTarget: options.proxyTarget ?? false,
    },
    stateBeforeTrust: options.stateBeforeTrust,
    trustBeforeHandler: options.trustBeforeHandler ?? false,
    maxBodyBytes:
      options.maxBodyBytes ?? (scope === PUBLIC ? PUBLIC_MAX_BODY_BYTES : DEFAULT_MAX_BODY_BYTES),
    ...(options.doc && { doc: options.doc }),
    streamsBody: options.streamsBody ?? false,
    outlastsDrain: options.outlastsDrain ?? false,
  };
}

/** A route is on the management server if and only if it has a scope. */
function listenersOf(path: string, { listeners, scope }: CoreRouteOptions): readonly string[] {
  const given = listeners?.filter((name) => name !== MANAGEMENT_LISTENER);
  if (scope === undefined) return given ?? defaultListeners(path);
  const others = given ?? defaultListeners(path).filter((name) => name !== PRE_INIT_LISTENER);
  return [...others, MANAGEMENT_LISTENER];
}

/**
 * Control endpoints are served on the control socket, internal ones also on the Core API listener, and all others also
 * on the pre-init listener (protocol.md, "Listeners"). A scope adds the management server.
 */
function defaultListeners(path: string): readonly string[] {
  if (path.startsWith('/core/control')) return [UNIX_LISTENER];
  if (path.startsWith('/core/internal')) return [UNIX_LISTENER, CORE_LISTENER];
  return CLUSTER_LISTENERS;
}

function declaredOn(prototype: object): readonly DeclaredRoute[] {
  const routes: readonly DeclaredRoute[] | undefined = Reflect.getMetadata(ROUTES, prototype);
  return routes ?? [];
}

/** Return it from a handler to send a response without the envelope. */
export class RawReply {
  /**
   * @param status the HTTP status
   * @param body the body. A stream is destroyed if the client disconnects.
   * @param headers the response headers. No Content-Type is added by default.
   */
  constructor(
    readonly status: number,
    readonly body: string | Buffer | Readable = '',
    readonly headers: Readonly<Record<string, string | readonly string[]>> = {},
  ) {}
}

/** A 200 response with an empty body, as `PATCH /core/internal/database` returns (protocol.md, "Endpoints"). */
export const EMPTY_REPLY = new RawReply(200);
