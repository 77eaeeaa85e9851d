/** What a member reports about itself, for the doctor and the overview. Go Microcluster has no such endpoints. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Injectable } from '@nestjs/common';
import {
  SPLIT_EVIDENCE_PATH,
  splitEvidenceSchema,
  type SplitEvidence,
} from '../../cluster/peers/split-evidence.js';
import { RecoveryEvidence } from '../../cluster/start/recovery-evidence.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { integerParameter } from '../../http/core-router/query-parameters.js';
import {
  SUMMARY_PATH,
  memberSummarySchema,
  type MemberSummary,
} from '../../operations/doctor/member-summary.js';
import { DATABASE_TIMEOUT_MS, ReportBuilder } from '../../operations/doctor/report-builder.js';
import { memberReportSchema } from '../../operations/doctor/report.js';
import { REPORT_PATH } from '../../protocol/report-path.js';
import { REQUEST_TIMEOUT_MS, SURVEY_PATH, surveySchema } from '../../operations/doctor/survey.js';
import { CollectorElection } from '../../operations/status/collector-election.js';
import { LinkProbe } from '../../operations/status/link-probe.js';
import { MemberSurvey } from '../../operations/status/member-survey.js';
import { ProblemHistory } from '../../operations/status/problem-history.js';
import { encodeValue } from '../../protocol/parse-body.js';
import {
  RUNNING_HOOKS_PATH,
  runningHooksSchema,
  type RunningHook,
} from '../../protocol/running-hooks.js';

const HOUR_MS = 3_600_000;

/** They also respond while the database is closed, which is when an operator runs the doctor. */
@Injectable()
export class ReportEndpoints {
  constructor(
    private readonly reports: ReportBuilder,
    private readonly survey: MemberSurvey,
    private readonly links: LinkProbe,
    private readonly history: ProblemHistory,
    private readonly election: CollectorElection,
    private readonly evidence: RecoveryEvidence,
  ) {}

  /** The findings of libraries may contain application data, so the scope `status` is not enough. */
  @CoreRoute('GET', REPORT_PATH, {
    scope: 'daemon',
    allowedBeforeInit: true,
    doc: {
      summary: 'Report the state of this member for microctl doctor',
      query: {
        timeout_ms: `How long to wait for the database. Default ${DATABASE_TIMEOUT_MS}.`,
        reach: 'Comma-separated names of members. The report lists those that this member reaches.',
        links:
          'Comma-separated names of voters. The report lists those to which this member could not send an entry.',
      },
      reply: memberReportSchema,
    },
  })
  async report({ query, signal }: CoreRequest) {
    const timeoutMs = integerParameter(query, 'timeout_ms', HOUR_MS) ?? DATABASE_TIMEOUT_MS;
    const limit = anySignal(signal, timeLimit(timeoutMs));
    const names = query.get('reach')?.split(',');
    const voters = query.get('links')?.split(',');
    const [report, reached, broken] = await Promise.all([
      this.reports.build(limit),
      names && this.survey.reach(names, { signal, timeoutMs }),
      voters && this.links.findBroken(voters, limit),
    ]);
    const ages = this.history.problemAgesAt(report.time);
    return encodeValue(memberReportSchema, {
      ...report,
      ...(ages && { problem_ages_ms: ages }),
      ...(reached && { reached }),
      ...(broken && { broken_links: broken }),
    });
  }

  @CoreRoute('GET', SURVEY_PATH, {
    allowedBeforeInit: true,
    doc: {
      summary: 'Collect the reports of all members for microctl doctor',
      query: { timeout_ms: `How long to wait for each report. Default ${REQUEST_TIMEOUT_MS}.` },
    },
  })
  async facts({ query }: CoreRequest): Promise<unknown> {
    const timeoutMs = integerParameter(query, 'timeout_ms', HOUR_MS) ?? REQUEST_TIMEOUT_MS;
    const presence = await this.survey.checkPresence();
    return encodeValue(surveySchema, await this.survey.collect(presence, timeoutMs));
  }

  @CoreRoute('GET', SUMMARY_PATH, {
    allowedBeforeInit: true,
    doc: {
      summary: 'Report the state of the local database node',
      query: { background: 'Present if the caller diagnoses the cluster in the background.' },
      reply: memberSummarySchema,
    },
  })
  summary({ query }: CoreRequest): Promise<MemberSummary> {
    if (query.has('background')) this.election.recordDiagnosis();
    return this.survey.summary();
  }

  /** A command polls it while it waits, so it collects no reports, unlike the overview. */
  @CoreRoute('GET', RUNNING_HOOKS_PATH, {
    scope: 'status',
    allowedBeforeInit: true,
    doc: { summary: 'List the hooks that the members are running', reply: runningHooksSchema },
  })
  runningHooks(): Promise<RunningHook[]> {
    return this.survey.runningHooks();
  }

  @CoreRoute('GET', SPLIT_EVIDENCE_PATH, {
    allowedBeforeInit: true,
    allowUntrusted: true,
    doc: {
      summary:
        'List the fingerprints of this member and of the members that a recovery declared lost',
      reply: splitEvidenceSchema,
    },
  })
  async splitEvidence(): Promise<SplitEvidence> {
    const { declarations, hasStopped: stopped } = this.evidence;
    return { ...(await this.reports.splitEvidence()), declarations, stopped };
  }
}
