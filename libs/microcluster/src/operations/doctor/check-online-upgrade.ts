/** Reports an online upgrade. The members serve throughout, so only a failed contract migration is a problem. */
import { inConsole } from './console-repair.js';
import { describePhase } from './describe-releases.js';
import { formatList } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { releaseStateOf, type ReleaseState } from './release-state.js';
import { rolloutOf } from './upgrade-state.js';

const PAGES = new Map([
  ['mixed', inConsole('open-updates')],
  ['contract-pending', inConsole('open-members')],
]);

export function checkOnlineUpgrade(facts: Facts): Finding[] {
  const state = releaseStateOf(facts);
  if (state === undefined || rolloutOf(facts) !== undefined) return [];
  const finding = { check: 'versions', member: '', problem: describePhase(state) };
  if (state.phase === 'contract-failed') {
    const [error] = state.members.flatMap(({ upgrade }) => upgrade?.contract_failure ?? []);
    const repair =
      "Fix the cause, which is in that member's log, or install a release with a corrected migration. A rollback is still possible";
    const summary = finding.problem;
    return [
      {
        ...finding,
        severity: 'warning',
        problem: `${summary}: ${error}`,
        summary,
        repair,
        console: inConsole('open-updates'),
      },
    ];
  }
  const repair = nextStep(state);
  const offered = PAGES.get(state.phase) ?? null;
  return repair === undefined ? [] : [{ ...finding, severity: 'info', repair, console: offered }];
}

function nextStep({ phase, members }: ReleaseState): string | undefined {
  const behind = members.filter(({ isBehind }) => isBehind).map(({ name }) => name);
  const upgraded = members.filter(({ isBehind }) => !isBehind);
  switch (phase) {
    case 'mixed':
      // Give no advice unless the new release serves, because it may be the reason why its members are down.
      if (!upgraded.some(({ activity }) => activity === 'serving')) return undefined;
      return (
        `To finish the upgrade, install the new release on ${formatList(behind)}. To roll back, install the previous ` +
        `release on ${formatList(upgraded.map(({ name }) => name))}. Restart one member at a time, while the others are online`
      );
    case 'rolled-back':
      return 'No action is needed. Keep the applied migrations unchanged in the next release';
    case 'contract-pending':
      return 'Start any member that is offline, or remove it if it is lost. A rollback is possible until the migration runs';
    default:
      return undefined;
  }
}
