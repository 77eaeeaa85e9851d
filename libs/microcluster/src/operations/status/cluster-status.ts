/** Keeps the latest diagnosis of the cluster, and decides when it has to be renewed. */
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { nodesOf } from '../doctor/fact-queries.js';
import type { Facts } from '../doctor/facts.js';
import { stableSummary } from '../doctor/member-summary.js';
import { releaseStateOf } from '../doctor/release-state.js';
import { REQUEST_TIMEOUT_MS } from '../doctor/survey.js';
import { EventLog } from '../events/event-log.js';
import { MemberSurvey, tableOf, type PresenceCheck } from './member-survey.js';
import { identifiedFindings, type IdentifiedFinding } from './problems.js';
import { ProblemHistory, type Remembered } from './problem-history.js';

/** Requests that follow a presence check within this time get the same result. */
const REUSE_MS = 1_000;

/** How long a diagnosis stays valid while the presence check shows no change. Its cost grows with the number of members. */
const MAX_AGE = {
  request: { minMs: 5_000, msPerMember: 300 },
  background: { minMs: 30_000, msPerMember: 5_000 },
};

/** The facts at one time, and what the doctor concludes from them. */
export interface Snapshot extends Remembered {
  readonly facts: Facts;
  readonly findings: readonly IdentifiedFinding[];
}

interface Latest {
  readonly snapshot: Snapshot;
  readonly signature: string;
  /** When the reports were requested, and when the last presence check ended. Monotonic, in milliseconds. */
  readonly collectedAt: number;
  readonly confirmedAt: number;
}

@Injectable()
export class ClusterStatus {
  private latest: Latest | undefined;
  private running: Promise<Snapshot> | undefined;
  private thorough: Promise<Snapshot> | undefined;
  /** Counts the changes that a presence check may not show. */
  private changes = 0;

  constructor(
    private readonly survey: MemberSurvey,
    private readonly history: ProblemHistory,
    daemon: Daemon,
    events: EventLog,
  ) {
    daemon.onTransition(() => this.invalidate());
    // Ignore the events of libraries, which may come at any rate and do not change the members' state.
    events.onEvent(({ type }) => type !== 'feature' && this.invalidate());
  }

  /** The current state. Concurrent and closely following calls share one result. */
  async current(purpose: keyof typeof MAX_AGE = 'request'): Promise<Snapshot> {
    const { latest } = this;
    if (latest !== undefined && performance.now() - latest.confirmedAt < REUSE_MS) {
      return latest.snapshot;
    }
    return (this.running ??= this.renew(purpose).finally(() => {
      this.running = undefined;
    }));
  }

  /** A diagnosis whose facts were all collected after this call. It waits longer for slow members than {@link current}. */
  async fresh(): Promise<Snapshot> {
    await this.thorough?.catch(() => undefined);
    return (this.thorough ??= this.survey
      .checkPresence()
      .then((presence) => this.diagnose(presence, REQUEST_TIMEOUT_MS))
      .finally(() => {
        this.thorough = undefined;
        this.invalidate();
      }));
  }

  /** Makes the next call collect all facts again. */
  invalidate(): void {
    this.changes += 1;
    this.latest = undefined;
  }

  private async renew(purpose: keyof typeof MAX_AGE): Promise<Snapshot> {
    const { changes } = this;
    const summary = await this.survey.checkPresence(purpose === 'background');
    const signature = signatureOf(summary);
    const { minMs, msPerMember } = MAX_AGE[purpose];
    const maxAgeMs = scaledMs(minMs, msPerMember, summary.members.length);
    const { latest } = this;
    const isValid =
      latest?.signature === signature &&
      performance.now() - latest.collectedAt < maxAgeMs &&
      isSettled(latest.snapshot.facts, summary);
    const collectedAt = isValid ? latest.collectedAt : performance.now();
    const snapshot = isValid ? confirmed(latest.snapshot, summary) : await this.diagnose(summary);
    if (changes === this.changes) {
      this.latest = { snapshot, signature, collectedAt, confirmedAt: performance.now() };
    }
    return snapshot;
  }

  private async diagnose(summary: PresenceCheck, timeoutMs?: number): Promise<Snapshot> {
    const facts = await this.survey.collect(summary, timeoutMs);
    const findings = identifiedFindings(facts);
    return { facts, findings, ...(await this.history.update(facts, findings)) };
  }
}

/** Everything in a presence check that can change a diagnosis. Heartbeat times and the size of a lag change all the time, and do not. */
function signatureOf({ rows, members }: PresenceCheck): string {
  const table = rows?.map(({ name, address, role, schemaInternal, schemaExternal }) => [
    name,
    address,
    role,
    schemaInternal,
    schemaExternal,
  ]);
  const states = members.map(({ summary, ...member }) => [member, stableSummary(summary)]);
  return JSON.stringify([table, states]);
}

/** A diagnosis that found no leader although a node follows one was made during an election, or was too slow. */
function isSettled(facts: Facts, { members }: PresenceCheck): boolean {
  // A contract migration ends the possibility of a rollback, and changes no member's summary.
  if (
    releaseStateOf(facts)?.phase === 'contract-pending' &&
    members.every(({ summary }) => summary)
  )
    return false;
  return nodesOf(facts) !== undefined || members.every(({ summary }) => !summary?.leader);
}

/** The snapshot with the time and the heartbeats of a later presence check. */
function confirmed(snapshot: Snapshot, { rows }: PresenceCheck): Snapshot {
  const { facts } = snapshot;
  return {
    ...snapshot,
    facts: { ...facts, now: currentDate(), table: tableOf(rows, facts.members) },
  };
}
