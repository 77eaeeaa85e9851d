/** Reports whom the local machine waits for during formation, and what it has found when it contacted the founders. */
import { capitalize } from '../../errors/hints.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkFormation({ formation = [], self }: Facts): Finding[] {
  return formation.map(({ severity, problem, repair }) => ({
    severity,
    check: 'formation',
    member: self?.name ?? '',
    problem,
    repair: repair === '' ? "If this persists, read the daemon's log" : capitalize(repair),
    console: null,
  }));
}
