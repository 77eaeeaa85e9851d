/** The authorization step of the Core API's router: finds the actor of a request, and checks its scopes. */
import type { IncomingMessage } from 'node:http';
import { performance } from '@microcluster/dqlite/internal/timers';
import { messageOf } from '../../errors/error-mapping.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { AUTHENTICATED, PUBLIC, type ScopeCatalog } from '../../protocol/scopes.js';
import { withoutMapping, type TrustedProxies } from '../../protocol/trusted-proxies.js';
import { MANAGEMENT_LISTENER, UNIX_LISTENER } from '../access/listener-names.js';
import type { RequestContext } from '../access/request-context.js';
import { listenerOf } from '../listeners/listener-identity.js';
import type { RequestTarget } from '../listeners/request-target.js';
import { ANONYMOUS_ACTOR, LOCAL_ACTOR, type Actor } from '../access/actor.js';
import type { ApplicationUsers } from './application-users.js';
import type { AuditLog, AuditRecord } from './audit-log.js';
import type { Credentials } from './credentials.js';
import { FailedAttempts, MAX_FAILED_ATTEMPTS } from './failed-attempts.js';
import { forwardedCaller, type Caller } from './forwarded-actor.js';

/** The caller of a request, after authentication. */
export interface Identified extends Caller {
  /** Aborts when the caller's credential expires or is revoked. */
  readonly ended?: AbortSignal;
  /** Whether its changes are recorded. The requests that members make for themselves are not. */
  readonly isAudited: boolean;
}

export interface AuthorizerDeps {
  readonly scopes: ScopeCatalog;
  readonly credentials: Credentials;
  readonly users: Pick<ApplicationUsers, 'authenticate'>;
  readonly audit: AuditLog;
  readonly proxies: Pick<TrustedProxies, 'clientOf'>;
  readonly logger: Pick<EventLogger, 'warn' | 'error'>;
}

export class Authorizer {
  private readonly failures = new FailedAttempts();

  constructor(private readonly deps: AuthorizerDeps) {}

  /**
   * Authenticates a request on the management server, or one for a route with `@RequireScope()`. It reads no body.
   *
   * @param scope the scope of the route
   * @param closed aborts when the response has ended
   * @param source the client's IP, if the application's `trustProxy` decides it
   * @throws MicroclusterError `UNAUTHENTICATED` unless the route is public or the request has a valid credential
   */
  async authenticate(
    request: IncomingMessage,
    target: RequestTarget,
    scope: string,
    closed: AbortSignal,
    source = this.clientOf(request),
  ): Promise<Identified> {
    if (scope === PUBLIC) return { actor: ANONYMOUS_ACTOR, source, isAudited: true };
    const listener = listenerOf(request);
    const assumed = listener?.assumedActor;
    if (assumed !== undefined) return { actor: assumed, source, isAudited: true };
    const { credentials, users } = this.deps;
    const { method = '', headers } = request;
    const query = new URLSearchParams(target.query);
    const presented = { method, path: target.path, query, headers, source, scope, closed };
    let found = await credentials.authenticate(presented);
    // An authenticator may trust a header that only the proxy in front of the management server can set.
    if (listener?.name === MANAGEMENT_LISTENER) found ??= await users.authenticate(presented);
    if (found !== undefined) return { ...found, source, isAudited: true };
    if (headers.authorization === undefined) throw new NoCredentialError();
    throw new MicroclusterError('UNAUTHENTICATED', { reason: UNKNOWN_CREDENTIAL });
  }

  /**
   * Counts a failed attempt to authenticate or to log in. Only failures are limited, so a flood from a shared address,
   * such as a proxy's, never locks out a valid credential.
   *
   * @param error a 401 error
   * @returns the error to respond with
   */
  countFailure(request: IncomingMessage, error: unknown, source = this.clientOf(request)): unknown {
    if (error instanceof NoCredentialError) return error;
    const reason = messageOf(error);
    const count = this.failures.add(source, performance.now());
    if (count === 1 || count === MAX_FAILED_ATTEMPTS + 1) {
      this.deps.logger.warn({ event: 'authentication-failed', source, count, reason });
    }
    return count > MAX_FAILED_ATTEMPTS
      ? new MicroclusterError('TOO_MANY_ATTEMPTS', { reason })
      : error;
  }

  allows(actor: Actor, scope: string): boolean {
    if (scope === PUBLIC) return true;
    if (scope === AUTHENTICATED) return actor.kind !== 'anonymous';
    return this.deps.scopes.allows(actor.scopes, scope);
  }

  /** Never rejects: the change has already been made. */
  async record(entry: AuditRecord, replace?: AuditLog['record']): Promise<void> {
    try {
      await (replace === undefined ? this.deps.audit.record(entry) : replace(entry));
    } catch (error) {
      this.auditFailed(entry, error);
    }
  }

  /** Never throws. Pass the result to {@link record}. */
  begin(entry: AuditRecord): AuditLog['record'] | undefined {
    try {
      return this.deps.audit.begin(entry);
    } catch (error) {
      this.auditFailed(entry, error);
      return undefined;
    }
  }

  flushAudit(): Promise<void> {
    return this.deps.audit.flush();
  }

  private clientOf(request: IncomingMessage): string {
    const peer = sourceOf(request);
    const forwardedFor = request.headers['x-forwarded-for'];
    if (forwardedFor === undefined || listenerOf(request)?.name !== MANAGEMENT_LISTENER)
      return peer;
    return this.deps.proxies.clientOf(peer, forwardedFor);
  }

  private auditFailed({ action, actor, outcome }: AuditRecord, error: unknown): void {
    this.deps.logger.error({ event: 'audit-failed', action, actor: actor.name, outcome, error });
  }
}

const HOW_TO_AUTHENTICATE =
  'log in with `microctl console`, or send an API token as "Authorization: Bearer TOKEN"';
const UNKNOWN_CREDENTIAL = `The credential is not recognized; ${HOW_TO_AUTHENTICATE}`;

/** Does not count as a failed attempt. */
class NoCredentialError extends MicroclusterError<'UNAUTHENTICATED'> {
  constructor() {
    super('UNAUTHENTICATED', { reason: `The request has no credential; ${HOW_TO_AUTHENTICATE}` });
  }
}

const LOCAL: Identified = { actor: LOCAL_ACTOR, source: 'control socket', isAudited: true };

/** The caller on any listener other than the management server. The control socket and members have all scopes. */
export function callerOnClusterListener(
  request: IncomingMessage,
  { listener, peer }: RequestContext,
): Identified {
  if (listener === UNIX_LISTENER) return LOCAL;
  const source = sourceOf(request);
  if (peer === undefined) {
    return { actor: ANONYMOUS_ACTOR, source, isAudited: false };
  }
  const forwarded = forwardedCaller(request.headers);
  if (forwarded !== undefined) return { ...forwarded, isAudited: true };
  const actor: Actor = { name: peer.name, kind: 'member', scopes: ['admin'] };
  return { actor, source, isAudited: false };
}

function sourceOf({ socket }: IncomingMessage): string {
  return withoutMapping(socket.remoteAddress ?? '');
}
