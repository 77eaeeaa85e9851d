/**
 * What a member tells any client, so that both sides of a split cluster can recognize each other. The two sides do not
 * trust each other's member certificates, and either may have rotated the cluster certificate.
 */
import { z } from 'zod';
import type { MemberTarget } from '../../client/endpoint.js';
import { getUnverified } from '../../client/unverified-request.js';

/** Go members and earlier releases respond with 404. */
export const SPLIT_EVIDENCE_PATH = '/core/internal/split-evidence';

/** Fingerprints of member certificates. They reveal no name or address. */
export const splitEvidenceSchema = z.object({
  /** Of the responding member. */
  member: z.string(),
  /** Of the members that a recovery has declared lost. */
  lost: z.array(z.string()),
});
export type SplitEvidence = z.output<typeof splitEvidenceSchema>;

/**
 * Presents no certificate and does not verify the server, so the result must never cause a change.
 *
 * @returns evidence that matches no member if the request fails
 */
export async function fetchSplitEvidence(
  target: Pick<MemberTarget, 'address' | 'via'>,
  signal: AbortSignal,
): Promise<SplitEvidence> {
  try {
    return splitEvidenceSchema.parse(await getUnverified(target, SPLIT_EVIDENCE_PATH, signal));
  } catch {
    return { member: '', lost: [] };
  }
}
