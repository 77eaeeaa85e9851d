/** Derives which members run which release, what is pending, and how far a rollback can go. Pure. */
import type { OverviewSchema } from '../../protocol/overview.js';
import { byName, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';
import { upgradeMembers, upgradeOf, type Upgrade, type UpgradeMember } from './upgrade-state.js';

/** docs/reference/status.md defines them. */
export type ReleasePhase =
  | 'current'
  | 'starting'
  | 'mixed'
  | 'rolled-back'
  | 'contract-pending'
  | 'contract-failed'
  | 'waiting'
  | 'failed';

interface ObservedMember extends Pick<UpgradeMember, 'name' | 'activity'> {
  readonly version?: string | undefined;
  readonly extensions?: readonly string[] | undefined;
  readonly upgrade?: UpgradeReport | undefined;
}

export interface ReleaseMember extends ObservedMember {
  /** The API extensions that only other members have. */
  readonly missingExtensions: readonly string[];
  readonly isBehind: boolean;
}

export interface ReleaseState {
  readonly phase: ReleasePhase;
  readonly schemas: readonly OverviewSchema[];
  /** Sorted by name. */
  readonly members: readonly ReleaseMember[];
}

/** `undefined` without a leader, and if no member has reported its migrations. */
export function releaseStateOf(facts: Facts): ReleaseState | undefined {
  const reporters = reportersOf(facts);
  const members = upgradeMembers(facts).map(({ name, activity }): ObservedMember => {
    const report = reporters.find((reporter) => reporter.name === name)?.report;
    const { extensions } = report ?? facts.table?.find((row) => row.name === name) ?? {};
    return { name, activity, extensions, version: report?.version, upgrade: report?.upgrade };
  });
  return derive(members, upgradeOf(facts));
}

/** The state as far as the member `self` knows it without the other members' reports. */
export function localReleaseState(self: string, upgrade: UpgradeReport): ReleaseState | undefined {
  const activity = upgrade.waiting_reason === undefined ? 'unknown' : 'waiting';
  return derive(
    (upgrade.schemas[0]?.members ?? []).map(({ name }) =>
      name === self ? { name, activity, upgrade } : { name, activity: 'unknown' },
    ),
  );
}

/** The number of migrations in the newest release that a member has. */
export function newestVersion({ members }: Pick<OverviewSchema, 'members'>): number {
  return Math.max(0, ...members.map(({ version }) => version));
}

/** @param blocking the upgrade, if its members do not serve yet */
function derive(observed: readonly ObservedMember[], blocking?: Upgrade): ReleaseState | undefined {
  const schemas = mergeSchemas(observed.flatMap(({ upgrade }) => upgrade?.schemas ?? []));
  if (schemas.length === 0) return undefined;
  const older = [
    ...schemas.flatMap((schema) =>
      schema.members.filter(({ version }) => version < newestVersion(schema)),
    ),
    ...(blocking?.behind ?? []),
  ];
  const allExtensions = [...new Set(observed.flatMap(({ extensions = [] }) => extensions))];
  const members = observed.toSorted(byName).map((member): ReleaseMember => {
    const { extensions = allExtensions } = member;
    const missingExtensions = allExtensions.filter((name) => !extensions.includes(name));
    const isBehind = missingExtensions.length > 0 || older.some(({ name }) => name === member.name);
    return { ...member, missingExtensions, isBehind };
  });
  return { phase: phaseOf(schemas, members, blocking !== undefined), schemas, members };
}

function phaseOf(
  schemas: readonly OverviewSchema[],
  members: readonly ReleaseMember[],
  isBlocking: boolean,
): ReleasePhase {
  if (members.some(({ activity }) => activity === 'failed')) return 'failed';
  if (members.some(({ activity }) => activity === 'waiting')) return 'waiting';
  if (isBlocking) return 'starting';
  const pending = schemas.flatMap((schema) => schema.pending);
  if (
    pending.length > 0 &&
    members.some(({ upgrade }) => upgrade?.contract_failure !== undefined)
  ) {
    return 'contract-failed';
  }
  if (members.some(({ isBehind }) => isBehind)) return 'mixed';
  if (pending.some(({ kind }) => kind === 'contract')) return 'contract-pending';
  return schemas.some((schema) => newestVersion(schema) < schema.applied)
    ? 'rolled-back'
    : 'current';
}

/** Members read the database at different moments, and each knows only the migrations of its own release. */
function mergeSchemas(reported: readonly OverviewSchema[]): OverviewSchema[] {
  return [...new Set(reported.map(({ feature }) => feature))].toSorted().map((feature) => {
    const views = reported.filter((schema) => schema.feature === feature);
    const latest = views.reduce((a, b) => (b.applied > a.applied ? b : a));
    const known = views.flatMap(({ pending }) => pending);
    const last = Math.max(newestVersion(latest), ...known.map(({ version }) => version));
    const pending = Array.from({ length: last - latest.applied }, (_, index) => {
      const version = latest.applied + index + 1;
      return known.find((it) => it.version === version) ?? { version, name: '', kind: 'unknown' };
    });
    return { ...latest, members: latest.members.toSorted(byName), pending };
  });
}
