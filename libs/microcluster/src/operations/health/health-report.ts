/** A daemon's health report: named checks, each with a reason for the operator. */
import { z } from 'zod';

/** The outcome of one check. */
export interface HealthCheck {
  /**
   * A stable name for use in alerts: `daemon`, `database`, `leader`, `query`, `connections`, `disk`, `listener`,
   * `certificates`, `database-process`, `event-loop`, `upgrade`, `formation`, `members`, `replication`, `releases`,
   * `leadership`, or the name of a library's `@ReadinessCheck()`.
   */
  readonly name: string;
  readonly status: 'ok' | 'failed';
  /** One sentence that says why the check failed, or what it found. */
  readonly reason: string;
}

/** All checks of one probe. The report fails if any check fails. */
export interface HealthReport {
  readonly status: 'ok' | 'failed';
  readonly checks: readonly HealthCheck[];
}

/** The schema of a {@link HealthReport} in a response. */
export const healthReportSchema = z.object({
  status: z.enum(['ok', 'failed']),
  checks: z.array(
    z.object({ name: z.string(), status: z.enum(['ok', 'failed']), reason: z.string() }),
  ),
});

/** Combines checks into a report. */
export function healthReport(checks: readonly HealthCheck[]): HealthReport {
  return {
    status: checks.every(({ status }) => status === 'ok') ? 'ok' : 'failed',
    checks,
  };
}

/** Summarizes the failed checks in one line. Returns `''` if none failed. */
export function failuresOf({ checks }: HealthReport): string {
  return checks
    .filter(({ status }) => status === 'failed')
    .map(({ name, reason }) => `${name}: ${reason}`)
    .join('; ');
}
