/** The part of a member's report that describes the database's migrations. */
import { z } from 'zod';

export const upgradeReportSchema = z.object({
  schemas: z.array(
    z.object({
      /** Empty for the application, which comes first. */
      feature: z.string(),
      applied: z.int(),
      /** A release with at least this many migrations can start. */
      oldest_compatible: z.int(),
      /** The number of migrations that each member had at its last start. */
      members: z.array(z.object({ name: z.string(), version: z.int() })),
      /** Only those of the reporting member's release. */
      pending: z.array(z.object({ version: z.int(), name: z.string(), kind: z.string() })),
    }),
  ),
  /** The member's earlier releases, oldest first, and whether it could start with them. Absent if it knows none. */
  earlier: z.array(z.object({ version: z.string().nullable(), usable: z.boolean() })).optional(),
  /** Why the member's release needs the waiting upgrade. */
  waiting_reason: z.string().optional(),
  /** The version that the rollout of an update file is installing or rolling back. */
  rollout: z.string().optional(),
  /** The error of the member's last attempt to apply the `contract` migrations. It may contain application data. */
  contract_failure: z.string().optional(),
});
export type UpgradeReport = z.output<typeof upgradeReportSchema>;
