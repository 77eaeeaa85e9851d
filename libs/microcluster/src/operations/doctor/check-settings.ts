/** Reports each daemon's settings that have no effect. */
import { reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkSettings(facts: Facts): Finding[] {
  const daemons = facts.self === undefined ? [{ name: '', report: facts }] : reportersOf(facts);
  return daemons.flatMap(({ name, report: { settings = [] } }) =>
    settings.map(({ severity, problem, repair }) => ({
      severity,
      check: 'settings',
      member: name,
      problem,
      repair,
      console: null,
    })),
  );
}
