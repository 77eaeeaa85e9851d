/** Asks nodes for their positions, and finds the leader that a majority confirms. This is Raft's ReadIndex procedure. */
import { timeLimit } from '../../time-limit.js';
import { untilAbort } from '../../until-abort.js';
import type { Dial, NodeInfo } from '../../values.js';
import type { Position } from '../../wire/index.js';
import { DqliteConnection } from '../connection/connection.js';
import type { WaitOptions } from '../deadline.js';
import { timingFor, votersOf, type Candidate } from '../leader/poll-schedule.js';

/** What one node reports at one instant. */
export interface NodeReport {
  readonly address: string;
  readonly members: readonly NodeInfo[];
  /** Undefined on a build of libdqlite without local reads. */
  readonly position: Position | undefined;
}

export const POLL_TIMEOUT_MS = 2000;

/** The report of a leader whose term a majority of its voters has reported. */
export function confirmedLeader(reports: readonly NodeReport[]): NodeReport | undefined {
  return reports.find(({ position, members }) => {
    if (position?.isLeader !== true) return false;
    const voters = votersOf(members);
    const agreeing = voters.filter((voter) =>
      reports.some((report) => report.address === voter && report.position?.term === position.term),
    );
    return agreeing.length > voters.length / 2;
  });
}

interface Peer {
  /** Never rejects. */
  readonly connection: Promise<DqliteConnection | undefined>;
  readonly dialing: AbortController;
  /** A failed dial is not repeated until {@link PositionPoll.keepOnly}, so that reads cannot multiply the attempts. */
  isUnreachable: boolean;
}

export class PositionPoll {
  readonly #dial: Dial;
  readonly #servers: () => readonly Candidate[];
  readonly #peers = new Map<string, Peer>();
  #isClosed = false;

  constructor(dial: Dial, servers: () => readonly Candidate[]) {
    this.#dial = dial;
    this.#servers = servers;
  }

  /** Returns undefined if the node does not respond. */
  async ask(address: string): Promise<NodeReport | undefined> {
    if (this.#isClosed) return undefined;
    const report = this.#report(address);
    // Let the request outlast its caller, because ending it would cost a busy node another handshake.
    if (this.#timeoutMs() === POLL_TIMEOUT_MS) return report;
    return (await untilAbort(report, timeLimit(POLL_TIMEOUT_MS))) ? report : undefined;
  }

  /** Like {@link ask}, with the cheapest request. It repeats a failed dial, so the caller must limit its attempts. */
  async positionOf(address: string): Promise<Position | undefined> {
    if (this.#isClosed) return undefined;
    if (this.#peers.get(address)?.isUnreachable === true) this.#peers.delete(address);
    return (await this.#request(address, (node, wait) => node.leader(wait)))?.position;
  }

  /** Asks the given nodes and the voters that they name. Resolves as soon as the reports confirm a leader. */
  askVoters(addresses: readonly string[]): Promise<readonly NodeReport[]> {
    const asked = new Set<string>();
    const reports: NodeReport[] = [];
    return new Promise((resolve) => {
      const ask = async (address: string): Promise<void> => {
        if (asked.has(address)) return;
        asked.add(address);
        const report = await this.ask(address);
        if (report === undefined) return;
        reports.push(report);
        if (confirmedLeader(reports) !== undefined) resolve([...reports]);
        else await Promise.all(votersOf(report.members).map(ask));
      };
      void Promise.all(addresses.map(ask)).then(() => resolve(reports));
    });
  }

  /** Closes the connections to all other nodes, and allows new attempts to reach these. */
  keepOnly(addresses: readonly string[]): void {
    for (const [address, peer] of this.#peers) {
      if (addresses.includes(address) && !peer.isUnreachable) continue;
      this.#peers.delete(address);
      peer.dialing.abort();
      void peer.connection.then((connection) => connection?.close());
    }
  }

  close(): void {
    this.#isClosed = true;
    this.keepOnly([]);
  }

  async #report(address: string): Promise<NodeReport | undefined> {
    const response = await this.#request(address, (node, wait) => node.cluster(wait));
    return response && { address, members: response.body, position: response.position };
  }

  async #request<Body>(
    address: string,
    send: (connection: DqliteConnection, options: WaitOptions) => Promise<Body>,
  ): Promise<{ body: Body; position: Position | undefined } | undefined> {
    const connection = await (this.#peers.get(address) ?? this.#connect(address)).connection;
    if (connection === undefined) return undefined;
    try {
      const body = await send(connection, { deadlineMs: this.#timeoutMs() });
      if (!connection.isAwaitingResponse && !connection.isReusable) connection.close();
      return { body, position: connection.position };
    } catch {
      return undefined;
    }
  }

  #timeoutMs(): number {
    return timingFor(this.#servers()).attemptTimeoutMs;
  }

  #connect(address: string): Peer {
    const dialing = new AbortController();
    const wait = { deadlineMs: this.#timeoutMs(), signal: dialing.signal };
    const connection = DqliteConnection.connect({ dial: this.#dial, address, ...wait }).then(
      (opened) => {
        opened.onClose(() => {
          if (this.#peers.get(address) === peer) this.#peers.delete(address);
        });
        opened.enablePositions();
        return opened;
      },
      () => {
        peer.isUnreachable = true;
        return undefined;
      },
    );
    const peer: Peer = { connection, dialing, isUnreachable: false };
    this.#peers.set(address, peer);
    return peer;
  }
}
