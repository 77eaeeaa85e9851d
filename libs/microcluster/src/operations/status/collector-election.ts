/** Decides whether and how often this member diagnoses the cluster in the background. A diagnosis asks every member. */
import { isCollector, scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { performance } from '@microcluster/dqlite/internal/timers';
import { Injectable } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

@Injectable()
export class CollectorElection {
  private askedAt = performance.now();

  constructor(
    private readonly identity: MemberIdentity,
    private readonly trust: TrustStore,
    private readonly lifecycle: DaemonState,
  ) {
    lifecycle.onTransition(() => (this.askedAt = performance.now()));
  }

  /** The time between two diagnoses in the background. */
  get intervalMs(): number {
    return scaledMs(10_000, 600, this.trust.list().length);
  }

  get isCollector(): boolean {
    const members = this.trust.list();
    return isCollector({
      position: members.findIndex(({ name }) => name === this.identity.name),
      members: members.length,
      isReady: this.lifecycle.name === 'ready',
      silentIntervals: (performance.now() - this.askedAt) / this.intervalMs,
    });
  }

  /** Call this when another member's background diagnosis asks this member. */
  recordDiagnosis(): void {
    this.askedAt = performance.now();
  }
}
