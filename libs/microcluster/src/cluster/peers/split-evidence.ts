/**
 * What a member tells any client, so that both sides of a split cluster can recognize each other. The two sides do not
 * trust each other's member certificates, and either may have rotated the cluster certificate.
 */
import { z } from 'zod';
import type { MemberTarget } from '../../client/endpoint.js';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { getUnverified } from '../../client/unverified-request.js';

/** Go members respond with 404. */
export const SPLIT_EVIDENCE_PATH = '/core/internal/split-evidence';

/** It reveals no name or address. */
export const splitEvidenceSchema = z.object({
  /** The fingerprint of the responding member. */
  member: z.string(),
  /** The fingerprints of the members that a recovery has declared lost. */
  lost: z.array(z.string()),
  /** Signed declarations of recoveries. */
  declarations: z.array(z.string()),
  /** Whether one of them has stopped the responding member. */
  stopped: z.boolean(),
});
export type SplitEvidence = z.output<typeof splitEvidenceSchema>;

/**
 * Presents no certificate and does not verify the server, so only a signed declaration may cause a change.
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
    return { member: '', lost: [], declarations: [], stopped: false };
  }
}

/** Like {@link fetchSplitEvidence}, from a verified peer. @throws if the request fails */
export async function requestSplitEvidence(
  client: MicroclusterClient,
  options: RequestOptions,
): Promise<SplitEvidence> {
  return splitEvidenceSchema.parse(await client.request('GET', SPLIT_EVIDENCE_PATH, options));
}
