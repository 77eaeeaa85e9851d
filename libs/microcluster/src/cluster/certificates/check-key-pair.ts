/** Validates an externally supplied key pair before it is used (protocol.md, "Certificates"). */
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { alternativeNamesOf } from '@microcluster/dqlite/internal/dialing';
import { systemCas } from '../../client/system-cas.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { certificateBlocks, labelsIn } from '../../protocol/pem.js';
import type { WireKeyPair } from '../../protocol/schemas.js';
import { commonNameIn, parseCertificates } from '../../state/certificates/browser-support.js';
import { chainOf } from '../../state/certificates/chain.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf, isWithinValidity, keyPairProblem } from '../../state/certificates/inspect.js';
import { checkHandshake, type Role } from './handshake-check.js';

/** The requirements for a certificate's names and validity period. */
export interface KeyPairRequirements {
  /**
   * Members compare the first DNS name of the cluster certificate, so it needs one. For an additional server, an IP
   * address is enough.
   */
  readonly names: 'dns' | 'any';
  readonly now: Date;
}

/**
 * Parses and validates the key pair in a request body.
 *
 * @param name the certificate's name, for error messages
 * @throws MicroclusterError `BAD_REQUEST`. The message never contains the key.
 */
export function checkKeyPair(
  name: string,
  wire: WireKeyPair,
  requirements: KeyPairRequirements,
): KeyPair {
  if (isNoPem(wire.cert)) throw badRequest('Certificate must be base64 encoded PEM certificate');
  if (isNoPem(wire.key)) throw badRequest('Private key must be base64 encoded PEM key');
  if (wire.ca !== '' && isNoPem(wire.ca)) throw badRequest('CA must be base64 encoded PEM key');
  const pair: KeyPair = {
    certificate: wire.cert,
    privateKey: wire.key,
    ...(wire.ca === '' ? {} : { ca: wire.ca }),
  };
  const fault =
    keyPairProblem(pair) ?? caFault(pair) ?? useFault(pair) ?? nameFault(pair, requirements);
  if (fault !== undefined) throw badRequest(`Failed to load TLS certificate "${name}": ${fault}`);
  if (!isWithinValidity(pair.certificate, requirements.now)) {
    const { subject, validFrom, validTo } = new X509Certificate(pair.certificate);
    const state = requirements.now < new Date(validFrom) ? 'is not valid yet' : 'has expired';
    throw badRequest(
      `Failed to load TLS certificate "${name}": it is valid from ${validFrom} to ${validTo}, and the local ` +
        `time is ${requirements.now.toISOString()}, so the certificate "${commonNameIn(subject)}" ${state}`,
    );
  }
  return pair;
}

/**
 * Like {@link checkKeyPair}, but also tests a handshake. Use it for every key pair that is about to replace another.
 *
 * @param role how members will use the key pair
 */
export async function checkNewKeyPair(
  name: string,
  wire: WireKeyPair,
  requirements: KeyPairRequirements,
  role: Role,
): Promise<KeyPair> {
  const pair = checkKeyPair(name, wire, requirements);
  const fault = await checkHandshake(pair, role);
  if (fault === undefined) return pair;
  // The handshake's error does not say which certificate has the wrong dates.
  requireValidIssuers(name, pair, requirements.now);
  throw badRequest(`Failed to load TLS certificate "${name}": ${fault}`);
}

/**
 * Checks the dates of the issuers that a server would send. Members verify only the first, but other clients verify
 * all. The root CA of an intermediate one is exempt, because clients use their own copy. So is a cross-signed copy of
 * one of `rootCas`, with its issuers.
 *
 * @throws MicroclusterError `BAD_REQUEST`, with the name of the certificate
 */
export function requireValidIssuers(
  name: string,
  pair: KeyPair,
  now: Date,
  rootCas: () => readonly string[] = systemCas,
): void {
  const [leaf, ...others] = parseCertificates([pair.certificate, pair.ca ?? '']);
  const issuers = leaf === undefined ? [] : chainOf(leaf, others, now).slice(1);
  for (const [position, issuer] of issuers.entries()) {
    if (isWithinValidity(issuer.toString(), now)) continue;
    const isRoot = issuer.subject === issuer.issuer;
    const subjects = issuers.slice(0, position + 1).map(({ subject }) => subject);
    const isTrusted = parseCertificates(rootCas()).some(({ subject }) =>
      subjects.includes(subject),
    );
    if (position > 0 && (isRoot || isTrusted)) return;
    const [from, to] = [new Date(issuer.validFrom), new Date(issuer.validTo)];
    const fault =
      now < from ? `is not valid until ${from.toISOString()}` : `expired on ${to.toISOString()}`;
    throw badRequest(
      `Failed to load TLS certificate "${name}": the ${isRoot ? 'root' : 'intermediate'} certificate ` +
        `"${commonNameIn(issuer.subject)}" ${fault}; get the current chain from your CA`,
    );
  }
}

/** Converts a key pair to its API representation. */
export function wireOf({ certificate, privateKey, ca = '' }: KeyPair): WireKeyPair {
  return { cert: certificate, key: privateKey, ca };
}

function isNoPem(text: string): boolean {
  return labelsIn(text).length === 0;
}

/** The CA file is world-readable, and TLS would silently ignore a private key in it. */
function caFault({ ca }: KeyPair): string | undefined {
  if (ca === undefined || certificateBlocks(ca).length > 0) return undefined;
  return `the CA is not a certificate, but ${labelsIn(ca).join(', ')}`;
}

/** Finds problems that a TLS listener would reject, such as a key that is too short. */
function useFault({ certificate, privateKey, ca }: KeyPair): string | undefined {
  try {
    createSecureContext({
      cert: certificate,
      key: privateKey,
      minVersion: 'TLSv1.3',
      ...(ca === undefined ? {} : { ca }),
    });
    return undefined;
  } catch {
    return 'TLS cannot use the certificate, the key or the CA; check the type and length of the key';
  }
}

function nameFault({ certificate }: KeyPair, { names }: KeyPairRequirements): string | undefined {
  if (names === 'dns') {
    return dnsNamesOf(certificate).length > 0
      ? undefined
      : 'the certificate has no DNS name among its alternative names; add one, because members verify it';
  }
  return alternativeNamesOf(new X509Certificate(certificate)) === ''
    ? 'the certificate has no alternative name; add a DNS name or an IP address'
    : undefined;
}
