/** Lists and revokes the sessions of the whole cluster, as far as its members respond. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { CredentialPeers } from './credential-peers.js';
import type { CredentialStore } from './credential-store.js';
import type { CredentialSync } from './credential-sync.js';
import { isId } from './formats.js';
import { MAX_CLOCK_SKEW_MS, SESSION_LIFETIME_MS, type SessionClaims } from './session-claims.js';
import type { Sessions } from './sessions.js';

/** Unknown IDs are the only revocations that the number of sessions does not limit. */
const MAX_REVOCATIONS = 10_000;

export interface SessionDirectoryDeps {
  readonly sessions: Pick<Sessions, 'known'>;
  readonly store: Pick<CredentialStore, 'revocations'>;
  readonly peers: Pick<CredentialPeers, 'survey'>;
  readonly sync: Pick<CredentialSync, 'revoke'>;
}

export class SessionDirectory {
  constructor(private readonly deps: SessionDirectoryDeps) {}

  /** The valid sessions, oldest first. A session that was handed over appears once, with its latest signer. */
  async list(signal: AbortSignal): Promise<{ sessions: SessionClaims[]; isComplete: boolean }> {
    const { sessions, store, peers } = this.deps;
    const replies = [...(await peers.survey(signal)).values()];
    const all = [...sessions.known(), ...replies.flatMap((reply) => reply?.sessions ?? [])]
      .filter((claims) => !store.revocations.has(claims.id))
      .toSorted((a, b) => a.signed_at - b.signed_at);
    return {
      sessions: [...new Map(all.map((claims) => [claims.id, claims])).values()],
      isComplete: !replies.includes(undefined),
    };
  }

  /**
   * Revokes a session. Idempotent. While a member does not respond, an unknown ID is revoked too, because that member
   * may have issued it.
   *
   * @returns the session's name if it is known, and whether the database has the revocation
   * @throws InvalidValueError if the ID is malformed; MicroclusterError `RECORD_NOT_FOUND` if no member knows it
   */
  async revoke(
    id: string,
    signal: AbortSignal,
  ): Promise<{ name: string | undefined; replicated: boolean }> {
    if (!isId(id)) {
      throw new InvalidValueError(
        'A session ID has 16 hexadecimal digits; find it with `microctl sessions list`',
      );
    }
    const { store, sync } = this.deps;
    const local = this.deps.sessions.known().find((claims) => claims.id === id);
    const { sessions, isComplete } = local
      ? { sessions: [local], isComplete: false }
      : await this.list(signal);
    const session = sessions.find((claims) => claims.id === id);
    const known = session ?? store.revocations.get(id);
    if (known === undefined && (isComplete || store.revocations.size >= MAX_REVOCATIONS)) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Session "${id}"` });
    }
    const latest = currentDate().getTime() + SESSION_LIFETIME_MS + MAX_CLOCK_SKEW_MS;
    const replicated = await sync.revoke({ id, expires_at: known?.expires_at ?? latest });
    return { name: session?.name, replicated };
  }
}
