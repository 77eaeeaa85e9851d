/** Tells members that were away when this one has replaced its own certificate, where nobody leads whose table would tell. */
import { performance } from 'node:perf_hooks';
import type { LoggerService } from '@nestjs/common';
import { isClientError } from '../../errors/client-error.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { routeTo } from '../../settings/network-routes.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { Peers } from '../peers/peers.js';
import { readPreviousIdentities, removePreviousIdentities } from './previous-identities.js';

/** Longer than a member believes what it was only told, milliseconds: by then it knows it from the table. */
const SETTLED_AFTER = 10 * 60_000;

export interface IdentityCatchUpDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'server' | 'trustedCluster' | 'hasCluster'>;
  readonly peers: Pick<Peers, 'ask' | 'others'>;
  readonly logger: Pick<LoggerService, 'log'>;
  /** Milliseconds of a monotonic clock. Default: that of the process. */
  readonly now?: () => number;
}

/**
 * Two members need each other to elect a leader, and the one that was away refuses the other with its new certificate. So
 * the earlier key pairs are kept until all others have accepted the present one for a while.
 */
export class IdentityCatchUp {
  /** Since when nobody had to be told, or was away. */
  private settledSince: number | undefined;

  constructor(private readonly deps: IdentityCatchUpDeps) {}

  /** One round; members that cannot be reached wait for the next. */
  async round(signal: AbortSignal): Promise<void> {
    const { identity, peers, state, now = () => performance.now() } = this.deps;
    if (!identity.hasCluster) return;
    const previous = await readPreviousIdentities(state.path);
    if (previous.length === 0) return;
    const timeoutMs = this.deps.args.timeouts.probe;
    const replies = await peers.ask(peers.others(), (client) =>
      client.ready({ signal, timeoutMs }),
    );
    let isSettled = true;
    for (const reply of replies) {
      if (!('error' in reply)) continue;
      const status = isClientError(reply.error, 'REPLIED') ? reply.error.status : undefined;
      // One that is not ready says so to members alone.
      if (status !== undefined && status !== 403) continue;
      isSettled = false;
      if (status === 403) await this.tell(reply.member, previous, signal);
    }
    this.settledSince = isSettled ? (this.settledSince ?? now()) : undefined;
    if (this.settledSince === undefined || now() - this.settledSince < SETTLED_AFTER) return;
    await removePreviousIdentities(state.path);
    this.settledSince = undefined;
  }

  /** By whichever of the earlier certificates the member knows this one. */
  private async tell(
    { name, address }: TrustedMember,
    previous: readonly KeyPair[],
    signal: AbortSignal,
  ): Promise<void> {
    const { args, identity, logger } = this.deps;
    for (const pair of previous.toReversed()) {
      const client = new MicroclusterClient({
        address,
        identity: pair,
        trusted: identity.trustedCluster,
        timeoutMs: args.timeouts.probe,
        ...routeTo(address, args),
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
        // It knows another one, or none any more.
      } finally {
        await client.close();
      }
    }
  }
}
