/** Connects the workarounds that synthesize a Raft message. docs/internals/engine.md lists the messages. */
import { timeLimit } from '../../time-limit.js';
import { PeerFailureDetector } from './peer-failure-detector.js';
import type { GatedNode } from '../peers/inbound-connections.js';
import type { PeerDialer } from '../peers/peer-dialer.js';
import { BusyNodeMonitor } from './busy-node.js';
import { CatchUpMonitor } from './catch-up.js';
import { peersToGreet } from './greeting.js';
import { LeaderMonitor } from './lost-leader.js';
import { readView, type LocalNode } from './local-node.js';
import { PromotionDeadlockResolver } from './promotion-deadlock.js';

/** The timeout for reading the members to greet. The node replays its log first. */
const NODE_TIMEOUT_MS = 8_000;

export class RaftWorkarounds {
  /** The callbacks for the node's listener. */
  readonly inbound: Required<Pick<GatedNode, 'activeLeader' | 'raftWatch'>>;
  readonly catchUp: CatchUpMonitor;
  readonly #node: LocalNode;
  readonly #dialer: PeerDialer;
  readonly #detector: PeerFailureDetector;
  readonly #leaderMonitor: LeaderMonitor;
  readonly #promotionDeadlock: PromotionDeadlockResolver;
  readonly #busyNode: BusyNodeMonitor;

  constructor(node: LocalNode, dialer: PeerDialer, latencyMs: number) {
    this.#node = node;
    this.#dialer = dialer;
    const checkLeader = (): void => this.#leaderMonitor.checkLeader();
    const detector = new PeerFailureDetector(latencyMs, checkLeader);
    this.#detector = detector;
    this.#leaderMonitor = new LeaderMonitor(node, detector);
    this.#promotionDeadlock = new PromotionDeadlockResolver(node, latencyMs);
    this.#busyNode = new BusyNodeMonitor(node, () => dialer.links, detector, latencyMs);
    this.catchUp = new CatchUpMonitor(detector);
    dialer.onAppend = (header) => this.catchUp.recordSent(header);
    this.inbound = {
      activeLeader: () => this.#leaderMonitor.activeLeader(),
      raftWatch: {
        began: (stream, peer, received) => {
          detector.listen(stream, peer);
          this.catchUp.listen(stream, peer, received);
        },
        ended: checkLeader,
      },
    };
  }

  /** Call this once the node is running. */
  start(): void {
    // Ignore a failed greeting. The first message of each peer is then lost, and Raft sends it again.
    void this.#greetPeers().catch(() => undefined);
    void this.#promotionDeadlock.watch();
  }

  /** Idempotent. */
  close(): void {
    this.catchUp.close();
    this.#busyNode.close();
    this.#detector.close();
    this.#leaderMonitor.close();
    this.#promotionDeadlock.close();
  }

  async #greetPeers(): Promise<void> {
    const signal = timeLimit(NODE_TIMEOUT_MS);
    const { members } = await readView(await this.#node.connectToNode(signal), signal);
    await this.#dialer.greet(this.#node, peersToGreet(this.#node, members));
  }
}
