/** `microctl doctor`: compares the state of all members, and prints each problem with the command that repairs it. */
import type { Diagnosis, Finding } from '@microcluster/nest/client';
import { pluralize } from '../output/pluralize.js';
import type { RewriteProgramName } from '../program-name.js';
import { confirm, requireTerminalOrYes } from '../confirm.js';
import { appOf } from '../connection.js';
import { describeError } from '../errors.js';
import { detailLines } from '../output/detail-lines.js';
import { assertFormat, printListing, type Format } from '../output/render.js';
import { wrap } from '../output/wrap.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** The exit code if the command ran and found a problem. */
const PROBLEMS = 2;
/** The width of the FINDING column in tables, in characters. */
const FINDING_WIDTH = 52;

/** The flags of the command. */
export interface DoctorOptions {
  readonly format: string;
  readonly fix?: boolean;
  readonly yes?: boolean;
}

/** @returns the exit code: 0 if the cluster is healthy, and 2 otherwise */
export async function doctor(
  settings: Settings,
  { format, fix: isFixing = false, yes = false }: DoctorOptions,
  withProgramName: RewriteProgramName,
): Promise<number> {
  assertFormat(format);
  const { terminal } = settings;
  if (isFixing) requireTerminalOrYes(settings, yes, 'let doctor --fix change the cluster');
  let diagnosis = await diagnose(settings);
  const fixable = diagnosis.findings.flatMap(({ fix, problem }) =>
    fix === undefined ? [] : [{ fix, problem }],
  );
  if (isFixing && fixable.length > 0) {
    for (const { problem } of fixable) terminal.err(`To be repaired: ${problem}\n`);
    await confirm(settings, `Repair ${pluralize(fixable.length, 'finding')}?`, yes);
    for (const { fix, problem } of fixable) await repair(settings, fix, problem);
    diagnosis = await diagnose(settings);
  }
  const findings = diagnosis.findings.map((finding) => ({
    ...finding,
    problem: withProgramName(finding.problem),
    repair: withProgramName(finding.repair),
  }));
  if (format === 'table' || format === 'compact') printContext(settings, diagnosis);
  await print(settings, format, { ...diagnosis, findings });
  return diagnosis.findings.some(({ severity }) => severity !== 'info') ? PROBLEMS : 0;
}

async function diagnose(settings: Settings): Promise<Diagnosis<unknown>> {
  const app = await appOf(settings);
  return withProgress(settings, 'Examining the cluster', (progress) =>
    app.diagnose({ signal: settings.signal, onProgress: progress.detail }),
  );
}

/** A failed repair does not prevent the next one. Aborting the command does. */
async function repair(settings: Settings, fix: unknown, problem: string): Promise<void> {
  const { terminal, timeoutMs, signal } = settings;
  signal.throwIfAborted();
  try {
    await (await appOf(settings)).repair(fix, { timeoutMs, signal });
    terminal.err(`Repaired: ${problem}\n`);
  } catch (error) {
    terminal.err(`Not repaired: ${problem}: ${describeError(error)}\n`);
  }
}

const MAX_NAMED_MEMBERS = 7;

/** Goes to standard error, because scripts read standard output as the list of findings. */
function printContext(
  { terminal }: Settings,
  { engines = [], releases }: Diagnosis<unknown>,
): void {
  for (const name of new Set(engines.map(({ engine }) => engine))) {
    const members = engines.filter(({ engine }) => engine === name).map(({ member }) => member);
    const isOnAll = members.length === engines.length && members.length > MAX_NAMED_MEMBERS;
    terminal.err(
      `Engine: ${name} on ${isOnAll ? `${members.length} members` : members.join(', ')}\n`,
    );
  }
  if (releases && (releases.state !== 'current' || releases.rollback_possible)) {
    terminal.err(detailLines(releases.details));
  }
}

async function print(
  settings: Settings,
  format: Format,
  { findings, members }: Diagnosis<unknown>,
): Promise<void> {
  if (findings.length === 0 && (format === 'table' || format === 'compact')) {
    settings.terminal.out(`Nothing is wrong with ${pluralize(members, 'member')}.\n`);
    return;
  }
  const isTable = format === 'table';
  await printListing(settings, format, {
    header: ['SEVERITY', 'CHECK', 'MEMBER', 'FINDING', 'REPAIR'],
    rows: findings.map((finding) => [
      finding.severity,
      finding.check,
      finding.member,
      isTable ? wrap(finding.problem, FINDING_WIDTH) : finding.problem,
      finding.repair,
    ]),
    objects: findings.map(withoutFix),
    isSorted: true,
  });
}

/** The printed form of a finding. `fixable` says whether `--fix` repairs it. */
function withoutFix({ fix, ...finding }: Finding<unknown>): unknown {
  return { ...finding, fixable: fix !== undefined };
}
