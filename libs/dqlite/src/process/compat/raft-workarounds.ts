/**
 * Enables each workaround that synthesizes a Raft message, depending on the library. docs/reference/engine.md lists the
 * messages.
 */
import type { LibraryProfile } from '../../native/library-profile.js';
import { timeLimit } from '../../time-limit.js';
import { HeardPeers } from './peer-failure-detector.js';
import type { GatedNode } from '../peers/inbound-gate.js';
import type { PeerDialler } from '../peers/peer-dialer.js';
import { BusyEngine } from './busy-engine.js';
import { LostLeader } from './lost-leader.js';
import { viewOf, type OwnNode } from './local-node.js';
import { UnheardPromotion } from './promotion-deadlock.js';

/** The timeout for reading the members to greet. The engine replays its log first. */
const ENGINE_MS = 8_000;

export class RaftWorkarounds {
  /** The callbacks for the node's listener. */
  readonly inbound: Required<Pick<GatedNode, 'heardLeader' | 'raftWatch'>>;
  readonly #library: LibraryProfile;
  readonly #node: OwnNode;
  readonly #dialler: PeerDialler;
  readonly #heard: HeardPeers;
  readonly #lostLeader: LostLeader;
  readonly #unheardPromotion: UnheardPromotion;
  readonly #busyEngine: BusyEngine | undefined;

  constructor(library: LibraryProfile, node: OwnNode, dialler: PeerDialler, latencyMs: number) {
    this.#library = library;
    this.#node = node;
    this.#dialler = dialler;
    const checkLeader = (): void => {
      if (library.hasKnownFormats) this.#lostLeader.checkLeader();
    };
    const heard = new HeardPeers(latencyMs, checkLeader);
    this.#heard = heard;
    this.#lostLeader = new LostLeader(node, heard);
    this.#unheardPromotion = new UnheardPromotion(node);
    this.#busyEngine = library.isPinned
      ? new BusyEngine(node, () => dialler.links, heard, latencyMs)
      : undefined;
    this.inbound = {
      heardLeader: () => this.#lostLeader.heardLeader(),
      raftWatch: { began: (stream, peer) => heard.listen(stream, peer), ended: checkLeader },
    };
  }

  /** Call this once the node is running. */
  start(): void {
    if (!this.#library.hasKnownFormats) return;
    // Without a greeting, the first message of each peer is lost, and Raft sends it again.
    void this.#greetPeers().catch(() => undefined);
    void this.#unheardPromotion.watch();
  }

  /** Idempotent. */
  close(): void {
    this.#busyEngine?.close();
    this.#heard.close();
    this.#lostLeader.close();
    this.#unheardPromotion.close();
  }

  async #greetPeers(): Promise<void> {
    const signal = timeLimit(ENGINE_MS);
    const { members } = await viewOf(await this.#node.openEngine(signal), signal);
    const peers = members.map(({ address }) => address).filter((it) => it !== this.#node.address);
    await this.#dialler.greet(this.#node, peers);
  }
}
