/** Derives the overview from the doctor's facts. Pure. */
import { sameAddress } from '../../protocol/address.js';
import { describeLag } from '../../protocol/lagging-node.js';
import type { Overview, OverviewMember, OverviewQuorum } from '../../protocol/overview.js';
import { isZeroTime } from '../../protocol/time.js';
import { awaitsRestore } from '../doctor/check-rebuild.js';
import { virtualAddressesOf } from '../doctor/check-virtual-address.js';
import { releasesOf } from '../doctor/describe-releases.js';
import {
  byName,
  formatList,
  isReachedByOthers,
  isResponding,
  isWitness,
  memberAt,
  membersOf,
  nameAt,
  nodesOf,
  quorumStatus,
  reportersOf,
} from '../doctor/fact-queries.js';
import type { Facts, MemberFacts } from '../doctor/facts.js';
import {
  currentCopies,
  failedChecksOf,
  isLate,
  lagOf,
  reliableVoters,
} from '../doctor/member-results.js';
import { releaseStateOf } from '../doctor/release-state.js';
import type { MemberReport } from '../doctor/report.js';
import { activityIn, upgradeOf } from '../doctor/upgrade-state.js';

/** What the overview still shows of a member that does not respond, by its name. */
export type KnownMembers = Readonly<
  Record<string, Pick<OverviewMember, 'version' | 'engine' | 'management_url'>>
>;

/** The overview without its problems, which depend on the caller. */
export type ClusterSummary = Omit<Overview, 'member' | 'problems'>;

const UNKNOWN = { version: null, engine: null, management_url: null };
const ALONE = '. No other member responds that could confirm this';

/** Takes the values from each member's response, keeps those of silent members, and forgets removed members. */
export function updateKnownMembers(previous: KnownMembers, facts: Facts): KnownMembers {
  const before = new Map(Object.entries(previous));
  const entries = membersOf(facts).map(({ name, response }) => {
    const known = before.get(name) ?? UNKNOWN;
    if (response.kind === 'no-report') {
      return [name, { ...known, version: response.version || known.version }] as const;
    }
    if (response.kind !== 'report') return [name, known] as const;
    const { version, engine, database_process: process } = response.report;
    const current = {
      version,
      engine: process?.library ?? (engine || known.engine),
      management_url: response.report.management_url ?? null,
    };
    return [name, current] as const;
  });
  return Object.fromEntries(entries);
}

export function summarize(facts: Facts, known: KnownMembers): ClusterSummary {
  const members = membersOf(facts)
    .map((member) => describeMember(facts, member, known[member.name] ?? UNKNOWN))
    .toSorted(byName);
  const leader = leaderOf(facts);
  const quorum = quorumOf(facts, members, leader);
  return {
    time: facts.now.toISOString(),
    initialized: facts.self !== undefined,
    ...(awaitsRestore(facts) && { awaits_restore: true }),
    leader: leader !== undefined && quorum.has_quorum ? nameAt(facts, leader) : null,
    quorum,
    members,
    database: databaseOf(facts, members),
    copies: currentCopies(facts).toSorted(),
    upgrade: progressOf(facts),
    releases: releasesOf(facts),
    virtual_addresses: virtualAddressesOf(facts),
  };
}

function progressOf(facts: Facts): Overview['upgrade'] {
  const upgrade = upgradeOf(facts);
  if (upgrade !== undefined) {
    return {
      members: [...upgrade.upgraded, ...upgrade.behind].toSorted(byName).map((member) => ({
        name: member.name,
        upgraded: upgrade.upgraded.includes(member),
        activity: member.activity,
      })),
    };
  }
  const state = releaseStateOf(facts);
  if (state === undefined || state.phase === 'current' || state.phase === 'rolled-back')
    return null;
  return {
    members: state.members.map(({ name, isBehind, activity }) => ({
      name,
      upgraded: !isBehind,
      activity,
    })),
  };
}

/** A spare has no copy of the database, so its memory sets no limit. */
function databaseOf(
  facts: Facts,
  members: readonly OverviewMember[],
): NonNullable<Overview['database']> {
  const reports = reportersOf(facts).map(({ report }) => report);
  const sizes = reports.flatMap((report) => report.database_size ?? []);
  const limits = reports
    .filter((report) => members.some(({ name, role }) => name === report.name && role !== 'spare'))
    .flatMap(({ memory }) => memory?.database_limit || []);
  return {
    size: sizes.length === 0 ? null : Math.max(...sizes),
    limit: limits.length === 0 ? null : Math.min(...limits),
  };
}

/** The address of a leader that some member has just talked to, unless that leader is known to have failed. */
function leaderOf(facts: Facts): string | undefined {
  const hasFailed = (address: string) => {
    const member = memberAt(facts, address);
    return member === undefined || !(canVote(member) || isReachedByOthers(member));
  };
  return reportersOf(facts)
    .map(({ report }) => report.leader)
    .find((address) => address !== '' && !hasFailed(address));
}

function quorumOf(
  facts: Facts,
  members: readonly OverviewMember[],
  leader: string | undefined,
): OverviewQuorum {
  const { voters = [], needed = 0 } = quorumStatus(facts) ?? {};
  const online = voters.filter(({ address }) => {
    const member = memberAt(facts, address);
    return member !== undefined && canVote(member);
  }).length;
  const hasQuorum = leader !== undefined && needed > 0 && online >= needed;
  // Only the leader knows which voters store its entries.
  const leading = memberAt(facts, leader ?? '');
  const reliable = leading && canVote(leading) ? reliableVoters(facts).filter(canVote).length : 0;
  return {
    members: members.length,
    online: members.filter(({ status }) => status === 'online').length,
    voters: voters.length,
    voters_online: online,
    needed,
    has_quorum: hasQuorum,
    tolerated: hasQuorum ? Math.max(0, reliable - needed) : 0,
  };
}

/** A member that waits for an upgrade votes. A daemon whose database process hangs does not. */
function canVote({ response, summary }: MemberFacts): boolean {
  // Accept either of the two checks, because one may time out on a busy machine.
  if (response.kind === 'report' && response.report.node_responds) return true;
  const responds = response.kind === 'report' || response.kind === 'no-report';
  return responds && summary?.node_responds === true;
}

function describeMember(
  facts: Facts,
  member: MemberFacts,
  known: KnownMembers[string],
): OverviewMember {
  const { name, address, response } = member;
  const report = response.kind === 'report' ? response.report : undefined;
  const isHere = (other: { readonly address: string }) => sameAddress(other.address, address);
  const row = facts.table?.find(isHere);
  const node = (nodesOf(facts) ?? facts.lastNodes).find(isHere);
  const memory = report?.memory;
  const heartbeat = row?.last_heartbeat;
  return {
    name,
    address,
    role: node?.role ?? row?.role ?? '',
    ...(isWitness(facts, member) && { witness: true }),
    ...stateOf(facts, member),
    ...known,
    schema_version: (report ?? row)?.schema_external_version ?? null,
    last_heartbeat:
      heartbeat === undefined || isZeroTime(heartbeat) ? null : heartbeat.toISOString(),
    disk: report?.disk_total ? { free: report.disk_free, total: report.disk_total } : null,
    memory: memory ? { used: memory.used, available: memory.available, total: memory.total } : null,
    certificate_expires_at: earliestExpiry(report?.certificates ?? []),
  };
}

/** Adds the member's results to its status. The reasons of readiness checks may contain application data. */
function stateOf(
  facts: Facts,
  member: MemberFacts,
): Pick<OverviewMember, 'status' | 'detail' | 'condition' | 'lag' | 'running_hooks'> {
  const { status, detail } = statusOf(facts, member);
  if (status === 'offline') return { status, detail };
  const lag = lagOf(facts, member);
  const hooks = member.summary?.running_hooks;
  const failed = failedChecksOf(facts, member).map(({ name }) => name);
  const conditions = Object.entries({
    'not-ready': failed.length > 0 && `Failing readiness checks: ${failed.join(', ')}`,
    behind: lag && `It ${describeLag(lag)}`,
    slow: isLate(member) && 'Its report timed out',
  }).flatMap(([name, text]) => (text ? { name, text } : []));
  return {
    status,
    detail: [detail, ...conditions.map(({ text }) => text), describeHooks(hooks ?? [])]
      .filter(Boolean)
      .join('. '),
    ...(status === 'online' && conditions[0] && { condition: conditions[0].name }),
    ...(hooks && { running_hooks: hooks }),
    ...(lag && {
      lag: {
        ms: lag.lag_ms,
        missing_bytes: lag.missing_bytes,
        loading_snapshot: lag.loading_snapshot,
      },
    }),
  };
}

function statusOf(facts: Facts, member: MemberFacts): Pick<OverviewMember, 'status' | 'detail'> {
  const { response, summary, reachedBy = [] } = member;
  if (response.kind === 'forbidden') {
    return { status: 'unreachable', detail: 'It is running, but does not trust this member' };
  }
  if (response.kind === 'unreachable' || response.kind === 'skipped') {
    return isReachedByOthers(member)
      ? {
          status: 'unreachable',
          detail: `This member cannot reach it, but ${formatList(reachedBy)} can`,
        }
      : { status: 'offline', detail: `${response.reason}${isAlone(facts) ? ALONE : ''}` };
  }
  const database = response.kind === 'report' ? response.report : summary;
  if (database?.database_open !== true) {
    const detail = database?.database_status ?? '';
    const isWaiting = ['waiting', 'failed'].includes(activityIn(detail));
    return { status: isWaiting ? 'waiting' : 'starting', detail };
  }
  return canVote(member)
    ? { status: 'online', detail: '' }
    : { status: 'starting', detail: 'Its database process does not respond' };
}

/** Whether no other member responds. The local member then cannot tell their failure from its own isolation. */
function isAlone({ members }: Facts): boolean {
  return members.filter(isResponding).length === 1;
}

function earliestExpiry(certificates: MemberReport['certificates']): string | null {
  const times = certificates
    .filter(({ fingerprint }) => fingerprint !== '')
    .map(({ not_after: expiry }) => expiry.getTime());
  return times.length === 0 ? null : new Date(Math.min(...times)).toISOString();
}

/** A sentence about one member, without a final period. It is empty if no hook is running. */
function describeHooks(hooks: readonly string[]): string {
  if (hooks.length === 0) return '';
  return `It is running the ${hooks.join(' and ')} ${hooks.length === 1 ? 'hook' : 'hooks'}`;
}
