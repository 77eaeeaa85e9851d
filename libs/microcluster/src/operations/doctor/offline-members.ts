/** Gives a dead member one finding, which also states the warnings that its absence causes. Pure. */
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

/** A warning stays separate unless all of its `offline` members have the finding that they do not respond. */
export function mergeIntoOfflineMembers(facts: Facts, findings: readonly Finding[]): Finding[] {
  const isSilent = (name: string): boolean =>
    facts.members.some((it) => it.name === name && it.response.kind === 'unreachable');
  const causes = findings.filter(
    ({ severity, check, member }) =>
      severity === 'warning' && check === 'daemon' && isSilent(member),
  );
  const consequences = findings.filter(
    ({ severity, offline = [] }) =>
      severity === 'warning' &&
      offline.length > 0 &&
      offline.every((name) => causes.some(({ member }) => member === name)),
  );
  return findings
    .filter((finding) => !consequences.includes(finding))
    .map((finding) => {
      const { offline: _offline, ...fields } = finding;
      if (!causes.includes(finding)) return fields;
      const texts = consequences
        .filter(({ offline }) => offline?.includes(finding.member))
        .map(({ summary, problem }) => summary ?? problem);
      return { ...fields, problem: [finding.problem, ...texts].join('. ') };
    });
}
