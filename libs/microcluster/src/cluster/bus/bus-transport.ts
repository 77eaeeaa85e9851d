/** Keeps the bus's connections in step with the trust store. It opens none until this member first sends a message. */
import type { OnApplicationShutdown } from '@nestjs/common';
import type { EventLogger } from '../../errors/log-events.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import type { CoreUpgrade } from '../../http/core-router/core-upgrades.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { DaemonState } from '../member/daemon-state.js';
import { ConcurrencyLimiter } from '../../async/concurrency-limiter.js';
import type { Peers } from '../peers/peers.js';
import { DropLog } from './drop-log.js';
import { InboundLinks, type InboundLinksDeps } from './inbound-links.js';
import { OutboundLink, type LinkState, type SendOutcome } from './outbound-link.js';

export interface BusTransportDeps {
  readonly trust: Pick<TrustStore, 'onChange'>;
  readonly peers: Pick<Peers, 'others' | 'connect'>;
  readonly lifecycle: Pick<DaemonState, 'onTransition'>;
  readonly logger: Pick<EventLogger, 'warn'>;
}

export class BusTransport implements OnApplicationShutdown {
  /** Totals for the metrics. A message to several members counts once for each. */
  readonly totals = { sent: 0, dropped: 0, received: 0, gaps: 0 };
  private readonly outbound = new Map<string, OutboundLink>();
  private readonly closing = new Set<Promise<void>>();
  private readonly limiter = new ConcurrencyLimiter({ concurrency: 4, slowMs: 3_000 });
  private readonly inbound: InboundLinks;
  private readonly drops: DropLog;
  private receiver: InboundLinksDeps | undefined;
  private isMember = false;
  private isUsed = false;

  constructor(private readonly deps: BusTransportDeps) {
    this.drops = new DropLog(deps.logger);
    this.inbound = new InboundLinks({
      onMessage: (...message) => {
        this.totals.received += 1;
        this.receiver?.onMessage(...message);
      },
      onGap: (from) => {
        this.totals.gaps += 1;
        this.receiver?.onGap(from);
      },
    });
    deps.trust.onChange(() => this.followTrust());
    deps.lifecycle.onTransition(({ name }) => {
      // A stopping member stays connected, so that it can still announce what it releases.
      if (name !== 'stopping') this.isMember = name === 'ready';
      this.followTrust();
    });
  }

  /** The state of the connection to each other member. Empty before the first message. */
  get links(): ReadonlyMap<string, LinkState> {
    return new Map([...this.outbound].map(([name, { state }]) => [name, state]));
  }

  /** Sets the single consumer of incoming messages. */
  deliverTo(receiver: InboundLinksDeps): void {
    this.receiver = receiver;
  }

  /**
   * @param member the only recipient. Default: all other members.
   * @param onSettled called once, with the members for which the message was dropped
   */
  send(
    topic: string,
    data: Uint8Array,
    member: string | undefined,
    onSettled: (droppedFor: readonly string[]) => void,
  ): void {
    if (!this.isUsed) {
      this.isUsed = true;
      this.followTrust();
    }
    const recipients =
      member === undefined ? this.deps.peers.others().map(({ name }) => name) : [member];
    const droppedFor: string[] = [];
    let pending = recipients.length;
    if (pending === 0) onSettled(droppedFor);
    for (const name of recipients) {
      const onOutcome = (outcome: SendOutcome): void => {
        if (outcome === 'sent') this.totals.sent += 1;
        else if (outcome !== 'skipped') {
          this.totals.dropped += 1;
          this.drops.add(name, outcome, topic);
          droppedFor.push(name);
        }
        pending -= 1;
        if (pending === 0) onSettled(droppedFor);
      };
      const link = this.outbound.get(name);
      if (link === undefined) onOutcome(this.isMember ? 'unknown-member' : 'not-ready');
      else link.send(topic, data, onOutcome);
    }
  }

  /** @throws MicroclusterError 400 if the caller is not another member */
  accept(upgrade: CoreUpgrade): void {
    const { peer } = upgrade.context;
    if (peer === undefined) throw notABusConnection();
    this.inbound.accept(upgrade, peer);
    this.outbound.get(peer.name)?.retryNow();
  }

  /** Breaks the outgoing connections for good, as a crash would. */
  destroy(): void {
    for (const link of this.outbound.values()) link.destroy();
  }

  async onApplicationShutdown(): Promise<void> {
    this.isMember = false;
    this.followTrust();
    this.inbound.close();
    await Promise.all(this.closing);
    this.drops.flush();
  }

  private followTrust(): void {
    const { peers } = this.deps;
    const wanted = this.isMember && this.isUsed ? peers.others() : [];
    for (const [name, link] of this.outbound) {
      if (wanted.some((peer) => peer.name === name && peer.address === link.address)) continue;
      this.outbound.delete(name);
      const closed: Promise<void> = link.close().then(() => void this.closing.delete(closed));
      this.closing.add(closed);
    }
    for (const { name, address } of wanted.filter((peer) => !this.outbound.has(peer.name))) {
      const link = new OutboundLink({
        address,
        connect: (signal) => peers.connect(address, signal),
        members: () => peers.others().length + 1,
        limiter: this.limiter,
      });
      this.outbound.set(name, link);
    }
  }
}

/** The error for any request to the bus's path other than a member's WebSocket. */
export function notABusConnection(): MicroclusterError {
  const reason = 'This endpoint accepts only WebSocket connections from other members';
  return badRequest(reason);
}
