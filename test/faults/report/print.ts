/** Formats a report as text. */
import { percentile } from './percentile.js';
import type { RunReport } from './report.js';

const GAPS_SHOWN = 5;
/** One bug can affect thousands of reads. */
const EXAMPLES_SHOWN = 5;

export function reportText(report: RunReport): string {
  return [
    '',
    `seed ${report.seed}, ${report.members} members, network: ${report.network}, ${seconds(report.durationMs)}`,
    machine(report),
    '',
    ...operations(report),
    '',
    ...faults(report),
    '',
    spread(
      'recovery after faults',
      report.injected.map((it) => it.recoveryMs),
    ),
    spread('unavailability after the leader was killed', report.unavailabilityMs),
    spread('unavailability after a leader was cut off', report.cutOffMs),
    '',
    ...longestWriteGaps(report),
    '',
    ...violations(report),
    ...(report.failure === undefined ? [] : [`not finished: ${report.failure}`]),
  ].join('\n');
}

function machine({ machine: { processors, memoryGiB, node, load } }: RunReport): string {
  const at = (share: number): string => (percentile(load, share) ?? 0).toFixed(1);
  return `${processors}, ${memoryGiB} GiB, Node ${node}, load ${at(0)} to ${at(1)}, median ${at(0.5)}`;
}

function operations({ workloads }: RunReport): string[] {
  return workloads.map(({ name, counts, undecided, figures = {} }) => {
    const { ok, failed, unknown } = counts;
    const open = undecided.length === 0 ? '' : `; undecided: ${undecided.join(', ')}`;
    const all = Object.entries(figures).map(([label, count]) => `${count} ${label}`);
    const more = all.length === 0 ? '' : `; ${all.join(', ')}`;
    return `${name}: ${ok} ok, ${failed} failed, ${unknown} unknown${more}${open}`;
  });
}

function faults({ injected }: RunReport): string[] {
  const counts = new Map<string, number>();
  for (const { faults: names, skipped } of injected) {
    for (const name of names) {
      const wasSkipped = skipped.some((it) => it.startsWith(`${name}:`));
      if (!wasSkipped) counts.set(name, (counts.get(name) ?? 0) + 1);
    }
  }
  const all = [...counts].toSorted().map(([name, count]) => `${name} ${count}`);
  return [`faults: ${all.join(', ') || 'none'}`];
}

/** Two faults can remove the quorum, so each gap is shown with the faults that were in effect. */
function longestWriteGaps({ writeGaps, injected }: RunReport): string[] {
  const longest = writeGaps.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, GAPS_SHOWN);
  return longest.map(({ at, durationMs }) => {
    const step = injected.findLast((it) => it.at <= at + durationMs);
    const cause = step ? ` (${step.faults.join(' and ')}, ${seconds(step.durationMs)})` : '';
    return `no acknowledged write for ${seconds(durationMs)} from ${seconds(at)}${cause}`;
  });
}

function violations({ workloads }: RunReport): string[] {
  const all = workloads.flatMap(({ name, violations: found }) =>
    [...new Set(found.map(({ what }) => what))].flatMap((what) => {
      const title = `violation (${name}): ${what}`;
      const alike = found.filter((it) => it.what === what);
      const lines = alike
        .slice(0, EXAMPLES_SHOWN)
        .flatMap(({ evidence }) => [title, ...evidence.map((line) => `    ${line}`)]);
      const omitted = alike.length - EXAMPLES_SHOWN;
      return omitted > 0 ? [...lines, `${title} (${omitted} more)`] : lines;
    }),
  );
  return all.length === 0 ? ['no violations'] : all;
}

function spread(what: string, values: readonly number[]): string {
  if (values.length === 0) return `${what}: not measured`;
  const at = (share: number): string => seconds(percentile(values, share) ?? 0);
  return `${what}: p50 ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)} (${values.length} times)`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
