/**
 * Delivers this member's rotated certificate to peers that were offline and cannot read the member table without a
 * leader.
 */
import { performance } from 'node:perf_hooks';
import { isClientError } from '../../errors/client-error.js';
import { memberEndpoint } from '../../client/endpoint.js';
import { MicroclusterClient, withTransport } from '../../client/microcluster-client.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { routeTo } from '../../settings/network-routes.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { Peers } from '../peers/peers.js';
import { readPreviousIdentities, removePreviousIdentities } from './previous-identities.js';

/**
 * In milliseconds. It exceeds the time for which a peer trusts an announced certificate, so by then the peer has read
 * it from the member table.
 */
const SETTLED_AFTER = 10 * 60_000;

export interface IdentityCatchUpDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: Pick<
    MemberIdentity,
    'name' | 'server' | 'knownClusterCertificates' | 'hasCluster'
  >;
  readonly peers: Pick<Peers, 'callEach' | 'others'>;
  readonly logger: Pick<EventLogger, 'log'>;
  /** A monotonic clock, in milliseconds. Default: `performance.now()`. */
  readonly now?: () => number;
}

/**
 * Two members need each other to elect a leader, but a member that missed a rotation rejects its peer's new
 * certificate. The previous key pairs are therefore kept until all peers have accepted the current one for a while.
 */
export class IdentityCatchUp {
  /** Since when all peers have been online and have accepted the current certificate. */
  private settledSince: number | undefined;

  constructor(private readonly deps: IdentityCatchUpDeps) {}

  /** Runs one round. Unreachable members are retried in the next round. */
  async round(signal: AbortSignal): Promise<void> {
    const { identity, peers, state, now = () => performance.now() } = this.deps;
    if (!identity.hasCluster) return;
    const previous = await readPreviousIdentities(state.path);
    if (previous.length === 0) return;
    const timeoutMs = this.deps.args.timeouts.probe;
    const replies = await peers.callEach(peers.others(), (client) =>
      client.ready({ signal, timeoutMs }),
    );
    let isSettled = true;
    for (const reply of replies) {
      if (!('error' in reply)) continue;
      const status = isClientError(reply.error, 'REPLIED') ? reply.error.status : undefined;
      // Only a trusted member is told that a peer is not ready, so any status but 403 means acceptance.
      if (status !== undefined && status !== 403) continue;
      isSettled = false;
      // A peer that has also missed a rotation of the cluster certificate must trust this member to get the new one.
      if (status === 403 || isClientError(reply.error, 'UNTRUSTED')) {
        await this.announceTo(reply.member, previous, signal);
      }
    }
    this.settledSince = isSettled ? (this.settledSince ?? now()) : undefined;
    if (this.settledSince === undefined || now() - this.settledSince < SETTLED_AFTER) return;
    await removePreviousIdentities(state.path);
    this.settledSince = undefined;
  }

  /** Announces the current certificate to a peer, authenticating with each previous key pair in turn. */
  private async announceTo(
    { name, address }: TrustedMember,
    previous: readonly KeyPair[],
    signal: AbortSignal,
  ): Promise<void> {
    const { args, identity, logger } = this.deps;
    for (const pair of previous.toReversed()) {
      const target = {
        address,
        checkRecipient: true,
        identity: pair,
        trusted: identity.knownClusterCertificates,
        timeoutMs: args.timeouts.probe,
        ...routeTo(address, args),
      };
      // Ignore the dates, because the peer may present a previous cluster certificate that has expired.
      const endpoint = memberEndpoint(target, { ignoresDates: true });
      const client = withTransport(new MicroclusterClient(target), {
        endpoint,
        keepAlive: undefined,
      });
      try {
        await client.request(
          'PUT',
          `/core/internal/truststore/${encodeURIComponent(identity.name)}`,
          {
            body: { certificate: identity.server.certificate },
            notification: true,
            signal,
          },
        );
        logger.log({ event: 'certificate-caught-up', certificate: 'server', member: name });
        return;
      } catch {
        // The peer trusts a different previous certificate, or none of them.
      } finally {
        await client.close();
      }
    }
  }
}
