/** The authorization step of the Core API's router: finds the actor of a request, and checks its scopes. */
import type { IncomingMessage } from 'node:http';
import type { LoggerService } from '@nestjs/common';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { AUTHENTICATED, PUBLIC, type ScopeCatalog } from '../../protocol/scopes.js';
import { MANAGEMENT_LISTENER, UNIX_LISTENER } from '../access/listener-names.js';
import type { RequestContext } from '../access/request-context.js';
import type { RequestTarget } from '../listeners/request-target.js';
import { ANONYMOUS_ACTOR, LOCAL_ACTOR, type Actor } from './actor.js';
import type { AuditLog, AuditRecord } from './audit-log.js';
import type { Credentials } from './credentials.js';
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
  readonly audit: AuditLog;
  readonly logger: Pick<LoggerService, 'warn' | 'error'>;
}

export class Authorizer {
  constructor(private readonly deps: AuthorizerDeps) {}

  /**
   * Authenticates a request on the management server, without reading its body.
   *
   * @param scope the scope of the route
   * @param closed aborts when the response has ended
   * @throws MicroclusterError `UNAUTHENTICATED` unless the route is public or the request has a valid credential
   */
  async authenticate(
    request: IncomingMessage,
    target: RequestTarget,
    scope: string,
    closed: AbortSignal,
  ): Promise<Identified> {
    const source = sourceOf(request);
    if (scope === PUBLIC) return { actor: ANONYMOUS_ACTOR, source, isAudited: true };
    const found = await this.deps.credentials.authenticate({
      method: request.method ?? '',
      path: target.path,
      query: new URLSearchParams(target.query),
      headers: request.headers,
      source,
      scope,
      closed,
    });
    if (found === undefined) {
      throw new MicroclusterError('UNAUTHENTICATED', { reason: NO_CREDENTIAL });
    }
    return { ...found, source, isAudited: true };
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

  private auditFailed({ action, actor, outcome }: AuditRecord, error: unknown): void {
    this.deps.logger.error({ event: 'audit-failed', action, actor: actor.name, outcome, error });
  }
}

const NO_CREDENTIAL =
  'The request has no credential; log in with `microctl console`, or send an API token as "Authorization: Bearer TOKEN"';

const LOCAL: Identified = { actor: LOCAL_ACTOR, source: 'control socket', isAudited: true };

/** The caller on any listener other than the management server. The control socket and members have all scopes. */
export function callerOnClusterListener(
  request: IncomingMessage,
  { listener, peer }: RequestContext,
): Identified {
  if (listener === UNIX_LISTENER) return LOCAL;
  const source = sourceOf(request);
  if (peer === undefined || listener === MANAGEMENT_LISTENER) {
    return { actor: ANONYMOUS_ACTOR, source, isAudited: false };
  }
  const forwarded = forwardedCaller(request.headers);
  if (forwarded !== undefined) return { ...forwarded, isAudited: true };
  const actor: Actor = { name: peer.name, kind: 'member', scopes: ['admin'] };
  return { actor, source, isAudited: false };
}

function sourceOf({ socket }: IncomingMessage): string {
  return socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
}
