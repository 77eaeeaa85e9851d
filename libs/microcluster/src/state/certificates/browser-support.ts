/** What browsers require of a server's certificate, beyond what OpenSSL does. A test compares it with Chromium. */
import { X509Certificate } from 'node:crypto';
import { certificateBlocks } from '../../protocol/pem.js';
import { bytesOf, childrenOf, nodeAt, oidOf, parseDer, taggedChildOf, type Asn1 } from './asn1.js';

const CURVES = new Set(['prime256v1', 'secp384r1']);
/** RSA and ECDSA with SHA-1, SHA-256, SHA-384 or SHA-512. A user can continue past the warning about SHA-1. */
const SIGNATURES = /^1\.2\.840\.(?:113549\.1\.1\.(?:5|11|12|13)|10045\.4\.(?:1|3\.[234]))$/;
const RSA_PSS = '1.2.840.113549.1.1.10';
/** The length in bytes of SHA-256, SHA-384 and SHA-512, which must also be that of the salt. */
const PSS_SALTS = new Map([
  ['2.16.840.1.101.3.4.2.1', 32],
  ['2.16.840.1.101.3.4.2.2', 48],
  ['2.16.840.1.101.3.4.2.3', 64],
]);
const KEY_USAGE = '2.5.29.15';
const DIGITAL_SIGNATURE = 0x80;

export interface BrowserProblem {
  /** `unusable`: browsers offer no way to continue. `unverifiable`: some fail. `incomplete`: some may show a warning. */
  readonly kind: 'unusable' | 'unverifiable' | 'incomplete';
  readonly problem: string;
  readonly advice: string;
}

/**
 * @param pair the server sends the certificates of both fields
 * @param rootCas the CAs that clients can be expected to have, in PEM
 */
export function browserProblems(
  pair: { readonly certificate: string; readonly ca?: string | undefined },
  rootCas: () => readonly string[],
): BrowserProblem[] {
  const [leaf, ...others] = parseCertificates([pair.certificate, pair.ca ?? '']);
  if (leaf === undefined) return [];
  // No client checks the signature of a root CA.
  const signed = [leaf, ...others.filter((it) => it.issuer !== it.subject)];
  return [
    keyProblem(leaf) ?? usageProblem(leaf),
    signed.map(signatureProblem).find(Boolean),
    chainProblem(leaf, others, rootCas),
  ].filter((found) => found !== undefined);
}

export function textOf({ problem, advice }: BrowserProblem): string {
  return `${problem}; ${advice}`;
}

/** The common name in a subject or an issuer. Contrary to its type, an empty one is `undefined` on Node 26.8. */
export function commonNameIn(name = ''): string {
  return /^CN=(.*)$/m.exec(name)?.[1] ?? name;
}

function keyProblem({ publicKey }: X509Certificate): BrowserProblem | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = publicKey;
  if (type === 'rsa' || CURVES.has(details?.namedCurve ?? '')) return undefined;
  return {
    kind: 'unusable',
    problem: `Browsers do not support a key of the type ${details?.namedCurve ?? type}`,
    advice: 'request a certificate for a P-256, P-384 or RSA key',
  };
}

function usageProblem({ raw }: X509Certificate): BrowserProblem | undefined {
  const extensions = childrenOf(nodeAt(taggedChildOf(nodeAt(parseDer(raw), 0), 3), 0));
  const usage = extensions.find((extension) => oidOf(nodeAt(extension, 0)) === KEY_USAGE);
  // The bits follow the tag, the length and the number of unused bits.
  const bits = bytesOf(childrenOf(usage).at(-1))[3] ?? 0;
  if (usage === undefined || (bits & DIGITAL_SIGNATURE) !== 0) return undefined;
  return {
    kind: 'unusable',
    problem: 'Browsers reject a certificate whose key usage lacks digitalSignature',
    advice: 'have it issued with that usage',
  };
}

function signatureProblem({ raw, issuer }: X509Certificate): BrowserProblem | undefined {
  const [algorithm, parameters] = childrenOf(nodeAt(parseDer(raw), 1));
  const oid = oidOf(algorithm) ?? '';
  if (oid === RSA_PSS ? hasUsualSalt(parameters) : SIGNATURES.test(oid)) return undefined;
  return {
    // An unusual salt is only a warning, because it is the default of OpenSSL 3.0, and other clients accept it.
    kind: oid === RSA_PSS ? 'unverifiable' : 'unusable',
    problem: `Chromium does not support the algorithm with which "${commonNameIn(issuer)}" has signed`,
    advice: 'have the certificate signed with RSA (PKCS #1 v1.5) or ECDSA, and SHA-256 or SHA-384',
  };
}

function hasUsualSalt(parameters: Asn1 | undefined): boolean {
  const expected = PSS_SALTS.get(oidOf(nodeAt(taggedChildOf(parameters, 0), 0, 0)) ?? '');
  const salt = bytesOf(taggedChildOf(parameters, 2));
  return salt.length === 1 && salt[0] === expected;
}

/** Only the first link is checked, because a complete chain usually omits its root, and a private root is unknown here. */
function chainProblem(
  leaf: X509Certificate,
  others: readonly X509Certificate[],
  rootCas: () => readonly string[],
): BrowserProblem | undefined {
  const isIssuer = (candidate: X509Certificate): boolean => leaf.checkIssued(candidate);
  if (leaf.issuer === leaf.subject || others.some(isIssuer)) return undefined;
  if (parseCertificates(rootCas()).some(isIssuer)) return undefined;
  return {
    kind: 'incomplete',
    problem: `The certificate of the issuer "${commonNameIn(leaf.issuer)}" is missing`,
    advice:
      'unless clients trust that CA as a root, install it again with its intermediate certificates',
  };
}

/** Skips the certificates that cannot be parsed. */
export function parseCertificates(texts: readonly string[]): X509Certificate[] {
  return texts.flatMap(certificateBlocks).flatMap((pem) => {
    try {
      return [new X509Certificate(pem)];
    } catch {
      return [];
    }
  });
}
