/** Authenticates requests by session, API token or ticket, and ends the open requests of a credential that has ended. */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { clearInterval, setInterval } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type {
  Authentication,
  CredentialRequest,
  Credentials,
} from '../../http/authorization/credentials.js';
import { isSafeMethod } from '../../http/listeners/request-observer.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';
import type { ApiTokens } from './api-tokens.js';
import type { CredentialStore } from './credential-store.js';
import { ownerChanged } from './decide-grant.js';
import { bearerToken, PREFIXES } from './formats.js';
import type { SessionActors } from './session-actors.js';
import type { Sessions } from './sessions.js';
import { TICKET_PARAMETER, type Tickets } from './tickets.js';

/** How often the credentials of open requests are checked, in milliseconds. A revocation is checked at once. */
const CHECK_INTERVAL_MS = 1_000;
/** The ticket of an application's user cannot be verified again, so its request must not last indefinitely. */
const UNVERIFIED_TICKET_MS = 3_600_000;

export interface MemberCredentialsDeps {
  readonly sessions: Pick<Sessions, 'verify'>;
  readonly actors: Pick<SessionActors, 'confirm' | 'find'>;
  readonly scopes: Pick<ScopeCatalog, 'covers'>;
  readonly apiTokens: Pick<ApiTokens, 'authenticate' | 'verify'>;
  readonly tickets: Pick<Tickets, 'redeem'>;
  readonly store: Pick<CredentialStore, 'onChange'>;
}

export class MemberCredentials implements Credentials {
  /** Each open request, with the check that throws once its credential has ended. The connection limit bounds them. */
  private readonly open = new Map<AbortController, () => unknown>();
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly deps: MemberCredentialsDeps) {
    deps.store.onChange(() => this.checkOpen());
  }

  async authenticate(request: CredentialRequest): Promise<Authentication | undefined> {
    rejectTokenInUrl(request.query);
    const token = bearerToken(request.headers.authorization);
    if (token !== undefined) return this.byToken(token, request);
    const ticket = request.query.get(TICKET_PARAMETER);
    if (!ticket?.startsWith(PREFIXES.ticket)) return undefined;
    const holder = await this.deps.tickets.redeem(ticket, request);
    if ('token' in holder) return this.byToken(holder.token, request);
    return { actor: { kind: 'application', ...holder }, ended: timeLimit(UNVERIFIED_TICKET_MS) };
  }

  private async byToken(token: string, request: CredentialRequest): Promise<Authentication> {
    const { sessions, actors, apiTokens } = this.deps;
    if (token.startsWith(PREFIXES.apiToken)) {
      const actor = await apiTokens.authenticate(token, request);
      return { actor, ended: this.watch(actor, () => apiTokens.verify(token), request.closed) };
    }
    if (token.startsWith(PREFIXES.session)) {
      const isChange = !isSafeMethod(request.method);
      const actor = await actors.confirm(sessions.verify(token), { isChange });
      const current = () => actors.find(sessions.verify(token));
      return { actor, ended: this.watch(actor, current, request.closed) };
    }
    throw new MicroclusterError('UNAUTHENTICATED', {
      reason:
        'A login code or a ticket is not a bearer token; open the login link in a browser, or create a token with `microctl api-tokens create`',
    });
  }

  /** A request also ends if its credential loses a right, because the handler may be using that one. */
  private watch(
    actor: Actor,
    current: () => Pick<Actor, 'scopes'> | undefined,
    closed: AbortSignal,
  ): AbortSignal {
    const ended = new AbortController();
    if (closed.aborted) return ended.signal;
    this.open.set(ended, () => {
      const held = current()?.scopes;
      const others = actor.scopes.filter((grant) => held?.includes(grant) !== true);
      if (held === undefined || !this.deps.scopes.covers(held, others)) throw ownerChanged();
    });
    this.timer ??= setInterval(() => this.checkOpen(), CHECK_INTERVAL_MS).unref();
    addAbortHandler(closed, () => this.open.delete(ended));
    return ended.signal;
  }

  private checkOpen(): void {
    for (const [ended, check] of this.open) {
      try {
        check();
      } catch (error) {
        this.open.delete(ended);
        ended.abort(error);
      }
    }
    if (this.open.size > 0) return;
    clearInterval(this.timer);
    this.timer = undefined;
  }
}

/** Rejecting the request tells the author of a script, before many proxies and logs have seen the token. */
function rejectTokenInUrl(query: URLSearchParams): void {
  const isToken = (value: string) =>
    value.startsWith(PREFIXES.apiToken) || value.startsWith(PREFIXES.session);
  if (![...query.values()].some(isToken)) return;
  throw new MicroclusterError('UNAUTHENTICATED', {
    reason:
      'A token is never accepted in a URL; send it as "Authorization: Bearer TOKEN", and revoke this one if the URL may have been logged',
  });
}
