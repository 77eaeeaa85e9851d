/** Waits for the states that a layout promises, and records the waits for the layout checker. */
import { eventually } from '../support/eventually.js';
import { LIMITS_MS, type Probe } from './checkers/layout.js';
import type { FaultCluster } from './cluster/fault-cluster.js';
import type { Member } from './cluster/member.js';
import { writeThrough } from './lost-leaders.js';

export class LayoutProbes {
  readonly probes: Probe[] = [];

  constructor(
    private readonly cluster: FaultCluster,
    private readonly clock: () => number,
  ) {}

  /** Waits until each member has acknowledged a write. It uses no workload, so that every run checks availability. */
  async awaitWrites(members: readonly Member[], faults: readonly string[]): Promise<void> {
    await this.probe('write', members, faults, writeThrough);
  }

  /** @param members voters that reach the witness, and to which it can therefore transfer leadership */
  async awaitServingLeader(members: readonly Member[], faults: readonly string[]): Promise<void> {
    for (const witness of this.cluster.witnesses) {
      await this.probe('serving leader', members, faults, async (member) => {
        const { leader } = await member.nodes();
        if (leader === witness.address) throw new Error(`${witness.name} is the leader`);
      });
    }
  }

  private async probe(
    awaited: Probe['awaited'],
    members: readonly Member[],
    faults: readonly string[],
    attempt: (member: Member) => Promise<void>,
  ): Promise<void> {
    const began = this.clock();
    const waits = members.map(async (member) => {
      const outcome = await eventually(`a ${awaited}`, LIMITS_MS[awaited], () =>
        attempt(member),
      ).then(
        () => ({}),
        (error: unknown) => ({ failure: String(error) }),
      );
      const ended = this.clock();
      this.probes.push({ awaited, member: member.name, faults, began, ended, ...outcome });
    });
    await Promise.all(waits);
  }
}
