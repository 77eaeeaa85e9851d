/** The network between the members, with the faults that can be injected into it. */

/** A directed link between two hosts, numbered from 0. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

/** The faults of a link in one direction. */
export interface LinkCondition extends Link {
  /** Drops all packets silently. */
  readonly isCut?: boolean;
  /** The percentage of packets that are lost on the first attempt. */
  readonly lossPercent?: number;
  /** Drops larger packets silently, like a tunnel whose ICMP errors are filtered. Needs namespaces. */
  readonly mtu?: number;
  /** Added latency. */
  readonly delayMs?: number;
  readonly bytesPerSecond?: number;
  /** Applies `delayMs` and `bytesPerSecond` only to the connections that `from` has opened. */
  readonly isOutboundOnly?: boolean;
}

/** How to start a process on a host of the network. */
export interface Placement {
  /** The command and arguments that precede the process's own. */
  readonly prefix: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export interface Network extends AsyncDisposable {
  readonly kind: 'namespaces' | 'loopback';
  /** `ip:port` of each host. */
  readonly addresses: readonly string[];
  placement(host: number): Placement;
  /** Replaces all link conditions. An empty list heals the network. */
  shape(conditions: readonly LinkCondition[]): Promise<void>;
  /**
   * Limits each direction of a host's link permanently. All of its connections share the bandwidth.
   *
   * @throws Error on loopback
   */
  limitBandwidth(host: number, bitsPerSecond: number): Promise<void>;
  /** Removes everything that the network created. Idempotent. */
  close(): Promise<void>;
}
