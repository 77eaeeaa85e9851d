/** The access check for the application's routes. It runs before any middleware and before the body is read. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { hookCallOf } from '../../client/hook-call.js';
import { describeError } from '../../errors/error-mapping.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CLOSED_RULE, type AccessRule } from '../access/access-rule.js';
import type { DaemonView } from '../access/daemon-view.js';
import { decideAccess } from '../access/decide-access.js';
import { mayForward, wrongMemberError } from '../access/forwarding.js';
import { requestContext } from '../access/request-context.js';
import { routeLabel } from '../listeners/request-observer.js';
import { requestTarget } from '../listeners/request-target.js';
import type { ControllerPlacements } from './controller-placements.js';
import { replyWithReport } from './envelope-reply.js';
import { UNAVAILABLE } from './public-responses.js';
import { recordMatchedRoute, publicServerOf } from './route-access.js';

/** Gives the statements of a request a label. */
export interface RouteLabels {
  readonly isTracking: boolean;
  run(label: string, handle: () => void): void;
}

export class RouteGate {
  labels: RouteLabels | undefined;

  constructor(
    private readonly placements: ControllerPlacements,
    private readonly view: () => DaemonView,
  ) {}

  /** Calls `done` if the request may continue. Otherwise sends the error response. */
  pass(request: FastifyRequest, reply: FastifyReply, done: () => void): void {
    const access = recordMatchedRoute(request);
    const publicServer = publicServerOf(request);
    if (publicServer !== undefined) {
      if (access === undefined || this.isOpenTo(publicServer, access.rule)) this.admit(reply, done);
      else void reply.code(503).header('connection', 'close').send(UNAVAILABLE);
      return;
    }
    const rule = access?.rule;
    const error = this.accessErrorOf(request, rule) ?? this.targetErrorOf(request, rule);
    if (error === undefined) this.admit(reply, done);
    else replyWithReport(reply, describeError(error));
  }

  /** Whether a public server is available now. Its clients learn nothing else about the daemon's state. */
  isOpenTo(server: string, rule: AccessRule = CLOSED_RULE): boolean {
    const isShuttingDown = this.view().isShuttingDown();
    const database = this.view().databaseStatus();
    // Fast path: in this state, every rule allows the request.
    if (database.open && !isShuttingDown) return true;
    const allowedBeforeInit = rule.allowedBeforeInit || this.placements.servers.isPreInit(server);
    return decideAccess({
      listener: server,
      method: 'GET',
      hasHandler: true,
      rule: { ...rule, listeners: [server], allowedBeforeInit },
      isShuttingDown,
      database,
      trusted: true,
    }).allow;
  }

  private admit(reply: FastifyReply, done: () => void): void {
    const view = this.view();
    const { labels } = this;
    const handle =
      labels?.isTracking === true ? () => labels.run(routeLabel(reply.request.raw), done) : done;
    if (view.runRequest === undefined) handle();
    else view.runRequest(reply.raw, handle, hookCallOf(reply.request.raw));
  }

  /** @param routeRule the rule of the request's route, or `undefined` if it matched none */
  private accessErrorOf(
    request: FastifyRequest,
    routeRule: AccessRule | undefined,
  ): MicroclusterError | undefined {
    const { listener, trusted } = requestContext(request);
    const rule = routeRule ?? this.ruleOfOtherMethod(request, listener);
    if (rule === undefined) {
      // Reject untrusted callers even if no route matches, because middleware might respond.
      return trusted ? undefined : new MicroclusterError('NOT_FOUND', {});
    }
    const decision = decideAccess({
      listener,
      method: request.method,
      hasHandler: routeRule !== undefined,
      rule,
      isShuttingDown: this.view().isShuttingDown(),
      database: this.view().databaseStatus(hookCallOf(request.raw)),
      trusted,
    });
    return decision.allow ? undefined : decision.error;
  }

  private targetErrorOf(
    request: FastifyRequest,
    rule = CLOSED_RULE,
  ): MicroclusterError | undefined {
    if (rule.proxyTarget && mayForward(requestContext(request))) return undefined;
    return wrongMemberError(requestTarget(request.raw).query, this.view().name?.());
  }

  private ruleOfOtherMethod(request: FastifyRequest, listener: string): AccessRule | undefined {
    const { path } = requestTarget(request.raw);
    return this.placements.registry.ruleOfOtherMethod(request.method, path, listener);
  }
}
