/** The part of a member's report that describes the database's migrations. */
import { z } from 'zod';
import type { UpgradeStatus } from '../../cluster/upgrade/upgrade-status.js';

export const upgradeReportSchema = z.object({
  schemas: z.array(
    z.object({
      feature: z.string(),
      applied: z.int(),
      oldest_compatible: z.int(),
      members: z.array(z.object({ name: z.string(), version: z.int() })),
      /** Only those of the reporting member's release. */
      pending: z.array(z.object({ version: z.int(), name: z.string(), kind: z.string() })),
    }),
  ),
  /** The member's earlier releases, oldest first, and whether it could start with them. Absent if it knows none. */
  earlier: z.array(z.object({ version: z.string().nullable(), usable: z.boolean() })).optional(),
  waiting_reason: z.string().optional(),
  /** A migration's error, which may contain application data. */
  contract_failure: z.string().optional(),
});
export type UpgradeReport = z.output<typeof upgradeReportSchema>;

export function upgradeReportOf(status: UpgradeStatus): UpgradeReport {
  const { schemas, earlierReleases = [], waitingReason, contractFailure } = status;
  return {
    schemas: schemas.map(({ feature, applied, oldestCompatible, members, pending }) => ({
      feature,
      applied,
      oldest_compatible: oldestCompatible,
      members: [...members],
      pending: [...pending],
    })),
    ...(earlierReleases.length > 0 && {
      earlier: earlierReleases.map(({ version, isUsable }) => ({ version, usable: isUsable })),
    }),
    ...(waitingReason !== undefined && { waiting_reason: waitingReason }),
    ...(contractFailure !== undefined && { contract_failure: contractFailure }),
  };
}
