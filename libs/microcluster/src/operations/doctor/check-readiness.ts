/** Reports every failing readiness check, unless another finding already states its cause. */
import { REBUILD_CHECK } from '../../protocol/rebuild.js';
import { isUp, isWitness, membersOf } from './fact-queries.js';
import type { Facts, MemberFacts } from './facts.js';
import type { Finding } from './finding.js';
import { failedChecksOf } from './member-results.js';
import type { FailedCheck } from './report.js';

/** For a readiness check of the framework, the doctor's checks whose critical findings explain its failure. */
const CAUSES = new Map<string, readonly string[]>([
  ['leader', ['quorum', 'address']],
  ['query', ['quorum', 'address', 'database']],
  ['disk', ['disk']],
  ['listener', ['address']],
  ['certificates', ['certificates', 'clocks', 'disk']],
]);

/** @param known the findings of all other checks */
export function checkReadiness(facts: Facts, known: readonly Finding[]): Finding[] {
  const severity = membersOf(facts).some((it) => mayServe(facts, it)) ? 'warning' : 'critical';
  return facts.members.flatMap((member) => {
    const { name } = member;
    const failed = failedChecksOf(facts, member);
    const lacksLeader = failed.some((check) => check.name === 'leader' && !check.custom);
    return failed
      .filter((check) => check.custom || check.name !== 'query' || !lacksLeader)
      .filter((check) => !known.some((finding) => explains(finding, name, check)))
      .map((check): Finding => {
        const summary = `${name} is not ready, because its check "${check.name}" fails`;
        return {
          severity,
          check: 'readiness',
          member: name,
          problem: `${summary}: ${check.reason}`,
          repair: repairOf(name, check),
          console: null,
          ...(check.custom && { summary }),
        };
      });
  });
}

/** Whether the member runs the application, and is not known to be down or to fail a readiness check. */
export function mayServe(facts: Facts, member: MemberFacts): boolean {
  const mayRun = isUp(facts, member) || member.response.kind === 'skipped';
  return mayRun && !isWitness(facts, member) && failedChecksOf(facts, member).length === 0;
}

function explains(finding: Finding, member: string, { name, custom }: FailedCheck): boolean {
  const { severity, check } = finding;
  // A `@DoctorCheck()` of the same name has the better repair, and so has formation.
  if (custom || name === 'formation') {
    return check === name && finding.member === member && severity !== 'info';
  }
  if (name === REBUILD_CHECK) return check === name;
  const isRelated = [member, ''].includes(finding.member) && CAUSES.get(name)?.includes(check);
  return isRelated === true && severity === 'critical';
}

function repairOf(member: string, { name, custom }: FailedCheck): string {
  if (custom) return `On ${member}, repair what the check "${name}" of the application tests`;
  return name === 'leader' || name === 'query'
    ? `Check the network between ${member} and the leader, and the load on both`
    : `If this persists, read the daemon's log on ${member}`;
}
