/**
 * Decides whether this member diagnoses the cluster in the background. A diagnosis asks every member, so if all members
 * did, the work would grow with the square of their number.
 *
 * In a small cluster, all members do. In a larger one, the first members by name do. Each further one takes over if no
 * such diagnosis has reached it for a while, and waits longer than those before it.
 */
import { isSmallCluster } from '@microcluster/dqlite/internal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { Injectable } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

const ALWAYS_ON_DUTY = 2;
const INTERVAL = { minMs: 10_000, msPerMember: 600 };
/** A slow diagnosis shows that the leader is busy, and the reports of all members add to its load. */
const REST_FACTOR = 10;

@Injectable()
export class DiagnosisDuty {
  private askedAt = performance.now();

  constructor(
    private readonly identity: MemberIdentity,
    private readonly trust: TrustStore,
    private readonly life: DaemonState,
  ) {
    life.onTransition(() => (this.askedAt = performance.now()));
  }

  /** The time between two diagnoses in the background. */
  get intervalMs(): number {
    return Math.max(INTERVAL.minMs, INTERVAL.msPerMember * this.trust.list().length);
  }

  /** How long a member on duty only checks the members' presence, after a diagnosis that took `durationMs`. */
  restAfter(durationMs: number): number {
    return isSmallCluster(this.trust.list().length) ? 0 : REST_FACTOR * durationMs;
  }

  get isOnDuty(): boolean {
    const members = this.trust.list();
    const position = members.findIndex(({ name }) => name === this.identity.name);
    if (isSmallCluster(members.length)) return true;
    // All members may be starting, and need their CPU time.
    if (this.life.name !== 'ready') return false;
    const silenceMs = performance.now() - this.askedAt;
    return position < ALWAYS_ON_DUTY || silenceMs > position * this.intervalMs;
  }

  /** Call this when another member's background diagnosis asks this member. */
  recordDiagnosis(): void {
    this.askedAt = performance.now();
  }
}
