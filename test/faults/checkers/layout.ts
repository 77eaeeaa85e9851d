/** Checks what a layout promises: a majority keeps writing, and a witness neither leads beside a fit machine nor does any work. */
import type { Execution } from '../history/execution.js';
import { verdict, type Verdict, type Violation } from './violation.js';

/** How long a member may take to reach each state. */
export const LIMITS_MS = {
  /** A failover takes a few seconds. Without a quorum, no time is enough. */
  write: 30_000,
  /** A witness has 5 s. The rest is a margin for a loaded machine, and for the other voter to catch up. */
  'serving leader': 15_000,
} as const;

/** A wait until a member acknowledges a write, or until it reports a leader that is not the witness. */
export interface Probe {
  readonly awaited: keyof typeof LIMITS_MS;
  readonly member: string;
  /** The faults that were in effect, or that had just been healed. */
  readonly faults: readonly string[];
  /** Milliseconds since the run began. */
  readonly began: number;
  readonly ended: number;
  /** The last error, if the wait timed out. */
  readonly failure?: string;
}

export interface LayoutHistory {
  readonly probes: readonly Probe[];
  /** The faults during which the run must have probed writes. */
  readonly required: readonly string[];
  readonly witnessExecutions: readonly Execution[];
}

const MISSED = {
  write: 'a member of the majority acknowledged no write in time',
  'serving leader': 'the witness did not transfer leadership in time',
} as const;

export function checkLayout({ probes, required, witnessExecutions }: LayoutHistory): Verdict {
  const writes = probes.filter(({ awaited }) => awaited === 'write');
  const untested = required.filter((name) => !writes.some(({ faults }) => faults.includes(name)));
  return verdict(
    [
      ...probes.flatMap(missedLimit),
      ...untested.map((name) => ({ what: 'a required fault was skipped', evidence: [name] })),
      ...witnessExecutions.map((execution) => ({
        what: "the witness ran the application's work",
        evidence: [JSON.stringify(execution)],
      })),
    ],
    {
      'writes without a minority': writes.length,
      'ms at most for a write': longestMs(writes),
      'ms at most for a serving leader': longestMs(probes.filter((it) => !writes.includes(it))),
    },
  );
}

function missedLimit({ awaited, member, faults, began, ended, failure }: Probe): Violation[] {
  if (failure === undefined && ended - began <= LIMITS_MS[awaited]) return [];
  const when = `${faults.join(' and ')}: ${member} from ${began.toFixed(0)} to ${ended.toFixed(0)} ms`;
  return [{ what: MISSED[awaited], evidence: failure === undefined ? [when] : [when, failure] }];
}

function longestMs(probes: readonly Probe[]): number {
  return Math.round(Math.max(0, ...probes.map(({ began, ended }) => ended - began)));
}
