/** The authorization state of one request to the Core API or to a route with `@RequireScope()`: its caller, its lifetime and its audit entry. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { clearInterval, setImmediate, setInterval } from '@microcluster/dqlite/internal/timers';
import { statusOf } from '../../errors/error-mapping.js';
import { isMicroclusterError, MicroclusterError } from '../../errors/microcluster-error.js';
import { PUBLIC } from '../../protocol/scopes.js';
import type { RequestContext } from '../access/request-context.js';
import { ANONYMOUS_ACTOR, type Actor } from '../access/actor.js';
import type { AuditDetails, AuditLog, AuditRecord } from '../authorization/audit-log.js';
import {
  callerOnClusterListener,
  type Authorizer,
  type Identified,
} from '../authorization/authorizer.js';
import { WINDOW_MS } from '../authorization/failed-attempts.js';
import { headersFor } from '../authorization/forwarded-actor.js';
import {
  RequestAudit,
  type AuditedRoute,
  type RequestResult,
} from '../authorization/request-audit.js';
import { listenerOf } from '../listeners/listener-identity.js';
import type { RequestTarget } from '../listeners/request-target.js';
import type { CoreRequest, CoreRouteDefinition, RequestAuthorization } from './core-route.js';

/** How long a transfer may continue after its credential has ended, in milliseconds. */
const ENDED_GRACE_MS = 1_000;

/** Shared, because the default reason of an abort captures a stack. */
const RESPONSE_CLOSED = new Error('The response has ended');

const UNIDENTIFIED: Identified = { actor: ANONYMOUS_ACTOR, source: '', isAudited: false };

export class RequestAccess {
  /** Called when the response has ended. A forwarded response has no room for another listener. */
  onClose: (() => void) | undefined;
  private caller = UNIDENTIFIED;
  private readonly audit: RequestAudit;
  private readonly aborted = new AbortController();
  /** Aborts when the response has ended. Only a request that needs a credential has one. */
  private closing: AbortController | undefined;
  private clientIp: string | undefined;
  private hasReachedHandler = false;
  private isRecorded = false;
  /** Replaces the entry that was written when the handler began. */
  private replaceEntry: AuditLog['record'] | undefined;

  constructor(
    private readonly authorizer: Authorizer | undefined,
    private readonly route: AuditedRoute & Pick<CoreRouteDefinition, 'scope' | 'auditForwarding'>,
    params: Readonly<Record<string, string>>,
    private readonly response: ServerResponse,
  ) {
    this.audit = new RequestAudit(route, params);
    response.once('close', () => {
      this.closing?.abort(RESPONSE_CLOSED);
      this.onClose?.();
      if (response.writableFinished) return;
      this.aborted.abort(new Error('The client disconnected before it received the response'));
    });
  }

  /**
   * Authenticates a request by its credential, and checks the route's scope.
   *
   * @param clientIp the address that an application's handler sees
   * @throws MicroclusterError 401 or 403
   */
  async authorize(
    request: IncomingMessage,
    target: RequestTarget,
    clientIp?: string,
  ): Promise<void> {
    const { authorizer, route } = this;
    if (authorizer === undefined || route.scope === undefined) {
      throw new MicroclusterError('NOT_FOUND', {});
    }
    this.clientIp = clientIp;
    this.closing = new AbortController();
    const { signal: closed } = this.closing;
    this.caller = await authorizer.authenticate(request, target, route.scope, closed, clientIp);
    closed.throwIfAborted();
    this.requireScope(route.scope);
    if (route.scope !== PUBLIC) listenerOf(request)?.onAuthorized?.(request, closed);
    const { ended } = this.caller;
    if (ended?.aborted) throw credentialEnded();
    addAbortHandler(ended, () => this.endCredential(closed));
  }

  /**
   * Identifies a member or a client of the control socket, after the trust check.
   *
   * @throws MicroclusterError 403 if a member has forwarded the request for an actor without the route's scope
   */
  adopt(request: IncomingMessage, context: RequestContext): void {
    this.caller = callerOnClusterListener(request, context);
    const { scope, auditForwarding } = this.route;
    const isForwarded = context.peer !== undefined && this.caller.actor.kind !== 'member';
    if (isForwarded && auditForwarding) this.caller = { ...this.caller, isAudited: false };
    if (scope !== undefined && isForwarded) this.requireScope(scope);
  }

  /** @throws if the credential has ended while the body was read */
  requireCredential(): void {
    if (this.caller.ended?.aborted) throw credentialEnded();
  }

  /** @throws as {@link requireCredential} does */
  forHandler(): RequestAuthorization & { readonly signal: AbortSignal; readonly source: string } {
    this.requireCredential();
    this.hasReachedHandler = true;
    return {
      actor: this.caller.actor,
      hasScope: (scope) => this.hasScope(scope),
      requireScope: (scope) => this.requireScope(scope),
      audit: (details) => {
        // An entry that has been written cannot be dropped, so it must get its outcome.
        if (details !== false || this.replaceEntry === undefined) this.audit.update(details);
      },
      signal: this.aborted.signal,
      source: this.caller.source,
    };
  }

  /** The headers for the member named by `?target=`. They name the actor, and never include its credential. */
  headersToForward(received: IncomingHttpHeaders): IncomingHttpHeaders {
    return this.route.scope === undefined ? received : headersFor(this.caller, received);
  }

  /** Writes the entry of a request with `?target=` before it is forwarded, if the route has `auditForwarding`. */
  recordForwarding(request: CoreRequest): void {
    const target = request.query.get('target');
    if (!target || this.route.auditForwarding === undefined) return;
    this.audit.update({ detail: `on member ${target}` });
    this.route.auditForwarding(request);
    this.begin();
  }

  /**
   * Writes the entry with an unknown outcome now, for a handler that cannot refine it.
   *
   * @returns whether the request has an entry
   */
  open(details: AuditDetails | undefined): boolean {
    if (details !== undefined && this.entry('running') !== undefined) this.audit.update(details);
    this.begin();
    return this.replaceEntry !== undefined;
  }

  /**
   * Call it before the handler. The entry is written when the handler first waits for I/O, because until then the
   * handler may name its action, drop the entry, or fail without having changed anything.
   */
  recordStart(): void {
    if (this.caller.isAudited) setImmediate(() => this.begin());
  }

  /** Writes the audit entry, if the request has one. Later calls do nothing. */
  async record(result: RequestResult): Promise<void> {
    const entry = this.entry(result);
    this.isRecorded = true;
    if (entry !== undefined) await this.authorizer?.record(entry, this.replaceEntry);
  }

  /** @returns the error to respond with */
  async recordFailure(error: unknown): Promise<unknown> {
    const ran = this.aborted.signal.aborted ? 'aborted' : 'failed';
    await this.record({ error, handler: this.hasReachedHandler ? ran : 'not-run' });
    const { authorizer, response } = this;
    if (isMicroclusterError(error, 'TOO_MANY_LOGINS'))
      response.setHeader('Retry-After', WINDOW_MS / 1_000);
    if (!this.isUnauthenticated || statusOf(error) !== 401) return error;
    const counted = authorizer?.countFailure(response.req, error, this.clientIp) ?? error;
    if (counted === error) response.setHeader('WWW-Authenticate', 'Bearer');
    // Close the connection, so that each further attempt costs the client a new one.
    else response.setHeader('Connection', 'close').setHeader('Retry-After', WINDOW_MS / 1_000);
    return counted;
  }

  /** `undefined` until the caller is authenticated. It may lack the route's scope. */
  get actor(): Actor | undefined {
    const { actor } = this.caller;
    return actor.kind === 'anonymous' ? undefined : actor;
  }

  /** Whether the client is unauthenticated on the management server, and must not see the message of a defect. */
  get isUnauthenticated(): boolean {
    return this.closing !== undefined && this.caller.actor.kind === 'anonymous';
  }

  private begin(): void {
    const entry = this.entry('running');
    if (entry !== undefined) this.replaceEntry ??= this.authorizer?.begin(entry);
  }

  private entry(result: RequestResult): AuditRecord | undefined {
    const { actor, source, isAudited } = this.caller;
    if (!isAudited || this.isRecorded) return undefined;
    return this.audit.entry(actor, source, result);
  }

  private hasScope(scope: string): boolean {
    return this.authorizer?.allows(this.caller.actor, scope) === true;
  }

  private requireScope(scope: string): void {
    if (!this.hasScope(scope)) throw new MicroclusterError('SCOPE_MISSING', { scope });
  }

  /** A handler should end its stream when its signal aborts. A transfer that continues anyway is disconnected. */
  private endCredential(closed: AbortSignal): void {
    const { response } = this;
    if (closed.aborted) return;
    this.aborted.abort(credentialEnded());
    const timer = setInterval(() => {
      if (response.headersSent || !response.req.complete) response.destroy();
    }, ENDED_GRACE_MS).unref();
    addAbortHandler(closed, () => clearInterval(timer));
  }
}

function credentialEnded(): MicroclusterError {
  return new MicroclusterError('UNAUTHENTICATED', {
    reason: 'The credential expired or was revoked during the request',
  });
}
