/**
 * A lost member is one that a recovery has excluded permanently. Its machine may come back and still present the shared
 * cluster certificate. The trust store therefore gives it a marker certificate whose private key was discarded.
 */
import { generateKeyPair } from '../certificates/generate.js';
import { subjectOf } from '../certificates/inspect.js';
import type { TrustedMember } from './trusted-member.js';

const ORGANIZATION = 'Lost member';

/** Generates the marker certificate, in PEM, that replaces a lost member's certificate. */
export async function generateLostMemberCertificate(name: string): Promise<string> {
  const subject = { organization: ORGANIZATION, commonName: name };
  return (await generateKeyPair({ commonName: name, subject })).certificate;
}

/** Every call to a member asks, and parsing a certificate is slow. */
const verdicts = new WeakMap<object, boolean>();

export function isLost(member: Pick<TrustedMember, 'certificate'>): boolean {
  const verdict =
    verdicts.get(member) ?? subjectOf(member.certificate).includes(`O=${ORGANIZATION}`);
  verdicts.set(member, verdict);
  return verdict;
}
