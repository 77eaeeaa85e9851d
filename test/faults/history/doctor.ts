/** What the members have said about the cluster's health, and what the harness has observed meanwhile. */
import { z } from 'zod';

export const findingsSchema = z.array(
  z.object({
    severity: z.enum(['critical', 'warning', 'info']),
    check: z.string(),
    member: z.string(),
    problem: z.string(),
    repair: z.string(),
  }),
);
export type Finding = z.infer<typeof findingsSchema>[number];

export const overviewSchema = z.object({
  leader: z.string().nullable(),
  quorum: z.object({ tolerated: z.number() }),
  members: z.array(z.object({ name: z.string(), role: z.string(), status: z.string() })),
  problems: findingsSchema,
});
export type Overview = z.infer<typeof overviewSchema>;

/** The result of `microctl doctor` or of the overview on one member. */
export interface Diagnosis {
  readonly observer: string;
  readonly source: 'command' | 'overview';
  readonly findings: readonly Finding[];
  readonly overview?: Omit<Overview, 'problems'>;
  /** Why there is no result. */
  readonly failure?: string;
}

/** A running member, and the other running members that do and do not reach it. `by` is not empty. */
export interface Reached {
  readonly member: string;
  readonly by: readonly string[];
  readonly notBy: readonly string[];
}

/** The test of an overview's claim that one more voter can fail. */
export interface Kill {
  readonly victim: string;
  readonly promisedBy: readonly string[];
  /** From the kill until a survivor acknowledged a write, or until the wait timed out. */
  readonly waitedMs: number;
  readonly failure?: string;
}

/** The observations during a lasting fault. */
export interface Examination {
  readonly faults: readonly string[];
  /** Milliseconds since the run began. */
  readonly at: number;
  /** From just before the faults. */
  readonly before: readonly Diagnosis[];
  readonly during: readonly Diagnosis[];
  /** The serving members whose writes all failed, from before the diagnoses until their end. */
  readonly failedWriters: readonly { readonly member: string; readonly failure: string }[];
  readonly reached: readonly Reached[];
  readonly kill?: Kill;
}

/** The end of the wait for the critical findings of healed faults to clear. */
export interface Recovery {
  readonly faults: readonly string[];
  /** Milliseconds since the run began. */
  readonly at: number;
  readonly after: readonly Diagnosis[];
}
