/** Words the state of the releases once, for the status, the doctor, the console and `rolloutz`. Pure. */
import type { OverviewReleases, OverviewSchema } from '../../protocol/overview.js';
import { abbreviatedList, formatList } from './fact-queries.js';
import type { Facts } from './facts.js';
import {
  newestVersion,
  releaseStateOf,
  type ReleaseMember,
  type ReleaseState,
} from './release-state.js';
import { rolloutOf } from './upgrade-state.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';

export function releasesOf(facts: Facts): OverviewReleases | null {
  const state = releaseStateOf(facts);
  return state === undefined ? null : describeReleases(state, rolloutOf(facts) !== undefined);
}

export function describeReleases(state: ReleaseState, isRollout = false): OverviewReleases {
  const { phase, schemas, members } = state;
  const pending = describePending(schemas);
  // Releases may differ only in their API extensions.
  const canRollBack =
    schemas.some(allowsRollback) || members.some((it) => it.isBehind && it.activity === 'serving');
  return {
    state: phase,
    rollback_possible: canRollBack,
    schemas,
    missing_extensions: members.flatMap(({ name, missingExtensions: extensions }) =>
      extensions.length === 0 ? [] : [{ name, extensions }],
    ),
    details: [
      { label: 'Upgrade', text: describePhase(state, isRollout) },
      { label: 'Releases', text: describeMembers(state) },
      { label: 'Pending', text: pending === '' ? 'None' : pending },
      { label: 'Rollback', text: describeRollback(state) },
    ],
  };
}

/** @param isRollout omits why members wait, because the operator of an update file cannot act on that */
export function describePhase(
  { phase, schemas, members }: ReleaseState,
  isRollout = false,
): string {
  const names = (matches: (member: ReleaseMember) => boolean): string =>
    abbreviatedList(members.filter(matches).map(({ name }) => name));
  const behind = names(({ isBehind }) => isBehind);
  switch (phase) {
    case 'current':
      return 'All members have the migrations that the database has';
    case 'starting':
      return 'A member is starting with a new release';
    case 'mixed': {
      const hasContract = schemas.some(({ pending }) =>
        pending.some((it) => it.kind === 'contract'),
      );
      return `The members run different releases; ${hasContract ? 'a contract migration waits for the upgrade of' : 'the newest is not on'} ${behind}`;
    }
    case 'rolled-back': {
      const newer = schemas.filter((schema) => newestVersion(schema) < schema.applied);
      const applied = formatList(newer.map((schema) => migrations(schema, schema.applied)));
      return `The database has a newer schema than all members (${applied}), and they are compatible with it`;
    }
    case 'contract-pending': {
      const idle = names(({ activity }) => activity === 'down' || activity === 'starting');
      return `A contract migration runs as soon as all members serve${idle && `; it waits for ${idle}`}`;
    }
    case 'contract-failed':
      return `A contract migration failed on ${names(({ upgrade }) => upgrade?.contract_failure !== undefined)}; the members keep serving, and the leader retries it`;
    case 'waiting': {
      const [reason] = members.flatMap(({ upgrade }) => upgrade?.waiting_reason ?? []);
      return `The upgraded members wait for ${behind || 'the migrations'}${reason === undefined || isRollout ? '' : `, because ${reason}`}`;
    }
    case 'failed':
      return `A migration cannot be applied on ${names(({ activity }) => activity === 'failed')}`;
  }
}

/** Groups the members by release. It mentions a library only if its migrations differ from the database's. */
function describeMembers({ schemas, members }: ReleaseState): string {
  const shown = schemas.filter(
    (schema) => schema.feature === '' || schema.members.some((it) => it.version !== schema.applied),
  );
  const groups = new Map<string, string[]>();
  for (const { name, version, activity, missingExtensions } of members) {
    // The database learns of a release only after its dry run.
    const isRecorded = activity !== 'starting' && activity !== 'failed';
    const counts = shown.flatMap((schema) =>
      schema.members.filter((it) => it.name === name).map((it) => migrations(schema, it.version)),
    );
    const release = [
      ...(version === undefined ? [] : [version]),
      ...(isRecorded ? counts : [activity]),
      ...missingExtensions.map((extension) => `without the API extension "${extension}"`),
    ].join(', ');
    groups.set(release, [...(groups.get(release) ?? []), name]);
  }
  return [...groups].map(([release, names]) => `${abbreviatedList(names)} (${release})`).join('; ');
}

function describePending(schemas: readonly OverviewSchema[]): string {
  return schemas
    .flatMap(({ feature, pending }) =>
      pending.map(
        ({ version, name, kind }) =>
          `${name || `Migration ${version}`}${feature && ` of "${feature}"`}${kind === 'unknown' ? '' : ` (${kind})`}`,
      ),
    )
    .join(', ');
}

/** Names the releases that members have run before, and those that members still serve with. */
function describeRollback({ schemas, members }: ReleaseState): string {
  const earlier = earlierReleases(members);
  const newest = members.filter(({ isBehind }) => !isBehind).map(({ version }) => version);
  const targets = [
    ...members
      .filter((it) => it.isBehind && it.activity === 'serving')
      .map(({ version }) => (newest.includes(version) ? null : version)),
    ...earlier.filter(({ usable }) => usable).map(({ version }) => version),
  ];
  if (targets.length > 0) {
    const ends = schemas.some(({ pending }) => pending.some(({ kind }) => kind !== 'expand'));
    return `Possible to ${formatList(releaseNames(targets))}${ends ? ', until the pending migrations run' : ''}`;
  }
  const [last] = releaseNames(earlier.map(({ version }) => version));
  return last === undefined
    ? 'No earlier version is on record'
    : `Not possible, because ${last} lacks a migration or an API extension that the cluster now needs`;
}

/** The most recent first. An upgraded member has the longest history, so its order counts. */
function earlierReleases(members: readonly ReleaseMember[]): NonNullable<UpgradeReport['earlier']> {
  return members
    .map(({ upgrade, isBehind }) => ({ isBehind, history: upgrade?.earlier ?? [] }))
    .toSorted(
      (a, b) => Number(a.isBehind) - Number(b.isBehind) || b.history.length - a.history.length,
    )
    .flatMap(({ history }) => history.toReversed());
}

/** A release without a version of its own is named only if there is no other. */
function releaseNames(versions: readonly (string | null | undefined)[]): string[] {
  const known = [...new Set(versions.filter((version) => typeof version === 'string'))];
  return known.length === 0 && versions.length > 0 ? ['the previous release'] : known;
}

function allowsRollback(schema: OverviewSchema): boolean {
  return schema.oldest_compatible < schema.applied + schema.pending.length;
}

function migrations({ feature }: OverviewSchema, count: number): string {
  return `${count} migration${count === 1 ? '' : 's'}${feature && ` of "${feature}"`}`;
}
