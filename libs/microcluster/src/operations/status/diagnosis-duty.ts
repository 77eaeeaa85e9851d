/** Decides whether and how often this member diagnoses the cluster in the background. A diagnosis asks every member. */
import { isOnDuty, scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { performance } from '@microcluster/dqlite/internal/timers';
import { Injectable } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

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
    return scaledMs(10_000, 600, this.trust.list().length);
  }

  get isOnDuty(): boolean {
    const members = this.trust.list();
    return isOnDuty({
      position: members.findIndex(({ name }) => name === this.identity.name),
      members: members.length,
      isReady: this.life.name === 'ready',
      silentIntervals: (performance.now() - this.askedAt) / this.intervalMs,
    });
  }

  /** Call this when another member's background diagnosis asks this member. */
  recordDiagnosis(): void {
    this.askedAt = performance.now();
  }
}
