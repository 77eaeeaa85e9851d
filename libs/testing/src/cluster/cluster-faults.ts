/** Fault injection for a cluster: pauses, partitions and latency. */
import type { Slowness, TestNetwork } from '../network/index.js';
import type { ClusterMember } from './cluster-member.js';

/** Every fault requires `network: true`, except for pausing a member that runs in a separate process. */
export class ClusterFaults {
  constructor(
    private readonly members: readonly ClusterMember[],
    private readonly network: TestNetwork | undefined,
  ) {}

  /** @throws Error if the member is not running, or if it runs in this process and there is no network to isolate it */
  pause(member: ClusterMember): void {
    const network = member.standsStillAlone ? undefined : this.required('pause');
    member.pause();
    network?.disconnect(member.number);
  }

  resume(member: ClusterMember): void {
    member.resume();
    this.network?.connect(member.number);
  }

  /** @throws RangeError if a number does not belong to a member or appears in two groups */
  partition(groups: readonly (readonly number[])[]): void {
    const network = this.required('partition');
    const numbers = groups.flat();
    const unknown = numbers.find((number) => !this.members.some((m) => m.number === number));
    if (unknown !== undefined)
      throw new RangeError(`Cannot partition member ${unknown}, because it does not exist`);
    if (new Set(numbers).size < numbers.length) {
      throw new RangeError('A member can be in only one group of a partition');
    }
    network.partition(groups);
  }

  heal(): void {
    this.required('heal').heal();
  }

  /** @throws RangeError for a negative delay */
  slow(member: ClusterMember, slowness: Slowness): void {
    const { delayMs, jitterMs = 0 } = slowness;
    if (!(delayMs >= 0 && jitterMs >= 0)) {
      throw new RangeError('The delay and jitter must be at least 0 ms');
    }
    this.required('slow').slow(member.number, slowness);
  }

  async close(): Promise<void> {
    await this.network?.close();
  }

  private required(what: string): TestNetwork {
    if (this.network === undefined) {
      throw new Error(
        `${what}() needs a network between the members. Create the cluster with { network: true }`,
      );
    }
    return this.network;
  }
}
