/** Reports what the doctor checks of libraries have found, and features that only some members have. */
import { inConsole } from './console-repair.js';
import { formatList, reportersOf, type Reporter } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { rolloutOf, upgradeOf } from './upgrade-state.js';

export function checkFeatures(facts: Facts): Finding[] {
  const members = reportersOf(facts);
  return [
    ...members.flatMap((member) => findingsOf(member, members)),
    ...((rolloutOf(facts) ?? upgradeOf(facts)) === undefined ? missingFeatures(members) : []),
  ];
}

/** Members read the cluster's state at different moments, so each check's cluster findings come from one member. */
function findingsOf(member: Reporter, members: readonly Reporter[]): Finding[] {
  const firstToReport = (name: string): Reporter | undefined =>
    members.find(({ report }) =>
      report.findings?.some(({ check, scope }) => check === name && scope === 'cluster'),
    );
  return (member.report.findings ?? []).flatMap(({ scope, offline, ...fields }) => {
    // Only a summary is free of application data, and may become part of another finding.
    const finding = { ...fields, ...(fields.summary !== undefined && { offline }) };
    if (scope === 'member') return [{ ...finding, member: member.name }];
    return firstToReport(finding.check) === member ? [{ ...finding, member: '' }] : [];
  });
}

function missingFeatures(members: readonly Reporter[]): Finding[] {
  const features = new Set(members.flatMap(({ report }) => report.features ?? []));
  return members.flatMap(({ name, report }): Finding[] => {
    const missing = [...features].filter((feature) => !report.features?.includes(feature));
    if (missing.length === 0) return [];
    return [
      {
        severity: 'info',
        check: 'versions',
        member: name,
        problem: `${name} lacks features that other members have: ${formatList(missing)}`,
        repair: 'Install the same release on all members',
        console: inConsole('open-updates'),
      },
    ];
  });
}
