/** The overview, the doctor, removal plans and recent events. Go Microcluster has no such endpoints. */
import { Injectable } from '@nestjs/common';
import { CertificateRotation } from '../../cluster/certificates/certificate-rotation.js';
import { LocalCertificates } from '../../cluster/certificates/local-certificates.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Peers } from '../../cluster/peers/peers.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { integerParameter } from '../../http/core-router/query-parameters.js';
import { applyFix, describeFix } from '../../operations/doctor/apply-fix.js';
import { enginesOf } from '../../operations/doctor/check-database-processes.js';
import { releasesOf } from '../../operations/doctor/describe-releases.js';
import { plannedMembers, planRemovalFromFacts } from '../../operations/doctor/removal-facts.js';
import type { MemberRemovalPlan } from '../../operations/doctor/removal-plan.js';
import { EVENT_CAPACITY, EventLog } from '../../operations/events/event-log.js';
import { ClusterStatus, type Snapshot } from '../../operations/status/cluster-status.js';
import { keyRotationFor } from '../../operations/status/key-rotation.js';
import { summarize } from '../../operations/status/overview.js';
import {
  fixId,
  problemOf,
  scopeOfFix,
  type IdentifiedFinding,
} from '../../operations/status/problems.js';
import { clusterEventSchema } from '../../protocol/cluster-events.js';
import type { DoctorReport, Overview, Problem, ProblemFix } from '../../protocol/overview.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';

/** These routes need neither a cluster nor a leader. */
const STATUS = { scope: 'status', allowedBeforeInit: true };
const DEFAULT_EVENT_LIMIT = 100;

@Injectable()
export class StatusEndpoints {
  constructor(
    private readonly status: ClusterStatus,
    private readonly identity: MemberIdentity,
    private readonly state: StateDirectory,
    private readonly peers: Peers,
    private readonly events: EventLog,
    private readonly certificates: LocalCertificates,
    private readonly rotation: CertificateRotation,
    private readonly daemon: Daemon,
  ) {}

  @CoreRoute('GET', '/core/1.0/overview', {
    ...STATUS,
    doc: { summary: 'Show the members, the quorum and the problems of the cluster' },
  })
  async overview(request: CoreRequest): Promise<Overview> {
    const snapshot = await this.status.current();
    return {
      member: this.identity.name,
      ...summarize(snapshot.facts, snapshot.members),
      problems: problemsFor(request, snapshot, (it) => this.rotationFor(it)),
    };
  }

  @CoreRoute('GET', '/core/1.0/doctor', {
    ...STATUS,
    doc: { summary: 'Diagnose the cluster' },
  })
  async doctor(request: CoreRequest): Promise<DoctorReport> {
    const snapshot = await this.status.fresh();
    return {
      member: this.identity.name,
      members: snapshot.facts.members.length,
      problems: problemsFor(request, snapshot),
      engines: enginesOf(snapshot.facts),
      releases: releasesOf(snapshot.facts),
    };
  }

  @CoreRoute('POST', '/core/1.0/doctor/repairs/{id}', {
    ...STATUS,
    audit: 'doctor.repair',
    doc: { summary: 'Apply a repair that the doctor offers' },
  })
  async repair({ params, signal, requireScope, audit }: CoreRequest): Promise<void> {
    const { findings } = await this.status.fresh();
    const rotation = findings.map((it) => this.rotationFor(it)).find(Boolean);
    if (rotation !== undefined && rotation.id === params['id']) {
      audit({ target: rotation.description });
      requireScope(rotation.scope);
      const pair = await this.certificates.successor('cluster');
      await this.rotation.replace('cluster', pair, { fanOut: true });
      return this.status.invalidate();
    }
    const fix = findings.find((found) => found.fix && fixId(found.fix) === params['id'])?.fix;
    if (fix === undefined) throw new MicroclusterError('REPAIR_NOT_OFFERED', {});
    audit({ target: describeFix(fix) });
    requireScope(scopeOfFix(fix));
    const caller = {
      stateDir: this.state.path,
      remoteClient: (address: string) => Promise.resolve(this.peers.client(address)),
    };
    await applyFix(caller, fix, { signal }).finally(() => this.status.invalidate());
  }

  @CoreRoute('GET', '/core/1.0/cluster/{name}/removal-plan', {
    ...STATUS,
    doc: { summary: 'Predict the effects of removing a member' },
  })
  async removalPlan({ params: { name = '' } }: CoreRequest): Promise<MemberRemovalPlan> {
    const { facts } = await this.status.fresh();
    if (facts.table === undefined) {
      throw new MicroclusterError('UNAVAILABLE', {
        reason: 'The removal cannot be planned, because this member cannot read the member table',
      });
    }
    const member = plannedMembers(facts, facts.table).find((planned) => planned.name === name);
    if (member === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Cluster member "${name}"` });
    }
    return { ...planRemovalFromFacts(facts, name), needs_force: !member.isOnline };
  }

  @CoreRoute('GET', '/core/1.0/events/recent', {
    ...STATUS,
    doc: {
      summary: 'List the recent events of this member, newest first',
      query: { limit: `At most ${EVENT_CAPACITY}. Default ${DEFAULT_EVENT_LIMIT}.` },
      reply: clusterEventSchema.array(),
    },
  })
  recentEvents({ query }: CoreRequest) {
    const limit = integerParameter(query, 'limit', EVENT_CAPACITY) ?? DEFAULT_EVENT_LIMIT;
    return encodeValue(clusterEventSchema.array(), this.events.retained.slice(-limit).toReversed());
  }

  /** Without its database, this member would replace only its own certificate. */
  private rotationFor(finding: IdentifiedFinding): ProblemFix | undefined {
    return this.daemon.databaseStatus().open ? keyRotationFor(finding, this.identity) : undefined;
  }
}

function problemsFor(
  { hasScope }: CoreRequest,
  { facts, findings, problems }: Snapshot,
  extraFixFor?: (finding: IdentifiedFinding) => ProblemFix | undefined,
): Problem[] {
  const mayReadData = hasScope('data:read');
  return findings.map((finding) => {
    const since = problems[finding.id]?.since ?? facts.now.toISOString();
    const problem = problemOf(finding, since, mayReadData);
    return { ...problem, fix: extraFixFor?.(finding) ?? problem.fix };
  });
}
