/** The request with which a rejected member asks a peer whether the cluster has removed it (protocol.md, "Restart"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { z } from 'zod';
import { getUnverified } from '../../client/unverified-request.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { bindingOf, keyProofsSchema, provesMember } from '../certificates/key-proofs.js';

/** Go members respond with 404. */
export const REMOVAL_EVIDENCE_PATH = '/core/internal/removal-evidence';

export const removalEvidenceSchema = z.object({
  /** Whether the member table lacks the client's certificate, and no recovery has declared it lost. */
  removed: z.boolean(),
  /** The responder's key proofs, if this cluster has removed a member that held the cluster key in the query. */
  proofs: keyProofsSchema.optional(),
});
export type RemovalEvidence = z.output<typeof removalEvidenceSchema>;

export interface RemovalProofDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly identity: Pick<MemberIdentity, 'clientIdentity' | 'cluster'>;
  readonly trust: Pick<TrustStore, 'byFingerprint'>;
}

/**
 * Whether a peer with an unknown cluster certificate confirms this member's removal. Operators rotate that certificate
 * after a removal, so the peer must prove its own member key instead.
 *
 * @throws if the request fails
 */
export async function provesRemoval(
  { args, identity, trust }: RemovalProofDeps,
  { name, address }: TrustedMember,
  signal: AbortSignal,
): Promise<boolean> {
  let binding = '';
  const response = await getUnverified(
    { address, identity: identity.clientIdentity, ...routeTo(address, args) },
    `${REMOVAL_EVIDENCE_PATH}?key=${publicKeyIdOf(identity.cluster.certificate) ?? ''}`,
    anySignal(signal, timeLimit(args.timeouts.probe)),
    (socket) => (binding = bindingOf(socket)),
  );
  const { removed, proofs = [] } = removalEvidenceSchema.parse(response);
  return removed && provesMember(trust, name, binding, proofs);
}
