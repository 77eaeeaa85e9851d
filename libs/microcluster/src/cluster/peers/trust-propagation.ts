/** Adds and removes trusted members locally and on all reachable peers. Heartbeats update the other peers. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { Peers } from './peers.js';

/** The timeout for each peer, in milliseconds. An unresponsive peer must not delay a join or a removal. */
const PEER_TIMEOUT_MS = 5_000;

/** Whether the change is propagated to the other members. */
export interface PropagationOptions {
  readonly fanOut: boolean;
}

/** Changes the trust store and propagates the change. */
export class TrustPropagation {
  constructor(
    private readonly trust: Pick<TrustStore, 'add' | 'byName' | 'remove'>,
    private readonly peers: Pick<Peers, 'others' | 'notify'>,
  ) {}

  /** Trusts `member`. Idempotent. */
  async add(member: TrustedMember, { fanOut }: PropagationOptions): Promise<void> {
    if (fanOut) {
      const others = this.peers.others().filter((peer) => peer.address !== member.address);
      await this.peers.notify(
        'truststore-add',
        (client) =>
          client.truststoreAdd(member, { notification: true, signal: timeLimit(PEER_TIMEOUT_MS) }),
        others,
      );
    }
    const isTrusted = (): boolean => this.trust.byName(member.name) !== undefined;
    if (isTrusted()) return;
    await this.trust.add(member).catch((error: unknown) => {
      // Ignore the error if a heartbeat has added the member first.
      if (isTrusted()) return;
      failedWith(`Failed adding local record of newly joined node "${member.name}"`)(error);
    });
  }

  /** Stops trusting the member `name`. @throws MicroclusterError if no such member is trusted */
  async remove(name: string, { fanOut }: PropagationOptions): Promise<void> {
    if (this.trust.byName(name) === undefined) {
      throw new MicroclusterError('FAILED', { reason: unknownText(name) });
    }
    if (fanOut) await this.passRemovalOn(name);
    await this.trust
      .remove(name)
      .catch(failedWith(`Failed to remove truststore entry for node with name "${name}"`));
  }

  /** Like {@link remove} with `fanOut`, but idempotent, because a heartbeat may already have removed the member. */
  async forget(name: string): Promise<void> {
    await this.passRemovalOn(name);
    await this.trust.remove(name);
  }

  private async passRemovalOn(name: string): Promise<void> {
    const others = this.peers.others().filter((peer) => peer.name !== name);
    await this.peers.notify(
      'truststore-remove',
      (client) =>
        client
          .truststoreRemove(name, { notification: true, signal: timeLimit(PEER_TIMEOUT_MS) })
          .catch((error: unknown) => {
            if (!isClientError(error, 'REPLIED') || error.message !== unknownText(name))
              throw error;
          }),
      others,
    );
  }
}

/** The error message, here and in Go, for a name that is not in the trust store. */
function unknownText(name: string): string {
  return `No truststore entry found for node with name "${name}"`;
}
