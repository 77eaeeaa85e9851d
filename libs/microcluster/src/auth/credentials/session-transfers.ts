/**
 * Continues a session on another member, whose origin the browser treats as a different site. A code is signed, so it
 * stays valid after its signer has failed. It does not contain the session's token.
 *
 * A browser that sleeps cannot fetch new codes, and the signer may be dead when it wakes. Each code therefore comes with
 * renewals for the rest of the session. They form a hash chain: a renewal reveals the earlier ones, but no later one. A
 * link contains only the renewal for the current time, so it never works for more than ten minutes.
 */
import { randomBytes } from 'node:crypto';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { HAND_OVER_RENEWAL_MS, type HandOver } from '../../protocol/credentials.js';
import type { CredentialPeers } from './credential-peers.js';
import type { CredentialStore } from './credential-store.js';
import { hashOf, linkTo, newId } from './formats.js';
import {
  expiryText,
  HAND_OVER_FORMAT,
  SESSION_LIFETIME_MS,
  timeText,
  type SessionGrant,
} from './session-claims.js';
import { loginRequired, type Sessions, type SignedSession } from './sessions.js';

const CODE_LIFETIME_MS = 10 * 60_000;
const MAX_RENEWALS = SESSION_LIFETIME_MS / HAND_OVER_RENEWAL_MS;
/** 128 bits in hexadecimal. */
const RENEWAL_LENGTH = 32;
/** How many codes of one session a member redeems. It must remember each of them. */
const MAX_REDEEMED = 100;

export interface SessionTransfersDeps {
  readonly sessions: Sessions;
  readonly store: Pick<CredentialStore, 'sessions'>;
  readonly peers: Pick<CredentialPeers, 'managementUrls'>;
}

export class SessionTransfers {
  constructor(private readonly deps: SessionTransfersDeps) {}

  /** Returns one link for each other member that has a management server. Stores nothing. */
  async issue(session: SessionGrant, signal: AbortSignal): Promise<HandOver[]> {
    const { sessions, peers } = this.deps;
    const urls = await peers.managementUrls(signal);
    const claims = { ...session, ...sessions.signer };
    const expires_at = timeText(Math.min(claims.signed_at + CODE_LIFETIME_MS, claims.expires_at));
    const count = Math.floor((claims.expires_at - claims.signed_at) / HAND_OVER_RENEWAL_MS);
    return [...urls].map(([target, url]) => {
      const last = randomBytes(RENEWAL_LENGTH / 2).toString('hex');
      const [renewal_hash, ...renewals] = chainTo(last, Math.min(count, MAX_RENEWALS));
      const own = { target, nonce: newId(), renewal_hash };
      const code = sessions.sign(HAND_OVER_FORMAT, { ...claims, ...own });
      return { member: target, url: linkTo(url, code), expires_at, renewals };
    });
  }

  /** Signs a valid session of another member again, as {@link redeem} does, so that it survives that member's removal. */
  takeOver(session: SessionGrant): Promise<SignedSession> {
    const { sessions, store } = this.deps;
    return sessions.issue(session, store.sessions.get(session.id)?.redeemed);
  }

  /**
   * Signs the session again, with the same ID and expiry. One revocation therefore ends it on all members, and
   * removing the failed member does not.
   *
   * @throws MicroclusterError `UNAUTHENTICATED` if the code or its session is not valid
   */
  async redeem(code: string, renewal?: string): Promise<SignedSession> {
    const { sessions, store } = this.deps;
    const claims = sessions.accept(HAND_OVER_FORMAT.read(code), 'This link');
    const self = sessions.signer.member;
    const now = currentDate().getTime();
    const { target, nonce } = claims;
    const expires_at =
      claims.signed_at +
      CODE_LIFETIME_MS +
      positionOf(renewal, claims.renewal_hash) * HAND_OVER_RENEWAL_MS;
    if (target !== self)
      throw loginRequired(`This link works only on "${target}", not on "${self}"`);
    if (now >= expires_at) throw loginRequired(expiryText('This link', expires_at, { self, now }));
    const redeemed = store.sessions.get(claims.id)?.redeemed ?? [];
    if (redeemed.some((earlier) => earlier.nonce === nonce)) {
      throw loginRequired('This link was already used');
    }
    if (redeemed.length >= MAX_REDEEMED) {
      throw loginRequired(
        `This session has moved to "${self}" ${MAX_REDEEMED} times; log in again`,
      );
    }
    // A later renewal would make the code valid again, so it counts as used until the session ends.
    return sessions.issue(claims, [...redeemed, { nonce, expires_at: claims.expires_at }]);
  }
}

/** `count` values and then `last`. Each one is the hash of the next. */
function chainTo(last: string, count: number): string[] {
  const chain = [last];
  for (let value = last; chain.length <= count; chain.unshift(value)) {
    value = hashOf(value).slice(0, RENEWAL_LENGTH);
  }
  return chain;
}

/** The position of `renewal` in the chain that starts with `hash`, counted from 1. It is 0 without a renewal. */
function positionOf(renewal: string | undefined, hash: string): number {
  if (renewal === undefined) return 0;
  const index = chainTo(renewal, MAX_RENEWALS).indexOf(hash);
  if (index === -1) throw loginRequired('This link is incomplete or was changed');
  return MAX_RENEWALS - index;
}
