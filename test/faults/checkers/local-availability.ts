/** Checks that members answer from their own copies, also without a quorum, and that replication continues meanwhile. */
import { describeOperation, successful, type LocalOperation } from '../history/local-reads.js';
import { quorumOf, type Layout } from '../layouts.js';
import type { Span } from './real-time.js';
import type { Verdict, Violation } from './violation.js';

/**
 * Requires reads from a majority of the voters. It has stored every committed entry, and includes a follower. Any other
 * member may have acknowledged an entry that has not reached it, and then needs the leader.
 *
 * @param outages the periods in which no member reached another, and no other fault was in effect
 */
export function checkLocalAvailability(
  history: readonly LocalOperation[],
  outages: readonly Span[],
  layout: Layout,
): Verdict {
  const majority = quorumOf(layout);
  // The majority that has stored the last entry before an outage may include the witness, which has no clients.
  const readers = layout.witness === undefined ? majority : majority - 1;
  const reads = successful(history, 'read');
  const fromCopy = reads.filter(({ result }) => result.source === 'copy');
  const probes = successful(history, 'probe').filter(({ result }) => result.source === 'copy');
  const violations = [
    ...outages.flatMap((outage) => checkOutage(history, outage, readers)),
    ...each(
      'an open read held up replication',
      probes.filter(({ result }) => result.stall !== undefined),
    ),
    ...each('a read failed with an unexpected error', history.filter(hasUnexpectedError)),
  ];
  const isFinished = successful(history, 'log').length > 0;
  if (isFinished && Math.min(hostsOf(fromCopy).size, hostsOf(probes).size) < majority) {
    violations.push({
      what: `fewer than ${majority} members read from their own copies`,
      evidence: ["Only the pinned engine can. On another build, leave 'local' out of --workload."],
    });
  }
  return {
    violations,
    undecided: outages.length === 0 ? ['reads without a quorum'] : [],
    figures: {
      'members read their copies': hostsOf(fromCopy).size,
      'reads from a copy': fromCopy.length,
      'from the leader': reads.filter(({ result }) => result.source === 'leader').length,
      'without a quorum': reads.filter((read) => outages.some((it) => isWithin(read, it))).length,
      'held open': fromCopy.filter(({ call }) => call.holdMs !== undefined).length,
      aborted: history.filter(
        (it) => it.outcome !== 'ok' && it.reason.includes('LOCAL_READ_ABORTED'),
      ).length,
    },
  };
}

/** A member keeps reading if none of its unbounded reads fails, and one succeeds in the second half of the outage. */
function checkOutage(
  history: readonly LocalOperation[],
  outage: Span,
  readers: number,
): Violation[] {
  const reads = history.filter(
    (it) => it.call.kind === 'read' && it.call.maxStalenessMs === Infinity && isWithin(it, outage),
  );
  const failures = reads.filter(({ outcome }) => outcome !== 'ok');
  const reading = hostsOf(reads.filter(({ began }) => began > (outage.began + outage.ended) / 2));
  for (const { call } of failures) reading.delete(call.host);
  if (reading.size >= readers) return [];
  const firstFailures = new Map(failures.toReversed().map((it) => [it.call.host, it]));
  const evidence = [
    `${reading.size} did from ${outage.began.toFixed(1)} to ${outage.ended.toFixed(1)} ms`,
    ...[...firstFailures.values()].map(describeOperation),
  ];
  return [{ what: `fewer than ${readers} members kept reading without a quorum`, evidence }];
}

/** A response with an HTTP status and a code that no fault explains. Pages of two snapshots can cause `CORRUPT`. */
function hasUnexpectedError(it: LocalOperation): boolean {
  return it.call.kind !== 'write' && it.outcome === 'unknown' && /^\d{3} /.test(it.reason);
}

function each(what: string, operations: readonly LocalOperation[]): Violation[] {
  return operations.map((operation) => ({ what, evidence: [describeOperation(operation)] }));
}

function hostsOf(operations: readonly LocalOperation[]): Set<number> {
  return new Set(operations.map(({ call }) => call.host));
}

function isWithin(inner: Span, outer: Span): boolean {
  return inner.began >= outer.began && inner.ended <= outer.ended;
}
