/** Lists the engine of each member, and checks whether its database process makes progress. */
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import type { MemberReport } from './report.js';
import { reportersOf } from './fact-queries.js';

type DatabaseProcess = NonNullable<MemberReport['database_process']>;

/** Longer than an election timeout, so that the other members have noticed it too. */
const STALLED_SECONDS = 5;
/** How long a restart stays a warning. */
const RECENT_SECONDS = 3_600;
const REPORT_ENGINE_BUG =
  'This indicates a bug in the engine. Report it with the log and the statements that ran before it';

/** The engine of one member. */
export interface MemberEngine {
  readonly member: string;
  /** For example `libdqlite 1.18.7 (pinned)`, or `sqlite` for the embedded engine. */
  readonly engine: string;
}

/** The engines of the members that have reported one. */
export function enginesOf(facts: Facts): MemberEngine[] {
  return reportersOf(facts)
    .map(({ name, report }) => ({
      member: name,
      engine: report.database_process?.library ?? report.engine,
    }))
    .filter(({ engine }) => engine !== '');
}

export function checkStalls(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap(({ name, report: { database_process: process } }) =>
    process === undefined ? [] : stall(name, process),
  );
}

function stall(member: string, process: DatabaseProcess): Finding[] {
  const { unresponsive_seconds: unresponsiveSeconds, seconds_since_stall_restart: ago } = process;
  const { not_applying_seconds: notApplyingSeconds } = process;
  const cause = `On ${member}, check for a statement that never finishes, a slow disk, or a stopped process`;
  const about = { check: 'database', member } as const;
  if (unresponsiveSeconds >= STALLED_SECONDS) {
    const problem = `The database process of ${member} has not responded for ${unresponsiveSeconds} s`;
    const repair = `The daemon restarts it after timeouts.stall. ${cause}`;
    return [{ severity: 'critical', ...about, problem, repair, console: null }];
  }
  if (notApplyingSeconds >= STALLED_SECONDS) {
    const problem = `The leader ${member} has not applied a committed entry for ${notApplyingSeconds} s, so no write can complete`;
    const repair = `The daemon restarts its database process after timeouts.stall. ${REPORT_ENGINE_BUG}`;
    return [{ severity: 'critical', ...about, problem, repair, console: null }];
  }
  if (process.stall_restarts === 0) return [];
  const [reason, repair] =
    process.last_stall_cause === 'not-applying'
      ? ['had stopped applying committed entries', REPORT_ENGINE_BUG]
      : ['did not respond', cause];
  const problem = `The database process of ${member} was restarted ${ago} s ago because it ${reason}`;
  return [
    {
      severity: ago < RECENT_SECONDS ? 'warning' : 'info',
      ...about,
      problem,
      repair,
      console: null,
    },
  ];
}
