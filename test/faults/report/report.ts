/** What a run has shown. */
import type { Violation } from '../checkers/violation.js';
import type { Injected } from '../nemesis/nemesis.js';
import type { OutcomeCounts } from '../workloads/workload.js';
import type { Machine } from './machine.js';

export interface WorkloadReport {
  readonly name: string;
  readonly counts: OutcomeCounts;
  readonly violations: readonly Violation[];
  readonly undecided: readonly string[];
}

/** The time between two consecutive acknowledged writes of the whole cluster under load. */
export interface WriteGap {
  /** Milliseconds since the run began. */
  readonly at: number;
  readonly durationMs: number;
}

export interface RunReport {
  readonly seed: number;
  readonly members: number;
  readonly network: string;
  readonly machine: Machine;
  /** Milliseconds of load and faults. */
  readonly durationMs: number;
  readonly workloads: readonly WorkloadReport[];
  readonly injected: readonly Injected[];
  readonly writeGaps: readonly WriteGap[];
  /** From the kill of a leader until a write was acknowledged by a survivor, milliseconds each. */
  readonly unavailabilityMs: readonly number[];
  /** The same, where the leader was cut off from all others. */
  readonly cutOffMs: readonly number[];
  /** Why the run could not be finished, if so. */
  readonly failure?: string;
}

/** Whether every promise was kept and the run came to its end. */
export function isClean({ workloads, failure }: RunReport): boolean {
  return failure === undefined && workloads.every(({ violations }) => violations.length === 0);
}
