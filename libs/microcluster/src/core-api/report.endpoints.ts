/** `GET /core/internal/report`, for `microctl doctor`. Go Microcluster has no such endpoint. */
import { Inject, Injectable } from '@nestjs/common';
import { FormationStatus } from '../cluster/formation/formation-status.js';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { ClusterRecords } from '../cluster/records/cluster-records.js';
import { SchemaGate } from '../cluster/upgrade/schema-gate.js';
import { CoreRoute, type CoreRequest } from '../http/core-routes/core-route.js';
import { ScheduledBackups } from '../operations/backup/scheduled-backups.js';
import { ReportBuilder } from '../operations/doctor/report-builder.js';
import { memberReportSchema, REPORT_PATH } from '../operations/doctor/report.js';
import { ExtensionChecks } from '../operations/extensions/extension-checks.js';
import { AddressMonitor } from '../operations/health/address-monitor.js';
import { encodeValue } from '../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { MemberIdentity } from '../state/member-identity.js';
import { StateDirectory } from '../state/state-directory.js';
import { TrustStore } from '../state/trust/trust-store.js';

/** Also responds while the database is closed, which is when an operator runs the doctor. */
@Injectable()
export class ReportEndpoints {
  private readonly writer: ReportBuilder;

  constructor(
    @Inject(DAEMON_ARGS) args: ParsedDaemonArgs,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    daemon: Daemon,
    runtime: MemberRuntime,
    schema: SchemaGate,
    records: ClusterRecords,
    checks: ExtensionChecks,
    private readonly formation: FormationStatus,
    addresses: AddressMonitor,
    private readonly backups: ScheduledBackups,
  ) {
    this.writer = new ReportBuilder(
      args,
      state,
      identity,
      trust,
      daemon,
      runtime,
      schema,
      records,
      checks,
      addresses,
    );
  }

  @CoreRoute('GET', REPORT_PATH, {
    scope: 'status',
    allowedBeforeInit: true,
    doc: {
      summary: 'Report the state of this member for microctl doctor',
      reply: memberReportSchema,
    },
  })
  async report({ signal }: CoreRequest): Promise<unknown> {
    const report = await this.writer.build(signal);
    const formation = [...this.formation.findings];
    const backups = this.backups.status;
    return encodeValue(memberReportSchema, {
      ...report,
      ...(formation.length > 0 && { formation }),
      ...(backups.length > 0 && { backups }),
    });
  }
}
