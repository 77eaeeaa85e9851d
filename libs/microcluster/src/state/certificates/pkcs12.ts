/** Reads the keys and certificates of a PKCS#12 file (RFC 7292). */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import forge from 'node-forge';
import { bytesOf, childrenOf, derOf, nodeAt, oidOf, parseDer, type Asn1 } from './asn1.js';

const { pki, pkcs12 } = forge;

/** The type declarations of node-forge lack `pki.pbe`. */
const pbe: {
  getCipher(oid: unknown, parameters: unknown, password: string | null): forge.cipher.BlockCipher;
} = Reflect.get(pki, 'pbe');

/** @throws the errors of node-forge, such as for a wrong password */
export function readPkcs12(root: Asn1, password: string): (X509Certificate | KeyObject)[] {
  if (password !== '') return itemsIn(root, password);
  // There are two encodings of "no password", and .NET mixes them in one file. A MAC without a password proves nothing.
  const withoutMac = { ...root, value: childrenOf(root).slice(0, 2) };
  try {
    return itemsIn(withoutMac, '');
  } catch {
    return itemsIn(withoutMac, null);
  }
}

function itemsIn(root: Asn1, password: string | null): (X509Certificate | KeyObject)[] {
  const { safeContents } = pkcs12.pkcs12FromAsn1(root, false, password as string);
  const keys = safeContents
    .flatMap(({ safeBags }) => safeBags)
    .filter(({ type }) => type !== pki.oids['certBag'])
    .map(keyIn);
  return [...certificatesIn(root, password), ...keys];
}

/** node-forge decodes only RSA, and leaves the ASN.1 of other keys in the bag. */
function keyIn({ key, asn1: raw }: forge.pkcs12.Bag): KeyObject {
  if (key) return createPrivateKey(pki.privateKeyToPem(key));
  return createPrivateKey({ key: derOf(raw), format: 'der', type: 'pkcs8' });
}

/** Takes the bytes from the file, because node-forge would encode a certificate again, which can break its signature. */
function certificatesIn(root: Asn1, password: string | null): X509Certificate[] {
  const parts = childrenOf(parseDer(bytesOf(nodeAt(root, 1, 1, 0))));
  return parts
    .flatMap((part) => childrenOf(parseDer(contentsOf(part, password))))
    .filter((bag) => oidOf(nodeAt(bag, 0)) === pki.oids['certBag'])
    .map((bag) => new X509Certificate(bytesOf(nodeAt(bag, 1, 0, 1, 0))));
}

function contentsOf(part: Asn1, password: string | null): Buffer {
  const content = nodeAt(part, 1, 0);
  if (oidOf(nodeAt(part, 0)) === pki.oids['data']) return bytesOf(content);
  const [, algorithm, encrypted] = childrenOf(nodeAt(content, 1));
  const cipher = pbe.getCipher(oidOf(nodeAt(algorithm, 0)), nodeAt(algorithm, 1), password);
  cipher.update(forge.util.createBuffer(bytesOf(encrypted).toString('binary')));
  cipher.finish();
  return Buffer.from(cipher.output.getBytes(), 'binary');
}
