/** Reports the entities that do not match the database, once for all members that have them. */
import { formatList, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkEntities(facts: Facts): Finding[] {
  const reported = reportersOf(facts).flatMap(({ name, report }) =>
    (report.entity_mismatches ?? []).map((mismatch) => ({ ...mismatch, name })),
  );
  const repairs = new Map(reported.map(({ problem, repair }) => [problem, repair]));
  return [...repairs].map(([problem, repair]) => {
    const names = reported.filter((other) => other.problem === problem).map(({ name }) => name);
    return {
      severity: 'critical',
      check: 'schema',
      member: '',
      problem: `${problem} (on ${formatList(names.toSorted())})`,
      repair,
      console: null,
    };
  });
}
