/**
 * Spreads a task for all other members over several rounds. Use it if every member has the task at the same time, which
 * would otherwise cost a TLS handshake for each pair of members in every round.
 */
import { randomInt } from 'node:crypto';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

const MEMBERS_PER_ROUND = 3;

export class PeerRoundRobin {
  private task: unknown;
  private readonly done = new Set<string>();
  /** The name of the member that had the last turn. */
  private last: string | undefined;

  /**
   * The next few members that have not completed `task`. Empty once all have.
   *
   * @param task identifies the task. A different one begins again with all members.
   * @param others ordered by name
   */
  next(task: unknown, others: readonly TrustedMember[]): TrustedMember[] {
    if (task !== this.task) this.reset();
    this.task = task;
    // Members begin at different positions, so that together they reach all others soon.
    const last = this.last ?? others[randomInt(others.length + 1)]?.name ?? '';
    const pending = others.filter(({ name }) => !this.done.has(name));
    const turn = [
      ...pending.filter(({ name }) => name > last),
      ...pending.filter(({ name }) => name <= last),
    ].slice(0, MEMBERS_PER_ROUND);
    this.last = turn.at(-1)?.name;
    return turn;
  }

  /** Gives the member no further turn for the current task. */
  complete(name: string): void {
    this.done.add(name);
  }

  reset(): void {
    this.task = this.last = undefined;
    this.done.clear();
  }
}
