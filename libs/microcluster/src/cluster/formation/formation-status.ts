/** The state of formation, for the probes, the service manager, the doctor and the log. */
import type { EventLogger } from '../../errors/log-events.js';

/** The injection token of the daemon's `Formation`, which is `null` without formation settings. */
export const FORMATION = Symbol('@microcluster/nest: formation');

export interface Explanation {
  /** What is happening, without a final period. */
  readonly problem: string;
  /** What to do, as a lowercase clause. Empty if there is nothing to do. */
  readonly repair: string;
}

export interface FormationFinding extends Explanation {
  readonly severity: 'critical' | 'warning' | 'info';
}

/** Every daemon has one. Without formation settings, it stays empty. */
export class FormationStatus {
  private pending: Explanation | undefined;
  private problems: readonly FormationFinding[] = [];
  private readonly listeners = new Set<() => void>();

  constructor(private readonly logger: Pick<EventLogger, 'log' | 'warn'>) {}

  /** Why formation is not complete, in one line. `undefined` once it is. */
  get waiting(): string | undefined {
    return this.pending && lineOf(this.pending);
  }

  /** The findings for the doctor. */
  get findings(): readonly FormationFinding[] {
    const pending = this.pending ? [{ severity: 'warning' as const, ...this.pending }] : [];
    return [...pending, ...this.problems];
  }

  /** Calls `listener` after {@link waiting} has changed. */
  onChange(listener: () => void): void {
    this.listeners.add(listener);
  }

  /**
   * Logs only a change.
   *
   * @param pending what formation waits for, or `undefined` if it is complete
   * @returns whether the status has changed
   */
  setWaiting(pending: Explanation | undefined): boolean {
    const before = this.waiting;
    this.pending = pending;
    const status = this.waiting;
    if (status === before) return false;
    if (status === undefined) this.logger.log({ event: 'formation-completed' });
    else this.logger.log({ event: 'formation-waiting', status });
    for (const listener of this.listeners) listener();
    return true;
  }

  /** Replaces the problems that do not affect readiness, and logs the new ones. */
  setProblems(problems: readonly FormationFinding[]): void {
    const known = new Set(this.problems.map(lineOf));
    this.problems = problems;
    for (const finding of problems) {
      const status = lineOf(finding);
      if (finding.severity === 'info' || known.has(status)) continue;
      this.logger.warn({ event: 'formation-problem', status });
    }
  }
}

function lineOf({ problem, repair }: Explanation): string {
  return repair === '' ? problem : `${problem}; ${repair}`;
}
