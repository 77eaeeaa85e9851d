/** Generates the next cluster certificate for operators who have no CA. */
import { X509Certificate } from 'node:crypto';
import { badRequest } from '../../errors/microcluster-error.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';

/**
 * Generates a new key and a self-signed certificate with the same names, so that clients' host name checks still pass.
 *
 * @param certificate the current certificate, in PEM format
 * @throws MicroclusterError `BAD_REQUEST` if a CA signed the current certificate. Its clients would not trust a
 * self-signed one.
 */
export async function successorOf(certificate: string): Promise<KeyPair> {
  const present = new X509Certificate(certificate);
  if (present.issuer !== present.subject || !present.verify(present.publicKey)) {
    const reason =
      'The cluster certificate was signed by a CA; have the CA sign a new certificate with a new key, and pass both';
    throw badRequest(reason);
  }
  const [commonName, ...alternatives] = dnsNamesOf(certificate);
  return generateKeyPair({ ...(commonName !== undefined && { commonName }), alternatives });
}
