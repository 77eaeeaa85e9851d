/**
 * Continues a session on another member, whose origin the browser treats as a different site. A code is signed, so it
 * stays valid after its signer has failed. It does not contain the session's token.
 */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { HandOver } from '../../protocol/credentials.js';
import type { CredentialPeers } from './credential-peers.js';
import type { CredentialStore } from './credential-store.js';
import { linkTo, newId } from './formats.js';
import { expiryText, HAND_OVER_FORMAT, timeText, type SessionGrant } from './session-claims.js';
import { loginRequired, type Sessions, type SignedSession } from './sessions.js';

const CODE_LIFETIME_MS = 10 * 60_000;
/** How many unexpired codes of one session a member redeems. It must remember each of them. */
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
    return [...urls].map(([target, url]) => {
      const code = sessions.sign(HAND_OVER_FORMAT, { ...claims, target, nonce: newId() });
      return { member: target, url: linkTo(url, code), expires_at };
    });
  }

  /**
   * Signs the session again, with the same ID and expiry. One revocation therefore ends it on all members, and
   * removing the failed member does not.
   *
   * @throws MicroclusterError `UNAUTHENTICATED` if the code or its session is not valid
   */
  async redeem(code: string): Promise<SignedSession> {
    const { sessions, store } = this.deps;
    const claims = sessions.accept(HAND_OVER_FORMAT.read(code), 'This link');
    const self = sessions.signer.member;
    const now = currentDate().getTime();
    const { target, nonce } = claims;
    const expires_at = claims.signed_at + CODE_LIFETIME_MS;
    if (target !== self)
      throw loginRequired(`This link works only on "${target}", not on "${self}"`);
    if (now >= expires_at) throw loginRequired(expiryText('This link', expires_at, { self, now }));
    const redeemed = (store.sessions.get(claims.id)?.redeemed ?? []).filter(
      (earlier) => earlier.expires_at > now,
    );
    if (redeemed.some((earlier) => earlier.nonce === nonce)) {
      throw loginRequired('This link was already used');
    }
    if (redeemed.length >= MAX_REDEEMED) {
      throw loginRequired(
        `This session has moved to "${self}" ${MAX_REDEEMED} times in ten minutes`,
      );
    }
    return sessions.issue(claims, [...redeemed, { nonce, expires_at }]);
  }
}
