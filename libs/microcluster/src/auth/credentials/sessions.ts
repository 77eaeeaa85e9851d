/** Signs and verifies sessions. Verification needs the trust store, but not the database. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { z } from 'zod';
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { CredentialStore, IssuedSession } from './credential-store.js';
import {
  SESSION_FORMAT,
  SESSION_LIFETIME_MS,
  sessionClaimsSchema,
  sessionFault,
  type SessionClaims,
  type SessionGrant,
} from './session-claims.js';
import type { SignedFormat, Unverified } from '../../state/certificates/signed-claims.js';

/** The number of verified tokens to remember. Checking a signature takes about a millisecond. */
const MAX_CACHED = 1000;
/** The hex digits of a fingerprint that identify a certificate in the claims. */
const FINGERPRINT_LENGTH = 32;

export interface SessionsDeps {
  readonly identity: Pick<MemberIdentity, 'name' | 'server' | 'cluster' | 'hasCluster'>;
  readonly trust: Pick<TrustStore, 'byName'>;
  readonly lifecycle: Pick<DaemonState, 'name'>;
  readonly store: Pick<CredentialStore, 'sessions' | 'revocations' | 'putSession'>;
}

/** A session and its bearer token. */
export const signedSessionSchema = z.object({ token: z.string(), claims: sessionClaimsSchema });
export type SignedSession = z.output<typeof signedSessionSchema>;

export class Sessions {
  /** Tokens with a valid signature, oldest first. Everything else about them is checked on each use. */
  private readonly verified = new Map<string, SessionClaims>();
  private readonly clusterId = fingerprinter();
  private readonly ownId = fingerprinter();

  constructor(private readonly deps: SessionsDeps) {}

  /** The part of the claims that names this member as their signer. */
  get signer(): Omit<SessionClaims, keyof SessionGrant> {
    const { name, server } = this.deps.identity;
    return {
      cluster: this.cluster,
      member: name,
      certificate: this.ownId(server.certificate),
      signed_at: currentDate().getTime(),
    };
  }

  sign<Claims>(format: SignedFormat<Claims>, claims: Claims): string {
    return format.sign(claims, this.deps.identity.server.privateKey);
  }

  /** Signs a session of at most 12 hours, and records it before the first `await`. */
  async issue(
    { id, name, scopes, owner, expires_at: latest }: SessionGrant,
    redeemed: IssuedSession['redeemed'] = [],
  ): Promise<SignedSession> {
    const { signer } = this;
    const expires_at = Math.min(latest, signer.signed_at + SESSION_LIFETIME_MS);
    const claims = { id, name, scopes, ...(owner && { owner }), expires_at, ...signer };
    const token = this.sign(SESSION_FORMAT, claims);
    await this.deps.store.putSession({ claims, redeemed });
    return { token, claims };
  }

  /** @throws MicroclusterError `UNAUTHENTICATED` unless the token is a valid session */
  verify(token: string): SessionClaims {
    const cached = this.verified.get(token);
    if (cached !== undefined) return this.requireValid(cached);
    const claims = this.accept(SESSION_FORMAT.read(token), 'The session token');
    const [oldest] = this.verified.keys();
    if (oldest !== undefined && this.verified.size >= MAX_CACHED) this.verified.delete(oldest);
    this.verified.set(token, claims);
    return claims;
  }

  /**
   * Checks the signature of a session token or a hand-over code, and only then its claims. Otherwise the errors would
   * tell an unauthenticated client which members exist.
   *
   * @param subject names the text in the error message
   * @throws MicroclusterError `UNAUTHENTICATED`
   */
  accept<Claims extends SessionClaims>(
    unverified: Unverified<Claims> | undefined,
    subject: string,
  ): Claims {
    const signer = unverified && this.certificateOf(unverified.claims.member);
    // An unknown signer costs a verification too, so that the response time does not reveal it.
    if (!unverified?.isSignedBy(signer?.pem ?? this.deps.identity.server.certificate)) {
      throw loginRequired(
        `${subject} is incomplete or was changed, or its issuer is no longer a member or has a new certificate`,
      );
    }
    this.requireValid(unverified.claims);
    return unverified.claims;
  }

  /** The valid sessions that this member has signed or verified. An ID can appear more than once. */
  known(): SessionClaims[] {
    const issued = [...this.deps.store.sessions.values()].map(({ claims }) => claims);
    return [...issued, ...this.verified.values()].filter((claims) => this.isValid(claims));
  }

  isValid(claims: SessionClaims): boolean {
    return this.faultOf(claims) === undefined;
  }

  /** @throws MicroclusterError `UNAUTHENTICATED` if the session has ended */
  requireValid(claims: SessionClaims): SessionClaims {
    const fault = this.faultOf(claims);
    if (fault === undefined) return claims;
    if (!isUserLogin(claims)) throw loginRequired(fault);
    throw new MicroclusterError('UNAUTHENTICATED', { reason: `${fault}. Log in again.` });
  }

  private faultOf(claims: SessionClaims): string | undefined {
    return sessionFault(claims, {
      now: currentDate().getTime(),
      self: this.deps.identity.name,
      cluster: this.cluster,
      certificate: this.certificateOf(claims.member)?.id,
      isRevoked: this.deps.store.revocations.has(claims.id),
    });
  }

  /** An uninitialized daemon may already have the certificate with which it will bootstrap. */
  private get cluster(): string | null {
    const { identity, lifecycle } = this.deps;
    const isMember = identity.hasCluster && lifecycle.name !== 'not-initialised';
    return isMember ? this.clusterId(identity.cluster.certificate) : null;
  }

  private certificateOf(member: string): { pem: string; id: string } | undefined {
    const { identity, trust } = this.deps;
    if (member === identity.name) {
      return { pem: identity.server.certificate, id: this.ownId(identity.server.certificate) };
    }
    const entry = trust.byName(member);
    return entry && { pem: entry.certificate, id: entry.fingerprint.slice(0, FINGERPRINT_LENGTH) };
  }
}

/** Whether a user has started the session with a password. */
export function isUserLogin({ owner }: SessionGrant): boolean {
  return owner !== undefined && owner.scopes === undefined;
}

/** The error for a code or a session that is not valid. */
export function loginRequired(fault: string): MicroclusterError {
  return new MicroclusterError('UNAUTHENTICATED', {
    reason: `${fault}. Run \`microctl console\` again to get a new login link.`,
  });
}

/** Remembers the last result, because parsing a certificate on every request would be slow. */
function fingerprinter(): (certificate: string) => string {
  let last = { certificate: '', id: '' };
  return (certificate) => {
    if (certificate !== last.certificate) {
      last = { certificate, id: fingerprintOf(certificate).slice(0, FINGERPRINT_LENGTH) };
    }
    return last.id;
  };
}
