/**
 * Decides what may enter a support archive. Pure. The rule: values that the framework generates may enter, and so may
 * the names that an application's code declares. Text that an application generates may not.
 */
import { clusterEventSchema } from '../../protocol/cluster-events.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import type { UpdateFailure, UpdateStatus } from '../../protocol/updates.js';
import type { Facts, MemberResponse } from '../doctor/facts.js';
import type { MemberReport } from '../doctor/report.js';
import { METRICS } from '../metrics/metric-catalog.js';

/** The fields of a member's report that are copied unchanged. A test fails if a field is not decided here. */
export const REPORT_FIELDS: readonly string[] = [
  'name',
  'address',
  'listen_address',
  'lost_address',
  'management_url',
  'virtual_address',
  'version',
  'time',
  'database_open',
  'database_status',
  'engine',
  'database_process',
  'node_responds',
  'storage',
  'schema_internal_version',
  'schema_external_version',
  'extensions',
  'trusted',
  'leader',
  'nodes',
  'placement',
  'layout',
  'certificates',
  'browser_problems',
  'exposed_keys',
  'disk_free',
  'disk_total',
  'disk_full',
  'disk_is_tmpfs',
  'disk_lacks_inodes',
  'memory',
  'memory_error',
  'database_size',
  'database_free',
  'rejected_write_size',
  'disk_capacity',
  'disk_needed',
  'disk_limit_reached',
  'features',
  'waiting_for',
  'pending_restore',
  'schema_update',
  'formation',
  'settings',
  'entity_mismatches',
  'former_members',
  'backups',
  'problem_ages_ms',
  'reached',
  'broken_links',
  'lagging',
  'write_load',
  'connections_held_by',
  'time_zone',
];

const WITHHELD_ERROR = 'The error is withheld, because it may contain application data';

/** The doctor's findings quote its facts, so the facts are filtered before the diagnosis. */
export function allowedFacts(facts: Facts): Facts {
  const members = facts.members.map((member) => ({
    ...member,
    response: allowedResponse(member.response),
  }));
  return { ...facts, members };
}

function allowedResponse(response: MemberResponse): MemberResponse {
  return response.kind === 'report'
    ? { ...response, report: allowedReport(response.report) }
    : response;
}

export function allowedReport(report: MemberReport): MemberReport {
  const { findings, upgrade, failed_checks: failed } = report;
  const copied = Object.entries(report).filter(([field]) => REPORT_FIELDS.includes(field));
  return {
    ...(Object.fromEntries(copied) as MemberReport),
    ...(upgrade !== undefined && {
      upgrade: {
        ...upgrade,
        ...(upgrade.contract_failure !== undefined && {
          contract_failure: WITHHELD_ERROR,
        }),
      },
    }),
    ...(failed !== undefined && {
      failed_checks: failed.map((check) =>
        check.custom ? { ...check, reason: WITHHELD_ERROR } : check,
      ),
    }),
    ...(findings !== undefined && {
      findings: findings.map(({ check, severity, scope }) => ({
        check,
        severity,
        scope,
        problem:
          'The check has found a problem. Its text is withheld, because it may contain application data',
        repair: 'To read it, run: microctl doctor',
      })),
    }),
  };
}

/** Omits the certificate, because an operator may have pasted a private key into the file that it came from. */
export function allowedMember(member: ClusterMember): object {
  const { name, address, role, status, last_heartbeat, extensions } = member;
  const { schema_internal_version, schema_external_version } = member;
  return {
    name,
    address,
    role,
    status,
    last_heartbeat,
    schema_internal_version,
    schema_external_version,
    extensions,
  };
}

/** Omits log lines, release notes, the dry run's output and the administrators' names. */
export function allowedUpdate({ unsupported, members, plan, rollout }: UpdateStatus): object {
  const failureOf = ({ member, message }: UpdateFailure): object => ({
    member,
    step: withoutCause(message),
  });
  return {
    unsupported,
    members: members.map(({ name, version, progress }) => ({
      name,
      version,
      progress: progress && withoutCause(progress),
    })),
    plan: plan && {
      version: plan.version,
      state: plan.state,
      online: plan.effects?.online,
      problems: plan.problems.map(failureOf),
    },
    rollout: rollout && {
      version: rollout.version,
      state: rollout.state,
      started_at: rollout.started_at,
      ended_at: rollout.ended_at,
      has_backup: rollout.backup !== null,
      is_canceled: rollout.canceled_by !== null,
      paused: rollout.paused && withoutCause(rollout.paused),
      failure: rollout.failure && failureOf(rollout.failure),
    },
  };
}

/** The messages of an update name the step first. They quote its cause after a colon or in parentheses. */
function withoutCause(message: string): string {
  return message.replace(/\s*(?::\s|[(\n]).*/s, '');
}

/** Keeps the known fields of the known types. Of an event with a message, it keeps only what identifies it. */
export function allowedEvents(events: readonly unknown[]): object[] {
  return events.flatMap((value): object[] => {
    const { data: event } = clusterEventSchema.safeParse(value);
    if (event === undefined) return [];
    if (!('message' in event)) return [event];
    const { type, id, time, member } = event;
    const names = event.type === 'feature' && { feature: event.feature, name: event.name };
    return [{ type, id, time, member, ...names }];
  });
}

const FRAMEWORK_METRICS = new Set<string>(Object.values(METRICS).map(({ name }) => name));
/** prom-client's default metrics, with the only labels that they have. */
const PROCESS_METRIC = /^(?:process|nodejs)_/;
const PROCESS_LABELS =
  /^(?:\{(?:(?:type|space|kind|le|version|major|minor|patch)="[\w.+]*",?)*\})?$/;

export function isAllowedMetric(name: string): boolean {
  return FRAMEWORK_METRICS.has(name) || PROCESS_METRIC.test(name);
}

/** Keeps the samples of the framework and of the process. An application's labels can hold any of its data. */
export function allowedMetrics(text: string): string {
  const lines = text.split('\n').filter((line) => {
    const [, name = '', labels = ''] = /^(?:# TYPE )?(\w+)(\{.*\})? \S+$/.exec(line) ?? [];
    if (PROCESS_METRIC.test(name)) return PROCESS_LABELS.test(labels);
    return [name, name.replace(/_(?:bucket|sum|count)$/, '')].some(isAllowedMetric);
  });
  return lines.map((line) => `${line}\n`).join('');
}
