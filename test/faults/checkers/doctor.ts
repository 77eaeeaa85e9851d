/** Compares what the doctor and the overview say with what the cluster does. */
import type { Diagnosis, Examination, Finding, Recovery } from '../history/doctor.js';
import { LIMITS_MS } from './layout.js';
import type { Verdict, Violation } from './violation.js';

export interface DoctorHistory {
  readonly examinations: readonly Examination[];
  readonly recoveries: readonly Recovery[];
  /** Whether a check without any case is a violation. Otherwise it is undecided. */
  readonly requiresEveryCheck: boolean;
}

/** The lasting clock skew and the services' workloads cause warnings of these checks at any time. */
const BACKGROUND_CHECKS = new Set([
  'clocks',
  'queue',
  'schedule',
  'locks',
  'changes',
  'changes-cleanup',
]);

export function checkDoctor(history: DoctorHistory): Verdict {
  const { examinations, recoveries, requiresEveryCheck } = history;
  const cases = {
    'faults with a member that cannot write': examinations.filter(
      ({ failedWriters }) => failedWriters.length > 0,
    ).length,
    'faults with a partly reachable member': examinations.filter(({ reached }) =>
      reached.some(({ notBy }) => notBy.length > 0),
    ).length,
    'voters killed': examinations.filter(({ kill }) => kill !== undefined).length,
    recoveries: recoveries.length,
  };
  const untested = Object.entries(cases).flatMap(([name, count]) => (count === 0 ? [name] : []));
  const violations = [
    ...examinations.flatMap(missingDiagnoses),
    ...examinations.flatMap(missingFindings),
    ...examinations.flatMap(wrongRemovals),
    ...examinations.flatMap(wrongTolerance),
    ...recoveries.flatMap(remainingFindings),
  ];
  if (requiresEveryCheck && untested.length > 0) {
    const evidence = untested.map((name) => `no ${name}`);
    violations.push({ what: 'the run did not exercise every check of the doctor', evidence });
  }
  return { violations, undecided: untested, figures: cases };
}

/** Whether the member has responded without a critical finding. */
export function isRecovered({ findings, failure }: Diagnosis): boolean {
  return failure === undefined && findings.every(({ severity }) => severity !== 'critical');
}

/** The overview needs the daemon, but the command must work without it. */
function missingDiagnoses(examination: Examination): Violation[] {
  const failed = examination.during.filter(
    ({ source, failure }) => source === 'command' && failure !== undefined,
  );
  return violation('the doctor gave no diagnosis', examination, failed.flatMap(describeDiagnosis));
}

function missingFindings(examination: Examination): Violation[] {
  const { before, during, failedWriters } = examination;
  const unaware = during.filter(({ observer, findings, failure }) => {
    const earlier = before.filter((it) => it.observer === observer).flatMap((it) => it.findings);
    return failure === undefined && !findings.some((it) => isCausedByFault(it, earlier));
  });
  if (failedWriters.length === 0 || unaware.length === 0) return [];
  return violation('a member could not write, but the doctor found nothing new', examination, [
    ...failedWriters.map(({ member, failure }) => `${member} could not write: ${failure}`),
    ...unaware.flatMap(describeDiagnosis),
  ]);
}

function isCausedByFault(finding: Finding, earlier: readonly Finding[]): boolean {
  const { severity, check } = finding;
  if (severity === 'info' || (severity === 'warning' && BACKGROUND_CHECKS.has(check))) return false;
  return !earlier.map(identityOf).includes(identityOf(finding));
}

/** A finding states its subject first. Its numbers and reasons change while the problem stays the same. */
function identityOf({ severity, check, member, problem }: Finding): string {
  const [subject = ''] = problem.split(/[:;] | \(/, 1);
  return JSON.stringify([severity, check, member, subject.replaceAll(/\b\d[\d.]*/g, '#')]);
}

function wrongRemovals(examination: Examination): Violation[] {
  const evidence = examination.reached.flatMap(({ member, by }) =>
    examination.during.flatMap(({ source, observer, findings }) =>
      findings
        .filter((finding) => advisesRemoving(finding, member))
        .map(
          ({ repair }) =>
            `${member} is reached by ${by.join(', ')}; ${source} on ${observer}: ${repair}`,
        ),
    ),
  );
  return violation('the doctor advised removing a reachable member', examination, evidence);
}

function advisesRemoving({ member, problem, repair }: Finding, name: string): boolean {
  const targets = [...repair.matchAll(/\bremove (\w+)/gi)].map(([, target]) => target);
  if (targets.includes(name)) return true;
  // The operator applies a placeholder to the members that the finding is about. A path names no member.
  const subjects = member === '' ? `${problem} ${repair}`.split(/[^\w/]+/) : [member];
  return targets.some((it) => it === 'NAME' || it === 'it') && subjects.includes(name);
}

function wrongTolerance(examination: Examination): Violation[] {
  const { kill } = examination;
  if (kill === undefined || (kill.failure === undefined && kill.waitedMs <= LIMITS_MS.write))
    return [];
  return violation('one more could fail, but writes did not resume in time', examination, [
    `the overview on ${kill.promisedBy.join(', ')} tolerated a failure, so ${kill.victim} was killed`,
    `after ${kill.waitedMs.toFixed(0)} ms: ${kill.failure ?? 'a write was acknowledged'}`,
  ]);
}

function remainingFindings(recovery: Recovery): Violation[] {
  const evidence = recovery.after.filter((it) => !isRecovered(it)).flatMap(describeDiagnosis);
  return violation('a critical finding remained after the faults were healed', recovery, evidence);
}

/** Without evidence, there is no violation. */
function violation(
  what: string,
  { faults, at }: Examination | Recovery,
  evidence: readonly string[],
): Violation[] {
  const when = `${faults.join(' and ')} at ${(at / 1000).toFixed(1)} s`;
  return evidence.length === 0 ? [] : [{ what, evidence: [when, ...evidence] }];
}

function describeDiagnosis({ source, observer, findings, failure }: Diagnosis): string[] {
  const lines = findings.map(({ severity, check, problem }) => `${severity} (${check}) ${problem}`);
  return (lines.length === 0 ? [failure ?? 'no findings'] : lines).map(
    (line) => `${source} on ${observer}: ${line}`,
  );
}
