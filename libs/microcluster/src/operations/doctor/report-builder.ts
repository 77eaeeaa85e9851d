/** Builds this member's report for the doctor. Fields that cannot be read are left empty. */
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { FormationStatus } from '../../cluster/formation/formation-status.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { SplitEvidence } from '../../cluster/peers/split-evidence.js';
import type { CoreTables, Tables } from '../../cluster/records/core-tables.js';
import type { SelfRepair } from '../../cluster/repair/self-repair.js';
import type { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import {
  readDatabaseSize,
  readDiskUsage,
  readRejectedBytes,
} from '../../database/engine/database-size.js';
import { isRejected } from '../../database/engine/decide-capacity.js';
import type { RaftView } from '../../database/engine/database-runtime.js';
import { LIBRARY_LABEL } from '../../database/engine/library-label.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import { MANAGEMENT_CERTIFICATE } from '../../http/servers/management-certificate.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { BackupStatus } from '../../protocol/backup-status.js';
import type { WriteLoadReport } from '../../protocol/write-load.js';
import { allIgnoredSettings, closedServer } from '../../settings/ignored-settings.js';
import { fingerprintOf, publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { EntityCheck } from './entity-check.js';
import {
  lostMembers,
  readLocalFiles,
  UNREAD_FILES,
  type LocalFiles,
  type LocalFilesDeps,
} from './local-files.js';
import { askLocalNode } from './member-summary.js';
import type { FailedCheck, MemberReport, ReportedFinding } from './report.js';
import { describeBrowserProblems, describeCertificate } from './reported-certificate.js';
import { SingleFlight } from '../../async/single-flight.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';
import { localTimeZone } from './time-zones.js';

/** The timeout of each database query for the report. */
export const DATABASE_TIMEOUT_MS = 3_000;
/** For this long after a probe has passed, a slow one indicates only a busy machine. */
export const GRACE_MS = 15_000;
/** How long the report waits for local files: normally, and while the disk is known to fail. */
const FILES_TIMEOUT_MS = { working: 10_000, failing: 500 };

type Sizes = Pick<
  MemberReport,
  | 'database_size'
  | 'database_free'
  | 'rejected_write_size'
  | 'disk_capacity'
  | 'disk_needed'
  | 'disk_limit_reached'
>;

/** The parts of a report that depend on the leader. */
interface ClusterPart
  extends
    Pick<MemberReport, 'leader' | 'nodes' | 'layout' | 'entity_mismatches' | 'upgrade'>,
    Sizes {
  readonly exposures: readonly Exposure[];
  readonly findings: ReportedFinding[];
}

type Exposure = Awaited<ReturnType<Tables['exposedKeys']['list']>>[number] & {
  /** The last address of a member that was removed without confirming it, while it has the current cluster key. */
  readonly address?: string | undefined;
};

export interface ReportBuilderDeps extends LocalFilesDeps {
  readonly repair: Pick<SelfRepair, 'pending'>;
  readonly identity: MemberIdentity;
  readonly daemon: Daemon;
  readonly upgrades: UpgradeCoordinator;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly checks: {
    findings(): Promise<ReportedFinding[]>;
    hasReadinessCheck(name: string): boolean;
  };
  readonly readiness: {
    check(options: {
      timeoutMs: number;
      findLeader: (signal: AbortSignal) => Promise<string | undefined>;
    }): Promise<readonly Record<'name' | 'status' | 'reason', string>[]>;
  };
  readonly addresses: {
    readonly boundAddress: string | undefined;
    check(): Promise<string | undefined>;
  };
  readonly formation: Pick<FormationStatus, 'findings'>;
  readonly backups: { readonly status: BackupStatus[] };
  readonly restores: { readonly status: MemberReport['pending_restore'] };
  readonly schemaUpdates: { readonly deferral: MemberReport['schema_update'] };
  readonly writes: { readonly report: WriteLoadReport | undefined };
  readonly management: Pick<ManagementServer, 'url' | 'certificate' | 'isEnabled'>;
  readonly servers: Pick<ServerListeners, 'closedPublicServers'>;
  readonly declared: Pick<DeclaredServers, 'additional'>;
  readonly listeners: Pick<ListenerSet, 'keyPairsForBrowsers' | 'keyPairOf'>;
  readonly entities: Pick<EntityCheck, 'mismatches'>;
  readonly virtualAddress: { readonly status: MemberReport['virtual_address'] };
}

export class ReportBuilder {
  /** Every member with a management server asks for a report after the same event, so they share the queries. */
  private readonly view = new SingleFlight(() => this.readView());
  private readonly exposures = new SingleFlight(() => this.readExposures());
  private readonly layout = new SingleFlight(async () =>
    this.deps.runtime.opened.layout(this.queryLimit()),
  );
  private readonly files = new SingleFlight(() => readLocalFiles(this.deps));
  private readonly size = new SingleFlight(() => this.readSize());
  private readonly findings = new SingleFlight(() => this.deps.checks.findings());
  private readonly readiness = new SingleFlight(() => this.checkReadiness());
  private readonly upgrade = new SingleFlight(() => this.deps.upgrades.status(this.queryLimit()));

  constructor(private readonly deps: ReportBuilderDeps) {}

  /** Where the Core API listens, if that is not the member's address. */
  get listenAddress(): string | undefined {
    const { boundAddress } = this.deps.addresses;
    return boundAddress === this.deps.identity.address ? undefined : boundAddress;
  }

  /** @param signal ends the wait for the database, and the report is built from what is known by then */
  async build(signal: AbortSignal): Promise<MemberReport> {
    const { diskFailure: failure } = this.deps.runtime;
    const { pending } = this.deps.repair;
    const [files = UNREAD_FILES, { exposures, findings, ...database }, lostAddress, node, failed] =
      await Promise.all([
        this.files.resultOrPrevious(
          anySignal(
            timeLimit(FILES_TIMEOUT_MS[failure === undefined ? 'working' : 'failing']),
            // Prefer the previous result to a late report. Each file costs a busy daemon several turns of its event loop.
            Number.isFinite(this.files.ageMs) ? signal : undefined,
          ),
        ),
        // Node warns about a signal with more than ten listeners.
        this.clusterPart(anySignal(signal)),
        this.deps.addresses.check(),
        askLocalNode(this.deps.runtime, signal),
        this.failedChecks(signal),
      ]);
    const exposed = this.exposedKeys(files.exposedKeys, exposures);
    const storage = {
      ...files.storage,
      ...(failure !== undefined && { failure }),
      ...(pending && { pending_repair: pending }),
    };
    const former = [
      ...files.lostMembers,
      ...exposures.flatMap(({ member: name, address }) => (address ? [{ name, address }] : [])),
    ];
    const formation = [...this.deps.formation.findings];
    const virtualAddress = this.deps.virtualAddress.status;
    const settings = [
      ...allIgnoredSettings(this.deps.args, this.deps.management, virtualAddress?.address),
      ...this.deps.servers.closedPublicServers.map((name) =>
        closedServer(name, this.deps.identity.name),
      ),
    ];
    const backups = this.deps.backups.status;
    const status = this.deps.daemon.databaseStatus();
    const features = [...this.deps.upgrades.featureVersions.keys()];
    const { blockedBy = [] } = status;
    const { listenAddress } = this;
    const { url } = this.deps.management;
    const pendingRestore = this.deps.restores.status;
    const { deferral } = this.deps.schemaUpdates;
    const writeLoad = this.deps.writes.report;
    const { runtime } = this.deps;
    const heldBy = runtime.isOpen ? runtime.opened.sql.stats.connectionsHeldBy : undefined;
    return {
      name: this.deps.identity.name,
      address: this.deps.identity.address,
      ...(listenAddress !== undefined && { listen_address: listenAddress }),
      ...(url !== undefined && { management_url: url }),
      ...(lostAddress !== undefined && { lost_address: lostAddress }),
      ...(virtualAddress !== undefined && { virtual_address: virtualAddress }),
      version: this.deps.args.version,
      time: currentDate(),
      time_zone: localTimeZone(currentDate().getUTCFullYear()),
      database_open: status.open,
      database_status: status.text,
      engine: this.deps.runtime.isOpen ? this.deps.runtime.opened.name : '',
      ...this.databaseProcess(),
      node_responds: node.node_responds,
      ...(node.lagging && { lagging: node.lagging }),
      ...(status.open && failed && { failed_checks: failed }),
      ...(writeLoad && { write_load: writeLoad }),
      ...(heldBy !== undefined && heldBy.length > 0 && { connections_held_by: [...heldBy] }),
      schema_internal_version: this.deps.upgrades.versions.internal,
      schema_external_version: this.deps.upgrades.versions.external,
      extensions: [...this.deps.upgrades.extensions],
      trusted: this.deps.trust
        .list()
        .map(({ name, address, fingerprint }) => ({ name, address, fingerprint })),
      ...database,
      placement: {
        voters: this.deps.args.voters,
        witness: this.deps.args.witness,
        failure_domain: String(this.deps.runtime.failureDomain),
      },
      certificates: this.certificates(),
      browser_problems: describeBrowserProblems(this.deps.listeners),
      exposed_keys: exposed,
      ...files.resources,
      ...(Object.keys(storage).length > 0 && { storage }),
      ...(features.length > 0 && { features }),
      ...(blockedBy.length > 0 && { waiting_for: [...blockedBy] }),
      // Omit the findings without a leader, because every check that uses the database would only repeat that problem.
      ...(findings.length > 0 && database.leader !== '' && { findings }),
      ...(pendingRestore && { pending_restore: pendingRestore }),
      ...(deferral && { schema_update: deferral }),
      ...(formation.length > 0 && { formation }),
      ...(settings.length > 0 && { settings }),
      ...(backups.length > 0 && { backups }),
      ...(former.length > 0 && { former_members: former }),
    };
  }

  /** Never uses a previous result, which could promise a rollback that is no longer possible. */
  async upgradeReport(signal: AbortSignal): Promise<UpgradeReport | undefined> {
    if (!this.deps.daemon.databaseStatus().transactions) return undefined;
    return this.upgrade.result(signal);
  }

  async splitEvidence(): Promise<Pick<SplitEvidence, 'member' | 'lost'>> {
    const lost = (await lostMembers(this.deps)).map(({ fingerprint }) => fingerprint);
    return { member: fingerprintOf(this.deps.identity.server.certificate), lost };
  }

  /** A slow query must not make a problem disappear, so its previous result is used. An old leader never is. */
  private async clusterPart(signal: AbortSignal): Promise<ClusterPart> {
    const { open } = this.deps.daemon.databaseStatus();
    const [view, layout, exposures, findings, size, mismatches, upgrade] = await Promise.all([
      this.view.result(signal),
      this.layout.resultOrPrevious(signal),
      open ? this.exposures.resultOrPrevious(signal) : [],
      open ? this.findings.resultOrPrevious(signal) : [],
      open ? this.size.resultOrPrevious(signal) : undefined,
      this.deps.entities.mismatches(signal),
      this.upgradeReport(signal),
    ]);
    return {
      leader: view?.leader ?? '',
      nodes: (view?.members ?? []).map(({ id, address, role }) => ({ id, address, role })),
      ...(layout !== undefined && { layout }),
      exposures: exposures ?? [],
      findings: findings ?? [],
      ...size,
      ...(mismatches.length > 0 && { entity_mismatches: mismatches }),
      ...(upgrade !== undefined && { upgrade }),
    };
  }

  /** While the checks take longer than the report may, an earlier failure stays, and an earlier success expires. */
  private async failedChecks(signal: AbortSignal): Promise<FailedCheck[] | undefined> {
    if (!this.deps.daemon.databaseStatus().open) return undefined;
    const failed = await this.readiness.resultOrPrevious(signal);
    return failed?.length === 0 && this.readiness.ageMs > GRACE_MS ? undefined : failed;
  }

  private async checkReadiness(): Promise<FailedCheck[]> {
    const { args, checks, readiness, trust } = this.deps;
    const results = await readiness.check({
      timeoutMs: scaledMs(args.timeouts.probe, 400, trust.list().length),
      // Share the report's request, because each one costs the leader a handshake.
      findLeader: async (signal) => (await this.view.result(signal))?.leader,
    });
    return results
      .filter(({ status }) => status === 'failed')
      .map(({ name, reason }) => ({ name, reason, custom: checks.hasReadinessCheck(name) }));
  }

  private async readView(): Promise<RaftView> {
    return this.deps.runtime.opened.view(this.queryLimit());
  }

  private async readExposures(): Promise<readonly Exposure[]> {
    const clusterKey = publicKeyIdOf(this.deps.identity.cluster.certificate);
    const read = async (tables: Tables): Promise<Exposure[]> => {
      const found: Exposure[] = [];
      for (const exposure of await tables.exposedKeys.list()) {
        const mayRun = exposure.how === 'removed' && exposure.key === clusterKey;
        const removal = mayRun ? await tables.removals.byName(exposure.member) : undefined;
        found.push({ ...exposure, address: removal?.address });
      }
      return found;
    };
    return this.deps.coreTables.read(read, { signal: this.queryLimit(), consistency: 'leader' });
  }

  private async readSize(): Promise<Sizes> {
    const { name, sql, capacity } = this.deps.runtime.opened;
    const options = { signal: this.queryLimit(), internal: true };
    const { total, free } = await readDatabaseSize(sql, options);
    const rejected = await readRejectedBytes(sql, options);
    const usage = await readDiskUsage(sql, options);
    return {
      database_size: total,
      ...(name === 'dqlite' && { database_free: free }),
      ...(rejected > 0 && { rejected_write_size: rejected }),
      ...(usage && { disk_needed: usage.needed }),
      ...(capacity && capacity.bytes > 0 && { disk_capacity: capacity.bytes }),
      ...(capacity && usage && isRejected('insert', usage) && { disk_limit_reached: true }),
    };
  }

  private queryLimit(): AbortSignal {
    // Scale the timeout. A query that times out closes its connection, and a busy leader would get new ones from all members.
    const limit = timeLimit(scaledMs(DATABASE_TIMEOUT_MS, 400, this.deps.trust.list().length));
    return anySignal(this.deps.daemon.signal, limit);
  }

  private databaseProcess(): Pick<MemberReport, 'database_process'> {
    const { stalls } = this.deps.runtime.isOpen ? this.deps.runtime.opened : {};
    if (stalls === undefined) return {};
    return {
      database_process: {
        library: LIBRARY_LABEL,
        data_loss_risks: [],
        unresponsive_seconds: Math.floor(stalls.unresponsiveMs / 1_000),
        not_applying_seconds: Math.floor((stalls.notApplyingMs ?? 0) / 1_000),
        stall_restarts: stalls.restarts,
        seconds_since_stall_restart: Math.floor((stalls.msSinceRestart ?? 0) / 1_000),
        ...(stalls.lastCause !== undefined && { last_stall_cause: stalls.lastCause }),
      },
    };
  }

  /** The exposures of this member's keys, from its local record and from the cluster's table. */
  private exposedKeys(
    inFiles: LocalFiles['exposedKeys'],
    known: readonly Exposure[],
  ): MemberReport['exposed_keys'] {
    const { state, identity } = this.deps;
    const local = this.presented().map(({ name, pem }) => ({ name, key: publicKeyIdOf(pem) }));
    const keyOf = (name: string) => local.find((it) => it.name === name)?.key;
    // If the server key is also the cluster key, every member has it.
    const isShared = identity.hasCluster && keyOf('server') === keyOf('cluster');
    const shared = isShared ? [{ name: 'server', file: path.join(state.path, 'cluster.key') }] : [];
    return [
      ...[...inFiles, ...shared].map(({ name, file }) => ({ name, how: 'file', detail: file })),
      ...known.flatMap(({ key, how, member }) =>
        local
          .filter((it) => it.key === key && !(isShared && it.name === 'server'))
          // Omit a deleted key of a server, because only its CA can replace the certificate.
          .filter(({ name }) => how !== 'left' || name === 'cluster' || name === 'server')
          .map(({ name }) => ({ name, how, detail: member })),
      ),
    ];
  }

  private certificates(): MemberReport['certificates'] {
    return this.presented().map(({ name, pem, isPublic }) => ({
      ...describeCertificate(name, pem),
      ...(isPublic === true && { public: true }),
    }));
  }

  /** Omits the servers that present the member's or the cluster's certificate. */
  private presented(): { name: string; pem: string; isPublic?: boolean }[] {
    const { identity, management, declared, listeners } = this.deps;
    const own = [{ name: 'server', pem: identity.server.certificate }];
    if (identity.hasCluster) own.push({ name: 'cluster', pem: identity.cluster.certificate });
    const servers = declared.additional.flatMap(({ name, isPublic }) => {
      const pem = listeners.keyPairOf(name)?.certificate;
      return pem === undefined || own.some((it) => it.pem === pem) ? [] : [{ name, pem, isPublic }];
    });
    const { certificate: pem } = management;
    return [
      ...own,
      ...(pem === undefined ? [] : [{ name: MANAGEMENT_CERTIFICATE, pem }]),
      ...servers,
    ];
  }
}
