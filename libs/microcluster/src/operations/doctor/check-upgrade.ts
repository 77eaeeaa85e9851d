/** Tells the operator the next step of a rolling upgrade: roll back, wait, or upgrade the remaining members. */
import { isDeepStrictEqual } from 'node:util';
import { describeSchema } from '../../database/tables/schema-versions.js';
import { inConsole, removalInConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { isAbsenceUncertain } from './member-results.js';
import {
  rolloutOf,
  upgradeOf,
  type Release,
  type Upgrade,
  type UpgradeMember,
} from './upgrade-state.js';
import { formatList, lacksQuorum, microctl } from './fact-queries.js';

const RUN_AGAIN = 'Wait, then run the doctor again';

export function checkUpgrade(facts: Facts): Finding[] {
  const steps = manualSteps(facts);
  const version = rolloutOf(facts);
  if (version === undefined) return steps;
  // A rollout takes these steps itself. Keep the critical findings, because other checks omit what they explain.
  const advice = 'Do not upgrade or roll back members manually';
  const offered = inConsole('open-updates', advice);
  const repair = `${advice}. Open the page Updates, or run: ${microctl(facts, 'update status')}`;
  const problem = `An update to ${version} is running`;
  return [
    ...steps
      .filter(({ severity }) => severity === 'critical')
      .map((it) => ({ ...it, repair, console: offered })),
    { severity: 'info', check: 'versions', member: '', problem, repair, console: offered },
  ];
}

function manualSteps(facts: Facts): Finding[] {
  const upgrade = upgradeOf(facts);
  if (upgrade === undefined) return [];
  const { upgraded, behind } = upgrade;
  const failed = upgraded.filter(({ activity }) => activity === 'failed');
  if (failed.length > 0) return [rollBack(upgrade, failed)];
  if (behind.length === 0) {
    return [progress('All members have the new release, and the database is being migrated')];
  }
  // The starting member's migrations may still fail, so no other member should be upgraded yet.
  const starting = upgraded.filter(({ activity }) => activity === 'starting');
  if (starting.length > 0) {
    return [progress(`The new release is starting on ${namesOf(starting)}`)];
  }
  return behind.map((member) => upgradeNext(facts, upgrade, member));
}

function rollBack({ upgraded, behind }: Upgrade, failed: readonly UpgradeMember[]): Finding {
  // Only the failed members have a record of the failure. Roll them back last, so that the advice stays the same after
  // each step.
  const order = [...upgraded.filter((member) => !failed.includes(member)), ...failed];
  const restart =
    order.length === 1
      ? 'restart its daemon'
      : 'restart their daemons one at a time, in this order';
  const others = behind.length === 0 ? '' : `. Do not upgrade ${namesOf(behind)}`;
  return {
    severity: 'critical',
    check: 'database',
    member: failed.length === 1 ? namesOf(failed) : '',
    problem:
      `The upgrade failed on ${namesOf(failed)}: a migration cannot be applied. The data is unchanged, and the ` +
      "daemon's log has the reason",
    repair: `Roll back: install the previous release on ${namesOf(order)}, and ${restart}${others}`,
    console: null,
  };
}

function progress(problem: string): Finding {
  return {
    severity: 'warning',
    check: 'versions',
    member: '',
    problem,
    repair: RUN_AGAIN,
    console: null,
  };
}

function upgradeNext(facts: Facts, { target, behind }: Upgrade, member: UpgradeMember): Finding {
  const { name, release, activity } = member;
  const isOutage = behind.every((candidate) => candidate.activity === 'down');
  const install = `On ${name}, install the new release and`;
  const advice =
    activity === 'down'
      ? `${install} start its daemon`
      : `${install} restart its daemon${behind.length > 1 ? '. Upgrade one member at a time' : ''}`;
  const mayBeLost = activity === 'down' && !lacksQuorum(facts) && !isAbsenceUncertain(facts);
  return {
    severity: isOutage ? 'critical' : 'warning',
    check: 'versions',
    member: name,
    problem: `The upgrade is waiting for ${name}, which has ${describeRelease(release, target)}`,
    repair: mayBeLost
      ? `${advice}; if the machine is lost: ${microctl(facts, `cluster remove ${name} --force`)}`
      : advice,
    console: mayBeLost
      ? removalInConsole(name, `${advice}. If the machine is lost, remove it`)
      : null,
  };
}

function describeRelease(release: Release, target: Release): string {
  if (isDeepStrictEqual(release, target)) return "an older version of a library's tables";
  if (release.internal === target.internal && release.external === target.external) {
    return `${release.extensions} of the new release's ${target.extensions} API extensions`;
  }
  return `${describeSchema(release)}; the new release has ${describeSchema(target)}`;
}

function namesOf(members: readonly UpgradeMember[]): string {
  return formatList(members.map(({ name }) => name));
}
