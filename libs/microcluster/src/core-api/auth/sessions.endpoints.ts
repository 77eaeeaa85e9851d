/** Login links, sessions and hand-overs (protocol.md, "Credentials"). Only a password needs the database. */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { checkField } from '../../errors/field-error.js';
import { badRequest, isMicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { auditable, bearerToken, pastedCode, PREFIXES } from '../../auth/credentials/formats.js';
import { SessionTransfers } from '../../auth/credentials/session-transfers.js';
import { LoginAudit } from '../../auth/credentials/login-audit.js';
import { LoginLinks } from '../../auth/credentials/login-links.js';
import { SessionActors } from '../../auth/credentials/session-actors.js';
import type { SessionClaims } from '../../auth/credentials/session-claims.js';
import { SessionDirectory } from '../../auth/credentials/session-directory.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { UserLogins } from '../../auth/users/user-logins.js';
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
} from '../../protocol/credentials.js';
import { parseForm, parseValue } from '../../protocol/parse-body.js';
import { AUTHENTICATED, PUBLIC, ScopeCatalog } from '../../protocol/scopes.js';
import { formatTime } from '../../protocol/time.js';
import { passwordLoginSchema } from '../../protocol/users.js';
import { MemberIdentity } from '../../state/member-identity.js';

@Injectable()
export class SessionsEndpoints {
  constructor(
    private readonly links: LoginLinks,
    private readonly sessionTransfers: SessionTransfers,
    private readonly sessions: Sessions,
    private readonly directory: SessionDirectory,
    private readonly actors: SessionActors,
    private readonly users: UserLogins,
    private readonly scopes: ScopeCatalog,
    private readonly identity: MemberIdentity,
    private readonly loginAudit: LoginAudit,
  ) {}

  @CoreRoute('POST', LOGIN_LINKS_PATH, {
    scope: 'credentials',
    audit: 'login-link.create',
    allowedBeforeInit: true,
    doc: { summary: 'Issue a login link', body: loginLinkRequestSchema, reply: loginLinkSchema },
  })
  issueLink({ body, actor, audit }: CoreRequest): LoginLink {
    const request = parseForm(loginLinkRequestSchema, body, 'request for a login link');
    const scopes = checkField('scopes', () => this.scopes.parse(request.scopes));
    audit({ target: request.name, detail: `scopes ${scopes.join()}` });
    return this.links.issue(actor, request);
  }

  @CoreRoute('POST', SESSIONS_PATH, {
    scope: PUBLIC,
    audit: 'session.login',
    allowedBeforeInit: true,
    doc: {
      summary: 'Exchange a code, or a name and a password, for a session',
      body: z.union([loginRequestSchema, passwordLoginSchema]),
      reply: loginSchema,
    },
  })
  logIn(request: CoreRequest): Promise<Login> {
    const fields = Object(request.body);
    const isUser = !('code' in fields) && ('name' in fields || 'password' in fields);
    return isUser ? this.logInWithPassword(request) : this.redeemCode(request);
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
  async logOut({ actor, audit }: CoreRequest): Promise<SessionRevocation> {
    if (actor.kind === 'session') audit({ target: actor.id ?? '' });
    return { replicated: await this.users.logOut(actor) };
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

  @CoreRoute('POST', `${SESSIONS_PATH}/current/token`, {
    scope: AUTHENTICATED,
    audit: 'session.login',
    allowedBeforeInit: true,
    doc: {
      summary: "Sign the caller's session again on this member",
      reply: loginSchema,
    },
  })
  async takeOver(request: CoreRequest): Promise<Login> {
    const session = this.sessionOf(request);
    if (session === undefined) throw badRequest('Only a session can move to this member');
    request.audit({ target: session.id, detail: 'hand-over' });
    const { token, claims } = await this.sessionTransfers.takeOver(session);
    return { token, session: this.describe(request.actor, claims.member) };
  }

  @CoreRoute('GET', SESSIONS_PATH, {
    scope: 'credentials',
    allowedBeforeInit: true,
    doc: { summary: 'List the sessions', reply: z.array(sessionSchema) },
  })
  async list({ signal }: CoreRequest): Promise<Session[]> {
    const { sessions } = await this.directory.list(signal);
    return sessions.flatMap((claims) => {
      const actor = this.actors.find(claims);
      return actor === undefined ? [] : this.describe(actor, claims.member);
    });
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

  private async logInWithPassword(request: CoreRequest): Promise<Login> {
    // `UserLogins` writes the entry.
    request.audit(false);
    const { device_token, ...login } = parseValue(passwordLoginSchema, request.body, 'login');
    const { token, actor, deviceToken } = await this.users.logIn(
      { ...login, deviceToken: device_token },
      request,
    );
    return { token, session: this.describe(actor, this.identity.name), device_token: deviceToken };
  }

  private async redeemCode({
    body,
    actor: caller,
    source,
    signal,
    audit,
  }: CoreRequest): Promise<Login> {
    const login = parseValue(loginRequestSchema, body, 'login');
    const code = pastedCode(login.code);
    const renewal = login.renewal ?? /&renewal=(\w+)/.exec(login.code)?.[1];
    const isHandOver = code.startsWith(PREFIXES.handOver);
    const method = isHandOver ? 'hand-over' : 'login link';
    try {
      const { token, claims } = await (isHandOver
        ? this.sessionTransfers.redeem(code, renewal)
        : this.links.redeem(code, signal));
      const actor = await this.actors.confirm(claims);
      audit({ actor, target: claims.id, detail: method });
      return { token, session: this.describe(actor, claims.member) };
    } catch (error) {
      if (isMicroclusterError(error, 'UNAUTHENTICATED') && caller.kind === 'anonymous')
        await this.loginAudit.recordFailure({ method, source });
      throw error;
    }
  }

  /** The session whose token the request carries. */
  private sessionOf({ actor, headers }: CoreRequest): SessionClaims | undefined {
    const token = actor.kind === 'session' ? bearerToken(headers.authorization) : undefined;
    return token === undefined ? undefined : this.sessions.verify(token);
  }

  private describe({ id, name, kind, scopes, expiresAt, owner }: Actor, member: string): Session {
    return {
      id: id ?? null,
      name,
      kind,
      scopes: this.scopes.expand(scopes),
      granted: [...scopes],
      member,
      expires_at: expiresAt === undefined ? null : formatTime(expiresAt),
      ...(owner?.isLogin === true && { is_user: true }),
    };
  }
}
