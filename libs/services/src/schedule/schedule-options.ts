/** The options of the schedule. */
import { z } from 'zod';
import { integer, shutdownGraceSchema, ttlSchema } from '../common/validation.js';

export interface ClusterScheduleOptions {
  /** How long after a member's crash its run counts as interrupted, in milliseconds. Default 60,000. */
  readonly leaseTtlMs?: number;
  /** How long a shutdown waits for runs before it aborts their signals, in milliseconds. Default 10,000. */
  readonly shutdownGraceMs?: number;
  /** How many history entries are kept for each job. Default 100. */
  readonly keepRuns?: number;
}

export type ScheduleSettings = Required<ClusterScheduleOptions>;
export const SCHEDULE_SETTINGS = 'the options of ClusterScheduleModule';

export const scheduleSettingsSchema = z.strictObject({
  leaseTtlMs: ttlSchema,
  shutdownGraceMs: shutdownGraceSchema,
  keepRuns: integer(2, 100_000).default(100),
});
