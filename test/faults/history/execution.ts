/** What a member's scheduled jobs, job handlers and reconciler record outside the database, whether or not anything commits. */
import { z } from 'zod';

export const executionRecordSchema = z.union([
  z.object({ kind: z.literal('run-started'), name: z.string(), scheduledFor: z.number() }),
  z.object({ kind: z.enum(['job-started', 'job-canceled']), job: z.number(), attempt: z.number() }),
  z.object({
    kind: z.literal('reconciled'),
    id: z.number(),
    /** The run's result, or `null` if the row did not exist. */
    value: z.number().nullable(),
    /** When the run held the write lock, in milliseconds on the machine's monotonic clock. */
    at: z.number(),
  }),
]);

export type ExecutionRecord = z.infer<typeof executionRecordSchema>;

export type Execution = ExecutionRecord & { readonly member: string };
