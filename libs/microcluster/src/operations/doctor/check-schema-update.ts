/** Reports the members that wait before they run their `SCHEMA_UPDATE` program. */
import { inConsole } from './console-repair.js';
import { reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkSchemaUpdate(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap(({ name, report: { schema_update: deferral } }): Finding[] => {
    if (deferral === undefined) return [];
    return [
      {
        severity: deferral.overdue ? 'warning' : 'info',
        check: 'versions',
        member: name,
        problem: `The automatic upgrade of ${name} is waiting: ${deferral.reason}`,
        repair: deferral.overdue
          ? `Repair the member that ${name} waits for, finish its upgrade, or remove it if it is lost`
          : `Wait until ${name} runs its SCHEMA_UPDATE program`,
        console: deferral.overdue ? inConsole('open-members') : null,
      },
    ];
  });
}
