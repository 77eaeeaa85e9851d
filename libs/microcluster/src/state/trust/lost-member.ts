/**
 * A member that a recovery has given up. Its machine may come back, and still answers with the cluster's certificate, which
 * all members share; so the trust store has a certificate for it to which nobody has the key, and which says why.
 */
import { generateKeyPair } from '../certificates/generate.js';
import { subjectOf } from '../certificates/inspect.js';
import type { TrustedMember } from './trusted-member.js';

const ORGANIZATION = 'Lost member';

/** The certificate, PEM, that a lost member gets in the place of its own. */
export async function generateLostMemberCertificate(name: string): Promise<string> {
  const subject = { organization: ORGANIZATION, commonName: name };
  return (await generateKeyPair({ commonName: name, subject })).certificate;
}

export function isLost({ certificate }: Pick<TrustedMember, 'certificate'>): boolean {
  return subjectOf(certificate).includes(`O=${ORGANIZATION}`);
}
