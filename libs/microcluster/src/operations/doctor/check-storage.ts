/** Checks that each member can store entries, and reports damage to its copy of the database. */
import type { ConsoleRepair } from '../../protocol/overview.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { causeOf } from '../../state/repair-cause.js';
import { inConsole } from './console-repair.js';
import { microctl, reportersOf, type Reporter } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding, Severity } from './finding.js';

/** A repair is a warning for a day, and is mentioned for a month. */
const DAY_SECONDS = 86_400;
const MONTH_SECONDS = 30 * DAY_SECONDS;

export function checkStorage(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap((reporter) => findingsOf(facts, reporter));
}

function findingsOf(facts: Facts, { name, report }: Reporter): Finding[] {
  const { failure, pending_repair: pending, unrepaired, last_repair: last } = report.storage ?? {};
  const latest = pending ?? last;
  const isOutdated = latest !== undefined && causeOf(latest).kind === 'outdated';
  const checkDisk =
    failure === undefined && unrepaired === undefined && isOutdated
      ? `Give ${name} as much disk space as the other members have`
      : `On ${name}, check the disk and the kernel's log`;
  const findings: Finding[] = [];
  const add = (
    severity: Severity,
    problem: string,
    repair: string,
    offered: ConsoleRepair | null,
  ): void =>
    void findings.push({
      severity,
      check: 'disk',
      member: name,
      problem,
      repair,
      console: offered,
    });
  if (pending !== undefined) {
    add(
      'critical',
      `The database of ${name} is damaged: ${pending.damage}`,
      pending.obstacle === undefined
        ? `Wait while ${name} repairs itself. ${checkDisk}`
        : `${name} cannot repair itself yet, because ${pending.obstacle}`,
      null,
    );
  } else if (failure !== undefined) {
    add(
      'critical',
      `${name} cannot store entries: ${failure}`,
      `${checkDisk}. The member returns when its file system accepts writes again. Until then it does not count ` +
        'toward the quorum, so do not stop another voter',
      null,
    );
  }
  if (unrepaired !== undefined) {
    add(
      'critical',
      `The database of ${name} has failed its verification: ${unrepaired}`,
      `Take a backup. ${checkDisk}. With all voters online, run: ${microctl(facts, 'database verify')}`,
      inConsole('open-backups'),
    );
  }
  if (last !== undefined && last.seconds_ago < MONTH_SECONDS) {
    add(
      last.seconds_ago < DAY_SECONDS ? 'warning' : 'info',
      `${name} repaired its database ${Math.floor(last.seconds_ago / 3_600)} h ago: ${last.damage}`,
      `${checkDisk}. Then delete ${STATE_LAYOUT.repairs.name} and any database/damaged.* in its state directory`,
      null,
    );
  }
  return findings;
}
