/** Gives the doctor's findings an identity and a start time, and decides what a viewer may read. Pure. */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import type { Problem } from '../../protocol/overview.js';
import { describeFix } from '../doctor/apply-fix.js';
import { diagnose } from '../doctor/diagnose.js';
import { nodesOf, reportersOf } from '../doctor/fact-queries.js';
import type { Facts } from '../doctor/facts.js';
import type { Finding, Fix } from '../doctor/finding.js';
import { CHECK_FAILED } from '../doctor/report.js';

/** A finding with an ID that does not change while the problem lasts. */
export interface IdentifiedFinding extends Finding {
  readonly id: string;
  /** Whether a library's check wrote the text, which may then contain application data. */
  readonly isFromLibrary: boolean;
}

/** When each problem was first seen, by its ID. */
export type ProblemStarts = Readonly<
  Record<string, { readonly since: string; readonly member: string; readonly check: string }>
>;

/** These checks need no report from the affected member, so a missing finding always means that it is resolved. */
const CHECKS_WITHOUT_REPORT = new Set(['daemon', 'address', 'database', 'quorum']);

/** Diagnoses the facts, and identifies each finding. */
export function identifiedFindings(facts: Facts): IdentifiedFinding[] {
  const libraryTexts = new Set(
    reportersOf(facts).flatMap(
      ({ report }) => report.findings?.map(({ problem }) => problem) ?? [],
    ),
  );
  const counts = new Map<string, number>();
  return diagnose(facts).map((finding) => {
    const key = JSON.stringify([finding.check, finding.member, subjectOf(finding)]);
    const count = counts.get(key) ?? 0;
    counts.set(key, count + 1);
    const isFromLibrary = libraryTexts.has(finding.problem);
    return { ...finding, id: digest(`${key}${count}`), isFromLibrary };
  });
}

/** A finding states its subject first. Reasons follow a colon, a semicolon or a parenthesis, and they may change. */
function subjectOf({ problem, summary }: Finding): string {
  const [subject = ''] = problem.split(/[:;] | \(/, 1);
  return summary ?? subject.replaceAll(/(?<= )\d+(?:\.\d+)?(?=[ %]|$)/g, '#');
}

/**
 * Records the start of new problems, and forgets resolved ones. A problem that could not be checked is not resolved: a
 * full disk is as old as before when its member returns.
 */
export function updateStarts(
  previous: ProblemStarts,
  findings: readonly IdentifiedFinding[],
  facts: Facts,
): ProblemStarts {
  const hasLeader = nodesOf(facts) !== undefined;
  const isSilent = (name: string) =>
    facts.members.some((member) => member.name === name && member.response.kind !== 'report');
  const hasFailed = (check: string) =>
    findings.some((finding) => finding.check === check && finding.summary === CHECK_FAILED);
  const unchecked = Object.entries(previous).filter(
    ([, { check, member }]) =>
      facts.self !== undefined &&
      !CHECKS_WITHOUT_REPORT.has(check) &&
      (!hasLeader || isSilent(member) || hasFailed(check)),
  );
  const current = findings.map(({ id, member, check }) => {
    const known = previous[id];
    // Discard a start in the future, which is from before a correction of the clock.
    const isValid = known !== undefined && new Date(known.since) <= facts.now;
    return [id, isValid ? known : { since: facts.now.toISOString(), member, check }] as const;
  });
  return Object.fromEntries([...unchecked, ...current]);
}

/** The starts according to the other members, for a member that has not observed them. Ages need no common clock. */
export function startsKnownToOthers(
  findings: readonly IdentifiedFinding[],
  facts: Facts,
): ProblemStarts {
  const entries = findings.flatMap(({ id, member, check }) => {
    const ages = reportersOf(facts).flatMap(({ report }) => report.problem_ages_ms?.[id] ?? []);
    if (ages.length === 0) return [];
    const since = new Date(facts.now.getTime() - Math.max(...ages)).toISOString();
    return [[id, { since, member, check }] as const];
  });
  return Object.fromEntries(entries);
}

/** @param mayReadData whether the caller may read application data */
export function problemOf(
  finding: IdentifiedFinding,
  since: string,
  mayReadData: boolean,
): Problem {
  const { id, severity, check, member, fix } = finding;
  const mayHaveData = finding.isFromLibrary || finding.summary !== undefined;
  const shown = mayHaveData && !mayReadData ? withheld(finding) : finding;
  return {
    id,
    severity,
    check,
    member,
    problem: shown.problem,
    repair: shown.repair,
    console: shown.console ?? null,
    since,
    fix: fix ? { id: fixId(fix), description: describeFix(fix), scope: scopeOfFix(fix) } : null,
  };
}

function withheld(finding: Finding): Pick<Finding, 'problem' | 'repair' | 'console'> {
  const { check, summary } = finding;
  if (summary !== undefined) return { ...finding, problem: summary };
  return {
    problem: `The check "${check}" has found a problem`,
    repair:
      'Its text may contain application data. To read it, use the scope data:read, or run: microctl doctor',
  };
}

/** Covers everything that the fix does, so that an ID never stands for another action than the operator has seen. */
export function fixId(fix: Fix): string {
  // Use only the file's name, because `microctl` may spell the state directory differently, for example through a link.
  return digest(
    JSON.stringify(fix.kind === 'restrict-key' ? { ...fix, path: basename(fix.path) } : fix),
  );
}

export function scopeOfFix({ kind }: Fix): 'certificates' | 'members' {
  return kind === 'restrict-key' ? 'certificates' : 'members';
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
