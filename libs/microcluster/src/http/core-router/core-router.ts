/** Finds the endpoint of a Core API request, checks access, and runs the handler. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Logger } from '@nestjs/common';
import { hookCallOf } from '../../client/hook-call.js';
import { errorMessage } from '../../errors/causes.js';
import { DEFECT_TEXT, describeError } from '../../errors/error-mapping.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  ERROR_CODE_HEADER,
  ERROR_REASON_HEADER,
  respondWithReport,
  respondWithSuccess,
} from '../../protocol/raw-response.js';
import type { DaemonView } from '../access/daemon-view.js';
import { decideAccess } from '../access/decide-access.js';
import { mayForward, targetIn, wrongMemberError } from '../access/forwarding.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import type { RequestContext } from '../access/request-context.js';
import type { Authorizer } from '../authorization/authorizer.js';
import type { RequestResult } from '../authorization/request-audit.js';
import { INJECTED, listenerOf } from '../listeners/listener-identity.js';
import { exemptFromDrain } from '../listeners/long-lived-requests.js';
import { recordRoute } from '../listeners/request-observer.js';
import type { RequestTarget } from '../listeners/request-target.js';
import { CorePath } from './core-path.js';
import { type CoreRequest, type CoreRouteDefinition, RawReply } from './core-route.js';
import { RequestAccess } from './request-access.js';
import { parseRequestBody, readBody } from './request-body.js';
import { sendRaw } from './send-raw.js';

/** Forwards a request with `?target=` to another member. Resolves with `undefined` if the target is this member. */
export type ProxyRequest = (target: string, request: CoreRequest) => Promise<RawReply | undefined>;

/** The routes of one path, by method. */
interface Endpoint {
  readonly path: CorePath;
  readonly routes: Map<string, CoreRouteDefinition>;
}

interface Found {
  readonly route: CoreRouteDefinition;
  readonly hasHandler: boolean;
  readonly params: Readonly<Record<string, string>>;
}

/** The Core API's router. It matches the raw request path, without normalizing it (protocol.md, "Paths"). */
export class CoreRouter {
  private readonly endpoints: Endpoint[] = [];
  private readonly logger = new Logger('CoreApi');
  /** Set by the daemon, which knows the members' addresses. */
  proxy: ProxyRequest | undefined;
  /** Set by the daemon. Without it, no actor has a scope. */
  authorizer: Authorizer | undefined;

  /** The endpoints that a listener serves. */
  servedOn(listener: string): readonly CoreRouteDefinition[] {
    return this.endpoints
      .flatMap(({ routes }) => [...routes.values()])
      .filter(({ rule }) => rule.listeners.includes(listener));
  }

  /** @throws MicroclusterError `ROUTE_CONFLICT` if a route with this method and path already exists */
  add(route: CoreRouteDefinition): void {
    const path = new CorePath(route.path);
    let endpoint = this.endpoints.find((known) => known.path.isSameAs(path));
    if (endpoint === undefined) {
      endpoint = { path, routes: new Map() };
      this.endpoints.push(endpoint);
      // A literal segment takes precedence over a parameter.
      this.endpoints.sort((a, b) => a.path.variables - b.path.variables);
    }
    if (endpoint.routes.has(route.method)) {
      throw new MicroclusterError('ROUTE_CONFLICT', {
        method: route.method,
        path: route.path,
        first: 'the Core API',
        second: 'the Core API',
        listener: route.rule.listeners.join(', '),
      });
    }
    endpoint.routes.set(route.method, route);
  }

  /**
   * Checks whether an upgrade may reach its handler. It is never forwarded.
   *
   * @throws MicroclusterError with the status and message of the first check that failed
   */
  admit(
    method: string,
    target: RequestTarget,
    context: RequestContext,
    view: DaemonView,
  ): Omit<Found, 'hasHandler'> {
    const found = this.find(method, target.path, context.listener);
    this.decide(method, found, context, view);
    requireLocal(target.query, view);
    return found;
  }

  private decide(
    method: string,
    found: Found,
    context: RequestContext,
    view: DaemonView,
    hookCall?: string,
  ): void {
    const { rule, stateBeforeTrust = false } = found.route;
    const decision = decideAccess({
      listener: context.listener,
      method,
      hasHandler: found.hasHandler,
      // On the management server, the route's scope has already admitted the caller.
      rule: context.listener === MANAGEMENT_LISTENER ? { ...rule, allowUntrusted: true } : rule,
      stateBeforeTrust: stateBeforeTrust && context.peerCertificate !== undefined,
      trustBeforeHandler: found.route.trustBeforeHandler,
      isShuttingDown: view.isShuttingDown(),
      database: view.databaseStatus(hookCall),
      trusted: context.trusted,
    });
    if (!decision.allow) throw decision.error;
  }

  /** Handles the request and sends the response. The promise never rejects. */
  async handle(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
    context: RequestContext,
    view: DaemonView,
  ): Promise<void> {
    const after: (() => void | Promise<void>)[] = [];
    let access: RequestAccess | undefined;
    try {
      const method = request.method ?? '';
      const found = this.find(method, target.path, context.listener);
      const { route, params } = found;
      recordRoute(request, route.path);
      if (route.outlastsDrain) exemptFromDrain(request);
      access = new RequestAccess(this.authorizer, route, params, response);
      if (context.listener === MANAGEMENT_LISTENER) {
        await access.authorize(request, target);
        this.decide(method, found, { ...context, trusted: !access.isUnauthenticated }, view);
      } else {
        this.decide(method, found, context, view, hookCallOf(request));
        access.adopt(request, context);
      }
      // The management server names the actor to the target, which checks the scope again.
      const hasActor = context.listener === MANAGEMENT_LISTENER && access.actor !== undefined;
      const forwards = route.rule.proxyTarget && (hasActor || mayForward(context));
      const proxy = forwards ? this.proxy : undefined;
      if (proxy === undefined) requireLocal(target.query, view);
      const rawBody = route.streamsBody
        ? Buffer.alloc(0)
        : await readBody(request, route.maxBodyBytes);
      const coreRequest: CoreRequest = {
        method,
        path: target.path,
        params,
        query: new URLSearchParams(target.query),
        headers: request.headers,
        body: parseRequestBody(rawBody),
        rawBody,
        bodyStream: route.streamsBody ? request : undefined,
        context,
        socket: request.socket,
        ...access.forHandler(),
        draining: (listenerOf(request) ?? INJECTED).draining,
        afterReply: (action) => {
          after.push(action);
        },
      };
      access.recordForwarding(coreRequest);
      const result = await this.run(route, coreRequest, access, proxy);
      // Record first, so that a client never has a result that the audit log lacks.
      await access.record(resultOf(result));
      if (result instanceof RawReply) await sendRaw(response, result);
      else respondWithSuccess(response, result);
    } catch (error) {
      const reported = (await access?.recordFailure(error)) ?? error;
      this.fail(request, response, target, reported, access?.isUnauthenticated === true);
    }
    await this.runAfterReply(response, after);
  }

  private async run(
    route: CoreRouteDefinition,
    request: CoreRequest,
    access: RequestAccess,
    proxy: ProxyRequest | undefined,
  ): Promise<unknown> {
    const target = targetIn(request.query);
    if (proxy !== undefined && target !== '') {
      const headers = access.headersToForward(request.headers);
      const proxied = await proxy(target, { ...request, headers });
      if (proxied !== undefined) {
        // The target has recorded the change if it was told the actor, which needs a scope.
        if (route.scope !== undefined && proxied.status < 400) request.audit(false);
        return proxied;
      }
    }
    access.recordStart();
    return await route.handler(request);
  }

  private find(method: string, path: string, listener: string): Found {
    for (const endpoint of this.endpoints) {
      const served = [...endpoint.routes.values()].filter((route) =>
        route.rule.listeners.includes(listener),
      );
      const [first] = served;
      const params = first === undefined ? undefined : endpoint.path.match(path);
      if (first === undefined || params === undefined) continue;
      const exact = served.find((route) => route.method === method);
      // Skip other methods on the management server, which must not reveal a path by the methods that it lacks.
      if (exact === undefined && listener === MANAGEMENT_LISTENER) continue;
      return { route: exact ?? first, hasHandler: exact !== undefined, params };
    }
    throw new MicroclusterError('NOT_FOUND', {});
  }

  private fail(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
    error: unknown,
    hidesDefects: boolean,
  ): void {
    const report = describeError(error);
    if (report.isDefect) {
      this.logFailure(`${request.method ?? ''} ${target.path}`, error);
    }
    if (response.headersSent) response.destroy();
    else if (hidesDefects && report.isDefect)
      respondWithReport(response, { ...report, text: DEFECT_TEXT });
    else respondWithReport(response, report);
  }

  private async runAfterReply(
    response: ServerResponse,
    actions: readonly (() => void | Promise<void>)[],
  ): Promise<void> {
    if (actions.length === 0) return;
    await replied(response);
    for (const action of actions) {
      try {
        await action();
      } catch (error) {
        this.logFailure('An action scheduled to run after the response', error);
      }
    }
  }

  private logFailure(what: string, error: unknown): void {
    const stack = error instanceof Error ? error.stack : undefined;
    this.logger.error(`${what} failed: ${errorMessage(error)}`, stack);
  }
}

function requireLocal(query: string, view: DaemonView): void {
  const error = wrongMemberError(query, view.name?.());
  if (error !== undefined) throw error;
}

/** A forwarded response has the code of its error in a header. */
function resultOf(result: unknown): RequestResult {
  if (!(result instanceof RawReply)) return { status: 200 };
  const { status, headers } = result;
  const code =
    headers[ERROR_REASON_HEADER.toLowerCase()] ?? headers[ERROR_CODE_HEADER.toLowerCase()];
  return { status, code: code?.toString() };
}

/** Resolves once the response has been flushed or its connection has closed. */
function replied(response: ServerResponse): Promise<void> {
  if (response.writableFinished || response.destroyed || response.closed) return Promise.resolve();
  return new Promise((resolve) => {
    response.once('finish', resolve);
    response.once('close', resolve);
  });
}
