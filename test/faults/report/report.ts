/** The results of a run. */
import type { Verdict } from '../checkers/violation.js';
import type { Injected } from '../nemesis/nemesis.js';
import type { OutcomeCounts } from '../workloads/workload.js';
import type { Machine } from './machine.js';

export interface WorkloadReport extends Verdict {
  readonly name: string;
  readonly counts: OutcomeCounts;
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
  /** For each killed leader, the time until a survivor acknowledged a write. */
  readonly unavailabilityMs: readonly number[];
  /** The same for each partitioned leader. */
  readonly cutOffMs: readonly number[];
  /** The reason why the run did not finish, if any. */
  readonly failure?: string;
}

/** Whether the run finished without violations. */
export function isClean({ workloads, failure }: RunReport): boolean {
  return failure === undefined && workloads.every(({ violations }) => violations.length === 0);
}
