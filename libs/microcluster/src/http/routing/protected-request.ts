/**
 * One request to a route with `@RequireScope()`. No guard or interceptor sees all the others, so the request is
 * authenticated before the first of them, and its audit entry is finished after the last.
 */
import type { IncomingMessage } from 'node:http';
import { setImmediate } from '@microcluster/dqlite/internal/timers';
import type { FastifyReply } from 'fastify';
import { settleOnClose } from '../../compat/fastify/settle-reply.js';
import { describeError } from '../../errors/error-mapping.js';
import { ERROR_CODE_HEADER, ERROR_REASON_HEADER } from '../../protocol/raw-response.js';
import { clientIpIn } from '../../protocol/trusted-proxies.js';
import { withIdentity, type IdentifiedActor } from '../access/actor.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { mayForward, targetIn } from '../access/forwarding.js';
import { requestContext } from '../access/request-context.js';
import type { AuditOutcome } from '../authorization/audit-log.js';
import type { Authorizer } from '../authorization/authorizer.js';
import { decideOutcome, type HandlerState } from '../authorization/decide-outcome.js';
import { RequestAccess } from '../core-router/request-access.js';
import { isSafeMethod } from '../listeners/request-observer.js';
import { requestTarget } from '../listeners/request-target.js';
import { ruleOfRequest } from './route-access.js';

/** The target of a forwarded request sends it with a response whose status does not tell the outcome. */
const HANDLER_HEADER = 'x-microcluster-handler';

/** What `@RequireScope()` declares. */
export interface Requirement {
  readonly scope: string;
  readonly audit?: string | false;
}

const requests = new WeakMap<IncomingMessage, ProtectedRequest>();

export function protectedRequestOf(
  request: IncomingMessage | { readonly raw: IncomingMessage },
): ProtectedRequest | undefined {
  return requests.get('raw' in request ? request.raw : request);
}

export class ProtectedRequest {
  /** Set once the caller is authenticated, even if it lacks the scope. */
  actor: IdentifiedActor | undefined;
  readonly scope: string;
  private readonly access: RequestAccess;
  /** The header that was checked last, and the reason for rejecting it. */
  private checked: { readonly header: string | undefined; readonly error?: unknown } | undefined;
  private hasEntry = false;
  private outcome: AuditOutcome | undefined;
  /** Whether Nest is running guards, interceptors, the handler or filters. */
  private isInNest = false;
  private isClosed = false;
  /** The calls of the handler that have no result. An interceptor that retries makes several. */
  private running = 0;
  private handler: Exclude<HandlerState, 'running'> = 'not-run';
  private errorCode: string | undefined;

  /** The response must still be open, because the credential is watched until it closes. */
  constructor(
    private readonly authorizer: Authorizer,
    private readonly reply: FastifyReply,
    { scope, audit }: Requirement,
  ) {
    const { raw, method, params, routeOptions } = reply.request;
    const path = routeOptions.url ?? '';
    const route = { method, path, scope, audit: audit ?? (isSafeMethod(method) ? false : audit) };
    this.scope = scope;
    this.access = new RequestAccess(authorizer, route, Object(params), reply.raw);
    requests.set(raw, this);
  }

  /** Finds the actor, and opens the audit entry. It never rejects, so that the guards respond in their own order. */
  async authenticate(): Promise<void> {
    const { access } = this;
    const { raw } = this.reply.request;
    const caller = requestContext(raw);
    const header = raw.headers.authorization;
    try {
      if (caller.listener === UNIX_LISTENER || caller.peer !== undefined) access.adopt(raw, caller);
      else await access.authorize(raw, requestTarget(raw), clientIpIn(this.reply.request.ip));
      this.checked = { header };
      this.openEntry();
    } catch (error) {
      this.checked = { header, error };
      if (access.actor !== undefined) await access.record({ error, handler: 'not-run' });
    }
    this.actor = access.actor && withIdentity(access.actor);
  }

  /** @throws the error to respond with, unless the actor has the scope */
  async admit(): Promise<void> {
    const { authorization } = this.reply.request.raw.headers;
    // An earlier guard may have supplied the header, for example from a cookie.
    const isNew = this.checked === undefined || this.checked.header !== authorization;
    if (this.actor === undefined && isNew) await this.authenticate();
    try {
      if (this.checked?.error !== undefined) throw this.checked.error;
      this.access.requireCredential();
    } catch (error) {
      throw await this.access.recordFailure(error);
    }
  }

  /** Runs Nest's part of the request. */
  async runInNest<T>(handle: () => T): Promise<Awaited<T>> {
    this.isInNest = true;
    this.handler = 'rejected';
    try {
      return await handle();
    } finally {
      this.isInNest = false;
      if (this.isClosed) this.finishEntry();
    }
  }

  /** Call it after the last guard. Resolves when the entry is on disk, so that no change precedes its entry. */
  async passGuards(): Promise<void> {
    this.handler = 'not-run';
    if (this.hasEntry) await this.authorizer.flushAudit();
  }

  /**
   * Call it before the handler runs, or the request is forwarded.
   *
   * @returns a function to call with each result. Without a call, the handler counts as running.
   * @throws Error if the entry already says that the change was not made
   */
  startHandler(): (result?: { readonly error: unknown }) => void {
    if (this.outcome === 'failed' || this.outcome === 'denied') {
      throw new Error('The handler was not started, because the request has already failed');
    }
    let hasResult = false;
    this.running += 1;
    return (result) => {
      if (!hasResult) this.running -= 1;
      hasResult = true;
      this.handler = result === undefined ? 'returned' : 'threw';
      this.errorCode = result && codeOf(result.error);
    };
  }

  /** Takes the code from an error outside the handler, such as that of an interceptor's commit. */
  noteError(error: unknown): void {
    this.errorCode = codeOf(error);
  }

  /** Call it before a response is sent. It tells the member that has forwarded the request, and writes the entry. */
  reportHandler(): void {
    const { reply } = this;
    if (requestContext(reply.request).peer === undefined) return;
    // A handler with `@Res()` is running while it responds, so only a server error indicates a timeout.
    if (this.running > 0 && reply.statusCode >= 500) reply.header(HANDLER_HEADER, 'running');
    else if (this.handler === 'threw' && reply.statusCode < 400)
      reply.header(HANDLER_HEADER, 'threw');
  }

  private openEntry(): void {
    const { request } = this.reply;
    const forwards = mayForward(requestContext(request)) && ruleOfRequest(request).proxyTarget;
    const target = forwards ? targetIn(requestTarget(request.raw).query) : '';
    this.hasEntry = this.access.open(target === '' ? undefined : { detail: `on member ${target}` });
    if (!this.hasEntry) return;
    settleOnClose(this.reply);
    this.access.onClose = () => {
      this.isClosed = true;
      // A handler that waits for its own response ends just after the response.
      if (this.running > 0) setImmediate(() => this.finishEntry());
      else this.finishEntry();
    };
  }

  private finishEntry(): void {
    const { reply } = this;
    const status = reply.raw.writableEnded ? reply.raw.statusCode : undefined;
    // If the client has disconnected, wait for the response that it would have received.
    if (this.outcome !== undefined || (status === undefined && this.isInNest)) return;
    const sent = reply.getHeader(ERROR_REASON_HEADER) ?? reply.getHeader(ERROR_CODE_HEADER);
    const code = this.errorCode ?? sent?.toString() ?? statusCodeOf(status);
    this.outcome = decideOutcome({ handler: this.handlerState(), status, code });
    void this.access.record({ outcome: this.outcome, code });
  }

  private handlerState(): HandlerState {
    const onTarget = this.reply.getHeader(HANDLER_HEADER);
    if (onTarget === 'running' || onTarget === 'threw') return onTarget;
    return this.running > 0 ? 'running' : this.handler;
  }
}

function codeOf(error: unknown): string {
  const { status, reason, code } = describeError(error);
  return reason ?? code ?? `HTTP ${status}`;
}

function statusCodeOf(status: number | undefined): string | undefined {
  return status !== undefined && status >= 400 ? `HTTP ${status}` : undefined;
}
