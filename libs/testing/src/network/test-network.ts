/** The network of a cluster, with one link for each ordered pair of members. */
import { Link } from './link.js';
import type { Slowness } from './link-state.js';

/** Member numbers, counted from 1. */
type Group = readonly number[];

interface Wire {
  readonly from: number;
  readonly to: number;
  readonly link: Link;
}

/** The holder name with which a partition blocks a link. */
const PARTITION = 'partition';

export class TestNetwork {
  private constructor(
    private readonly addresses: readonly string[],
    private readonly wires: readonly Wire[],
  ) {}

  /** @param addresses the members' addresses, in order */
  static async between(addresses: readonly string[]): Promise<TestNetwork> {
    const pairs = addresses.flatMap((_, from) =>
      addresses.flatMap((address, to) => (from === to ? [] : [{ from, to, address }])),
    );
    const wires = await Promise.all(
      pairs.map(async ({ from, to, address }) => ({
        from: from + 1,
        to: to + 1,
        link: await Link.to(address),
      })),
    );
    return new TestNetwork(addresses, wires);
  }

  /** Maps each other member's address to the proxy address that `member` must connect to. */
  routesOf(member: number): Record<string, string> {
    const own = this.wires.filter(({ from }) => from === member);
    return Object.fromEntries(
      own.map(({ to, link }) => [this.addresses[to - 1] ?? '', link.address]),
    );
  }

  /** Blocks the links between members of different groups. A member that is in no group is isolated. */
  partition(groups: readonly Group[]): void {
    const groupOf = (member: number) => groups.findIndex((group) => group.includes(member));
    for (const { from, to, link } of this.wires) {
      const isTogether = groupOf(from) !== -1 && groupOf(from) === groupOf(to);
      if (isTogether) link.state.release(PARTITION);
      else link.state.hold(PARTITION);
    }
  }

  /** Ends all partitions and delays. A paused member stays disconnected. */
  heal(): void {
    for (const { link } of this.wires) {
      link.state.slow({ delayMs: 0 });
      link.state.release(PARTITION);
    }
  }

  /** Adds latency to every link from and to a member. */
  slow(member: number, slowness: Slowness): void {
    for (const { link } of this.around(member)) link.state.slow(slowness);
  }

  /** Blocks every link from and to a member until {@link connect} is called. */
  disconnect(member: number): void {
    for (const { link } of this.around(member)) link.state.hold(`pause of ${member}`);
  }

  connect(member: number): void {
    for (const { link } of this.around(member)) link.state.release(`pause of ${member}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.wires.map(({ link }) => link.close()));
  }

  private around(member: number): readonly Wire[] {
    return this.wires.filter(({ from, to }) => from === member || to === member);
  }
}
