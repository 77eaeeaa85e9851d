/** The request with which a rejected member asks a peer whether the cluster has removed it (protocol.md, "Restart"). */
import { z } from 'zod';

/** Go members and earlier releases respond with 404. */
export const REMOVAL_EVIDENCE_PATH = '/core/internal/removal-evidence';

export const removalEvidenceSchema = z.object({
  /** Whether the member table lacks the client's certificate, and no recovery has declared it lost. */
  removed: z.boolean(),
});
export type RemovalEvidence = z.output<typeof removalEvidenceSchema>;
