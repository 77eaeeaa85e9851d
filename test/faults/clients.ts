/** The load generator. Each client calls one member, one operation at a time. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from './cluster/member.js';
import type { Random } from './random.js';
import { Session, type Workload } from './workloads/index.js';

/** The pause between a client's operations, because test machines are slow and shared. */
const PAUSE_MS = { least: 5, most: 60 };
/** The pause after a failed operation, so that clients do not flood a cluster that has no leader. */
const PAUSE_AFTER_FAILURE_MS = 100;

export class Clients {
  private isOver = false;
  private readonly running: readonly Promise<void>[];

  /**
   * @param perMember the number of clients per workload and member
   * @param writerPauseMs the mean of a further pause after each operation of a client that writes
   */
  constructor(
    members: readonly Member[],
    workloads: readonly Workload[],
    random: Random,
    perMember = 1,
    private readonly writerPauseMs = 0,
  ) {
    const places = workloads.flatMap((workload) =>
      members.flatMap((member) =>
        Array.from({ length: perMember * workload.clientFactor }, () => ({ workload, member })),
      ),
    );
    this.running = places.map(({ workload, member }, client) =>
      this.work(workload, member, client, random.fork(`client ${client}`)),
    );
  }

  /** Stops the clients after their current operations. */
  async stop(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.running);
  }

  private async work(
    workload: Workload,
    member: Member,
    client: number,
    random: Random,
  ): Promise<void> {
    const session = new Session(client, member);
    while (!this.isOver) {
      if (member.areClientsPaused) {
        await sleep(PAUSE_MS.most);
        continue;
      }
      const before = workload.counts.ok;
      await workload.act(session, random);
      const hasFailed = workload.counts.ok === before;
      const pause = random.integer(PAUSE_MS.least, PAUSE_MS.most);
      await sleep(workload.extraPauseMs + (hasFailed ? PAUSE_AFTER_FAILURE_MS : pause));
      if (this.writerPauseMs > 0 && !workload.onlyReads?.(client))
        await sleep(random.integer(0, 2 * this.writerPauseMs));
    }
  }
}
