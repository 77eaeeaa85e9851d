/** Builds this member's report for the doctor. Nothing is cached, and fields that cannot be read are left empty. */
import { X509Certificate } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import path from 'node:path';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { ClusterRecords } from '../../cluster/records/cluster-records.js';
import type { SchemaGate } from '../../cluster/upgrade/schema-gate.js';
import { libraryLabel } from '../../database/engine/library-label.js';
import { zeroTime } from '../../protocol/time.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { exposedKeys, recordReadableKeys } from '../../state/certificates/exposed-keys.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { MemberReport, ReportedFinding } from './report.js';

/** The timeout of each database query for the report. */
const DATABASE_TIMEOUT_MS = 3_000;

export class ReportBuilder {
  constructor(
    private readonly args: ParsedDaemonArgs,
    private readonly state: StateDirectory,
    private readonly identity: MemberIdentity,
    private readonly trust: TrustStore,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly schema: SchemaGate,
    private readonly records: Pick<ClusterRecords, 'read'>,
    private readonly checks: { findings(): Promise<ReportedFinding[]> },
    private readonly addresses: {
      readonly boundAddress: string | undefined;
      check(): Promise<string | undefined>;
    },
  ) {}

  /** @param signal aborts the database queries */
  async build(signal: AbortSignal): Promise<MemberReport> {
    const [disk, database, exposed, findings, lostAddress] = await Promise.all([
      this.disk(),
      this.database(signal),
      this.exposedKeys(signal),
      this.daemon.databaseStatus().open ? this.checks.findings() : [],
      this.addresses.check(),
    ]);
    const status = this.daemon.databaseStatus();
    const features = [...this.schema.featureVersions.keys()];
    const { blockedBy = [] } = status;
    const { boundAddress = this.identity.address } = this.addresses;
    return {
      name: this.identity.name,
      address: this.identity.address,
      ...(boundAddress !== this.identity.address && { listen_address: boundAddress }),
      ...(lostAddress !== undefined && { lost_address: lostAddress }),
      version: this.args.version,
      time: currentDate(),
      database_open: status.open,
      database_status: status.text,
      engine: this.runtime.isOpen ? this.runtime.opened.name : '',
      ...this.databaseProcess(),
      schema_internal_version: this.schema.versions.internal,
      schema_external_version: this.schema.versions.external,
      extensions: [...this.schema.extensions],
      trusted: this.trust
        .list()
        .map(({ name, address, fingerprint }) => ({ name, address, fingerprint })),
      ...database,
      certificates: this.certificates(),
      exposed_keys: exposed,
      ...disk,
      ...(features.length > 0 && { features }),
      ...(blockedBy.length > 0 && { waiting_for: [...blockedBy] }),
      // Without a leader, every check that uses the database would only repeat that problem.
      ...(findings.length > 0 && database.leader !== '' && { findings }),
    };
  }

  private async database(signal: AbortSignal): Promise<Pick<MemberReport, 'leader' | 'nodes'>> {
    if (!this.runtime.isOpen) return { leader: '', nodes: [] };
    const engine = this.runtime.opened;
    const deadline = AbortSignal.any([signal, this.daemon.signal, timeLimit(DATABASE_TIMEOUT_MS)]);
    const [leader, nodes] = await Promise.allSettled([
      engine.leader(deadline),
      engine.members(deadline),
    ]);
    return {
      leader: leader.status === 'fulfilled' ? (leader.value ?? '') : '',
      nodes:
        nodes.status === 'fulfilled'
          ? nodes.value.map(({ id, address, role }) => ({ id, address, role }))
          : [],
    };
  }

  private databaseProcess(): Pick<MemberReport, 'database_process'> {
    const { library, stalls } = this.runtime.isOpen ? this.runtime.opened : {};
    if (library === undefined || stalls === undefined) return {};
    return {
      database_process: {
        library: libraryLabel(library),
        data_loss_risks: [...library.dataLossRisks],
        unresponsive_seconds: Math.floor(stalls.unresponsiveMs / 1_000),
        stall_restarts: stalls.restarts,
        seconds_since_stall_restart: Math.floor((stalls.msSinceRestart ?? 0) / 1_000),
      },
    };
  }

  /** The exposures of this member's keys, from its local record and from the cluster's table. */
  private async exposedKeys(signal: AbortSignal): Promise<MemberReport['exposed_keys']> {
    const { state, args, identity } = this;
    // Record readable keys now, or fixing a file's mode would hide the exposure from the doctor.
    await recordReadableKeys(state.path, args.logger);
    const inFiles = await exposedKeys(state.path).catch(() => []);
    const deadline = AbortSignal.any([signal, this.daemon.signal, timeLimit(DATABASE_TIMEOUT_MS)]);
    const known = this.daemon.databaseStatus().open
      ? await this.records
          .read((tables) => tables.exposedKeys.list(), { signal: deadline })
          .catch(() => [])
      : [];
    const local = new Map([[publicKeyIdOf(identity.server.certificate), 'server']]);
    if (identity.hasCluster) local.set(publicKeyIdOf(identity.cluster.certificate), 'cluster');
    // If the server key is also the cluster key, every member has it.
    const isShared = identity.hasCluster && local.size === 1;
    const shared = isShared ? [{ name: 'server', file: path.join(state.path, 'cluster.key') }] : [];
    return [
      ...[...inFiles, ...shared].map(({ name, file }) => ({ name, how: 'file', detail: file })),
      ...known.flatMap(({ key, how, member }) => {
        const name = local.get(key);
        return name === undefined ? [] : [{ name, how, detail: member }];
      }),
    ];
  }

  private certificates(): MemberReport['certificates'] {
    const { server, hasCluster } = this.identity;
    const pairs = [['server', server.certificate]];
    if (hasCluster) pairs.push(['cluster', this.identity.cluster.certificate]);
    return pairs.map(([name = '', pem = '']) => describeCertificate(name, pem));
  }

  private async disk(): Promise<Pick<MemberReport, 'disk_free' | 'disk_total'>> {
    try {
      const { bavail, blocks, bsize } = await statfs(this.state.path);
      return { disk_free: bavail * bsize, disk_total: blocks * bsize };
    } catch {
      return { disk_free: 0, disk_total: 0 };
    }
  }
}

/** A certificate's entry in a report. */
export function describeCertificate(
  name: string,
  pem: string,
): MemberReport['certificates'][number] {
  try {
    const { fingerprint256, validFrom, validTo } = new X509Certificate(pem);
    return {
      name,
      fingerprint: fingerprint256.replaceAll(':', '').toLowerCase(),
      not_before: new Date(validFrom),
      not_after: new Date(validTo),
    };
  } catch {
    return { name, fingerprint: '', not_before: zeroTime(), not_after: zeroTime() };
  }
}
