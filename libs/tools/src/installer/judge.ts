/** Decides from observations of the service whether a new release works. It does no I/O and reads no clock. */
import type { FailedCheck, Observation } from './service.js';

/** A release that has stayed up, or the previous one, is given up after this many exits in a row. */
export const MAX_EXITS = 3;

export type JudgedPhase = 'starting' | 'observing' | 'installed';
export type Verdict = 'undecided' | 'exited' | 'timed-out';

export class Judge {
  /** The checks that have failed in the last probe. */
  failed: readonly FailedCheck[] = [];
  private invocation: string | undefined;
  private lastAt: number | undefined;
  /** How long the probe has failed, in milliseconds. */
  private waited = 0;
  /** How long the daemon has stayed up, in milliseconds. */
  private stable = 0;
  private exits = 0;

  constructor(
    public phase: JudgedPhase,
    private readonly limits: { readonly readyMs: number; readonly stableMs: number },
  ) {}

  get needsProbe(): boolean {
    const isOver = this.stable >= this.limits.stableMs;
    return this.phase === 'starting' || (this.phase === 'observing' && isOver);
  }

  /** @param failed the result of the probe, if {@link needsProbe} has asked for one */
  advance(now: number, service: Observation, failed?: readonly FailedCheck[]): Verdict {
    const elapsed = now - (this.lastAt ?? now);
    const isRestarted = service.invocation !== (this.invocation ?? service.invocation);
    [this.lastAt, this.invocation, this.failed] = [now, service.invocation, failed ?? []];

    if (this.phase === 'installed') {
      this.stable = service.isActive && !isRestarted ? this.stable + elapsed : 0;
      this.exits = this.stable >= this.limits.stableMs ? 0 : this.exits + service.exits;
      return this.exits >= MAX_EXITS ? 'exited' : 'undecided';
    }
    if (service.exits > 0) return 'exited';
    if (isRestarted) [this.phase, this.waited, this.stable] = ['starting', 0, 0];
    else if (failed === undefined) this.stable += elapsed;
    else if (failed.length === 0)
      this.phase = this.phase === 'starting' ? 'observing' : 'installed';
    else if (!isWaitingForMembers(failed)) this.waited += elapsed;
    return this.waited > this.limits.readyMs ? 'timed-out' : 'undecided';
  }
}

/** An offline member is not this release's fault. If it is a voter, it can fail the check `replication` too. */
function isWaitingForMembers(failed: readonly FailedCheck[]): boolean {
  const names = failed.map(({ name }) => name).filter((name) => name !== 'replication');
  return names.length > 0 && names.every((name) => name === 'members');
}
