/** Issues login links, and exchanges their codes for sessions. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import type { LoginLink, LoginLinkRequest } from '../../protocol/credentials.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';
import type { CredentialPeers } from './credential-peers.js';
import type { CredentialStore } from './credential-store.js';
import type { CredentialSync } from './credential-sync.js';
import { decideScopes, ownerChanged } from './decide-grant.js';
import { issuerOf, linkTo, newId, PREFIXES } from './formats.js';
import { OneTimeSecrets } from './one-time-secrets.js';
import { timeText, type SessionClaims } from './session-claims.js';
import {
  isUserLogin,
  loginRequired,
  signedSessionSchema,
  type Sessions,
  type SignedSession,
} from './sessions.js';

const CODE_LIFETIME_MS = 10 * 60_000;
/** A member issues no further link while it has this many valid sessions. Users' logins have their own limit. */
const MAX_SESSIONS = 1000;

export interface LoginLinksDeps {
  readonly sessions: Sessions;
  readonly peers: Pick<CredentialPeers, 'redeem'>;
  readonly store: Pick<CredentialStore, 'users'>;
  readonly sync: Pick<CredentialSync, 'refreshSession'>;
  readonly scopes: ScopeCatalog;
  readonly server: Pick<ManagementServer, 'isEnabled' | 'url' | 'fingerprint'>;
}

export class LoginLinks {
  /** Each code stands for claims that expire with the credential that requested it. */
  private readonly codes = new OneTimeSecrets<SessionClaims>(PREFIXES.loginCode, CODE_LIFETIME_MS);

  constructor(private readonly deps: LoginLinksDeps) {}

  /** @throws MicroclusterError if there is no management server, or `issuer` may not grant the scopes */
  issue(issuer: Actor, { name, scopes: requested }: LoginLinkRequest): LoginLink {
    const { sessions, server } = this.deps;
    const scopes = decideScopes(this.deps.scopes, issuer, requested);
    const url = this.requireUrl();
    const { signer } = sessions;
    const own = sessions.known().filter((it) => it.member === signer.member && !isUserLogin(it));
    if (new Set(own.map(({ id }) => id)).size >= MAX_SESSIONS) {
      throw new MicroclusterError('CONFLICT', {
        reason: `This member already has ${MAX_SESSIONS} sessions; end some with \`microctl sessions revoke\`, and use API tokens for scripts`,
      });
    }
    const limit = issuer.expiresAt?.getTime() ?? Infinity;
    const claims = {
      id: newId(),
      name,
      ...this.rightsOf(issuer, scopes),
      expires_at: limit,
      ...signer,
    };
    const code = this.codes.issue(signer.member, claims);
    return {
      url: linkTo(url, code),
      code,
      expires_at: timeText(Math.min(signer.signed_at + CODE_LIFETIME_MS, limit)),
      fingerprint: server.fingerprint ?? null,
    };
  }

  /**
   * Redeems a code here, or on the member that it names.
   *
   * @throws MicroclusterError `UNAUTHENTICATED` if the code is not valid; `UNAVAILABLE` if its member does not respond
   */
  async redeem(code: string, signal: AbortSignal): Promise<SignedSession> {
    const issuer = issuerOf(PREFIXES.loginCode, code);
    if (issuer === undefined) throw loginRequired('This is not a complete login link or code');
    const session =
      (await this.redeemOwn(code)) ??
      (await this.deps.peers.redeem(issuer, code, signedSessionSchema, signal));
    if (session !== undefined) return session;
    throw loginRequired('This login link was already used, has expired, or is unknown');
  }

  /** @returns `undefined` unless this member issued the code, is still in that cluster, and the code's user may issue it */
  async redeemOwn(code: string): Promise<SignedSession | undefined> {
    const { sessions } = this.deps;
    const claims = this.codes.redeem(code);
    const now = currentDate().getTime();
    if (claims === undefined || !sessions.isValid({ ...claims, signed_at: now })) return undefined;
    return (await this.mayStillIssue(claims)) ? sessions.issue(claims) : undefined;
  }

  private async mayStillIssue({ id, owner }: SessionClaims): Promise<boolean> {
    const { store, sync, scopes } = this.deps;
    if (owner === undefined) return true;
    await sync.refreshSession({ id, owner }, 'change');
    return scopes.allows(store.users.get(owner.id)?.scopes ?? [], 'credentials');
  }

  /** A link that a user has issued ends with that user's sessions, and loses the rights that the user loses. */
  private rightsOf({ owner }: Actor, scopes: string[]): Pick<SessionClaims, 'scopes' | 'owner'> {
    if (owner === undefined) return { scopes };
    const user = this.deps.store.users.get(owner.id);
    if (user === undefined) throw ownerChanged();
    return { scopes: [], owner: { id: user.id, password_id: user.password_id, scopes } };
  }

  private requireUrl(): string {
    const { isEnabled, url } = this.deps.server;
    if (url !== undefined) return url;
    if (isEnabled) {
      const reason = 'The management server is not listening; retry, or see the log of this member';
      throw new MicroclusterError('UNAVAILABLE', { reason });
    }
    throw new MicroclusterError('CONFLICT', {
      reason:
        'This member has no management server; restart it with --management-address, such as --management-address :8444',
    });
  }
}
