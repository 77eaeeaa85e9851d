/** What a session and a hand-over code state, and when a member accepts them. Times are Unix milliseconds. */
import { z } from 'zod';
import { formatTime } from '../../protocol/time.js';
import { PREFIXES } from './formats.js';
import { SignedFormat } from '../../state/certificates/signed-claims.js';

export const SESSION_LIFETIME_MS = 12 * 3_600_000;
/** How far the signer's clock may be ahead. Without a limit, a wrong clock would extend a session. */
export const MAX_CLOCK_SKEW_MS = 5 * 60_000;

/** Up to the year 9999, so that every value can be formatted. */
const time = z.int().min(0).max(253_402_300_799_000);

export const sessionClaimsSchema = z.object({
  id: z.string(),
  name: z.string(),
  /** Empty if there is an `owner`, so that an earlier release, which cannot check the user, grants nothing. */
  scopes: z.array(z.string()),
  /** The built-in user who has logged in, or has issued the login link with these `scopes`. */
  owner: z
    .object({ id: z.string(), password_id: z.string(), scopes: z.array(z.string()).optional() })
    .optional(),
  /** Identifies the cluster certificate. `null` on an uninitialized daemon. */
  cluster: z.string().nullable(),
  /** The member that signed the claims. */
  member: z.string().max(255),
  /** Identifies that member's certificate. */
  certificate: z.string(),
  signed_at: time,
  expires_at: time,
});
export type SessionClaims = z.output<typeof sessionClaimsSchema>;

/** The part of a session that stays the same when another member takes it over. */
export type SessionGrant = Pick<SessionClaims, 'id' | 'name' | 'scopes' | 'owner' | 'expires_at'>;

const handOverClaimsSchema = sessionClaimsSchema.extend({
  /** The only member that may redeem the code. */
  target: z.string().max(255),
  nonce: z.string(),
  /** The hash of the first renewal. */
  renewal_hash: z.string(),
});

export const SESSION_FORMAT = new SignedFormat(
  PREFIXES.session,
  'microcluster session v1',
  sessionClaimsSchema,
);

export const HAND_OVER_FORMAT = new SignedFormat(
  PREFIXES.handOver,
  'microcluster hand-over v1',
  handOverClaimsSchema,
);

/** What the verifying member knows. */
export interface SessionFacts {
  readonly now: number;
  /** The verifying member's name. */
  readonly self: string;
  readonly cluster: string | null;
  /** Identifies the signer's current certificate. `undefined` if the signer is not a member. */
  readonly certificate: string | undefined;
  readonly isRevoked: boolean;
}

/** Why a session is not valid, or `undefined` if it is. The signature is checked separately. */
export function sessionFault(claims: SessionClaims, facts: SessionFacts): string | undefined {
  const signer = JSON.stringify(claims.member);
  if (claims.cluster !== facts.cluster) {
    if (facts.cluster === null)
      return 'The session belongs to a cluster that this daemon is not in';
    return claims.cluster === null
      ? 'The session ended when this daemon became a member of a cluster'
      : 'The session belongs to another cluster, or the cluster certificate was rotated';
  }
  if (facts.certificate === undefined) {
    return `The session was issued by ${signer}, which is no longer a member`;
  }
  if (facts.certificate !== claims.certificate) {
    return `The session ended when the certificate of ${signer} was replaced`;
  }
  if (facts.isRevoked) return 'The session was revoked, or you logged out';
  if (claims.signed_at > facts.now + MAX_CLOCK_SKEW_MS) {
    const minutes = Math.round((claims.signed_at - facts.now) / 60_000);
    return `The session was issued at ${timeText(claims.signed_at)} by the clock of ${signer}, which is ${minutes} minutes ahead of the current time on "${facts.self}". Synchronize the members' clocks`;
  }
  if (facts.now >= claims.expires_at) return expiryText('The session', claims.expires_at, facts);
  return undefined;
}

/** Includes the verifying member's time, because a wrong clock looks like an expiry. */
export function expiryText(
  subject: string,
  expiresAt: number,
  { self, now }: Pick<SessionFacts, 'self' | 'now'>,
): string {
  return `${subject} expired at ${timeText(expiresAt)} (the clock of "${self}" shows ${timeText(now)})`;
}

/** RFC 3339, in whole seconds. */
export function timeText(time: number): string {
  return formatTime(new Date(time - (time % 1000)));
}
