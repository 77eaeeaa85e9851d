/** Login links, sessions and hand-overs (protocol.md, "Credentials"). They all work without the database. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { badRequest, isMicroclusterError } from '../errors/microcluster-error.js';
import type { Actor } from '../http/authorization/actor.js';
import { Authorizer } from '../http/authorization/authorizer.js';
import { CoreRoute, type CoreRequest } from '../http/core-router/core-route.js';
import { CredentialSync } from '../auth/credentials/credential-sync.js';
import { FailedLogins } from '../auth/credentials/failed-logins.js';
import { auditable, bearerToken, pastedCode, PREFIXES } from '../auth/credentials/formats.js';
import { SessionTransfers } from '../auth/credentials/session-transfers.js';
import { LoginLinks } from '../auth/credentials/login-links.js';
import type { SessionClaims } from '../auth/credentials/session-claims.js';
import { SessionDirectory } from '../auth/credentials/session-directory.js';
import { actorOf, Sessions } from '../auth/credentials/sessions.js';
import {
  handOverSchema,
  LOGIN_LINKS_PATH,
  loginLinkRequestSchema,
  loginLinkSchema,
  loginRequestSchema,
  loginSchema,
  sessionRevocationSchema,
  sessionSchema,
  SESSIONS_PATH,
  type HandOver,
  type Login,
  type LoginLink,
  type Session,
  type SessionRevocation,
} from '../protocol/credentials.js';
import { parseValue } from '../protocol/parse-body.js';
import { AUTHENTICATED, PUBLIC, ScopeCatalog } from '../protocol/scopes.js';
import { formatTime } from '../protocol/time.js';
import { MemberIdentity } from '../state/member-identity.js';

@Injectable()
export class SessionsEndpoints {
  private readonly failures = new FailedLogins();

  constructor(
    private readonly links: LoginLinks,
    private readonly sessionTransfers: SessionTransfers,
    private readonly sessions: Sessions,
    private readonly directory: SessionDirectory,
    private readonly sync: CredentialSync,
    private readonly scopes: ScopeCatalog,
    private readonly identity: MemberIdentity,
    private readonly authorizer: Authorizer,
  ) {}

  @CoreRoute('POST', LOGIN_LINKS_PATH, {
    scope: 'credentials',
    audit: 'login-link.create',
    allowedBeforeInit: true,
    doc: { summary: 'Issue a login link', body: loginLinkRequestSchema, reply: loginLinkSchema },
  })
  issueLink({ body, actor, audit }: CoreRequest): LoginLink {
    const request = parseValue(loginLinkRequestSchema, body, 'request for a login link');
    audit({ target: request.name, detail: `scopes ${this.scopes.parse(request.scopes).join()}` });
    return this.links.issue(actor, request);
  }

  @CoreRoute('POST', SESSIONS_PATH, {
    scope: PUBLIC,
    audit: 'session.login',
    allowedBeforeInit: true,
    doc: { summary: 'Exchange a code for a session', body: loginRequestSchema, reply: loginSchema },
  })
  async logIn(request: CoreRequest): Promise<Login> {
    const code = pastedCode(parseValue(loginRequestSchema, request.body, 'login').code);
    const isHandOver = code.startsWith(PREFIXES.handOver);
    const detail = isHandOver ? 'hand-over' : 'login link';
    const redemption = isHandOver
      ? this.sessionTransfers.redeem(code)
      : this.links.redeem(code, request.signal);
    const { token, claims } = await redemption.catch(async (error: unknown) => {
      if (isMicroclusterError(error, 'UNAUTHENTICATED')) await this.countFailure(request, detail);
      throw error;
    });
    request.audit({ actor: actorOf(claims), target: claims.id, detail });
    return { token, session: this.describe(actorOf(claims), claims.member) };
  }

  @CoreRoute('GET', `${SESSIONS_PATH}/current`, {
    scope: AUTHENTICATED,
    allowedBeforeInit: true,
    doc: { summary: 'Describe the caller', reply: sessionSchema },
  })
  current(request: CoreRequest): Session {
    return this.describe(request.actor, this.sessionOf(request)?.member ?? this.identity.name);
  }

  @CoreRoute('DELETE', `${SESSIONS_PATH}/current`, {
    scope: AUTHENTICATED,
    audit: 'session.logout',
    allowedBeforeInit: true,
    doc: { summary: 'Log out', reply: sessionRevocationSchema },
  })
  async logOut(request: CoreRequest): Promise<SessionRevocation> {
    const session = this.sessionOf(request);
    if (session === undefined) {
      throw badRequest(
        'Only a session from a login link can log out; revoke an API token with `microctl api-tokens revoke`',
      );
    }
    const { id, expires_at } = session;
    request.audit({ target: id });
    return { replicated: await this.sync.revoke({ id, expires_at }) };
  }

  @CoreRoute('POST', `${SESSIONS_PATH}/current/hand-overs`, {
    scope: AUTHENTICATED,
    audit: false,
    allowedBeforeInit: true,
    doc: {
      summary: "Issue links that continue the caller's session on the other members",
      reply: z.array(handOverSchema),
    },
  })
  async issueHandOvers(request: CoreRequest): Promise<HandOver[]> {
    const session = this.sessionOf(request);
    return session === undefined ? [] : this.sessionTransfers.issue(session, request.signal);
  }

  @CoreRoute('GET', SESSIONS_PATH, {
    scope: 'credentials',
    allowedBeforeInit: true,
    doc: { summary: 'List the sessions', reply: z.array(sessionSchema) },
  })
  async list({ signal }: CoreRequest): Promise<Session[]> {
    const { sessions } = await this.directory.list(signal);
    return sessions.map((claims) => this.describe(actorOf(claims), claims.member));
  }

  @CoreRoute('DELETE', `${SESSIONS_PATH}/{id}`, {
    scope: 'credentials',
    audit: 'session.revoke',
    allowedBeforeInit: true,
    doc: { summary: 'Revoke a session', reply: sessionRevocationSchema },
  })
  async revoke({ params, signal, audit }: CoreRequest): Promise<SessionRevocation> {
    const id = (params['id'] ?? '').trim().toLowerCase();
    audit({ target: auditable(id) });
    const { name, replicated } = await this.directory.revoke(id, signal);
    if (name !== undefined) audit({ detail: `session of ${name}` });
    return { replicated };
  }

  /** The session whose token the request carries. */
  private sessionOf({ actor, headers }: CoreRequest): SessionClaims | undefined {
    const token = actor.kind === 'session' ? bearerToken(headers.authorization) : undefined;
    return token === undefined ? undefined : this.sessions.verify(token);
  }

  private describe({ id, name, kind, scopes, expiresAt }: Actor, member: string): Session {
    return {
      id: id ?? null,
      name,
      kind,
      scopes: this.scopes.expand(scopes),
      granted: [...scopes],
      member,
      expires_at: expiresAt === undefined ? null : formatTime(expiresAt),
    };
  }

  /** The router records nothing for an anonymous caller, so the limited entries are written here. */
  private async countFailure(request: CoreRequest, method: string): Promise<void> {
    if (request.actor.kind !== 'anonymous') return;
    const { source } = request;
    const count = this.failures.add(source, performance.now());
    if (count === undefined) return;
    const omitted = count > 0 ? `; ${count} earlier failures not recorded` : '';
    await this.authorizer.record({
      actor: request.actor,
      action: 'session.login',
      target: undefined,
      outcome: 'denied',
      detail: `invalid ${method}${omitted}`,
      source,
    });
  }
}
