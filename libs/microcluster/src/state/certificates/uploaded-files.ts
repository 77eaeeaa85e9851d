/** Finds a key pair and its chain in the files that a CA or Windows has saved: PEM, DER, PKCS#7 and PKCS#12. */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import forge from 'node-forge';
import { checkField, inField } from '../../errors/field-error.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { decodeKeyFile } from '../../protocol/operator-input/key-file-text.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { certificateBlocks, holdsPrivateKey, labelsIn, privateKeyIn } from '../../protocol/pem.js';
import { childrenOf, derOf, nodeAt, parseDer, taggedChildOf, type Asn1 } from './asn1.js';
import { chainOf } from './chain.js';
import type { KeyPair } from './generate.js';
import { readPkcs12 } from './pkcs12.js';

const { asn1 } = forge;

/** node-forge derives the keys of a PKCS#12 file on the event loop. Windows and OpenSSL use about 2,000 iterations. */
const MAX_ITERATIONS = 100_000;
const PKCS7_BLOCK = /-----BEGIN (?:PKCS7|PKCS #7 SIGNED DATA)-----([^-]+)-----END/;
const CONVERT = 'convert it with "openssl pkcs12 -legacy -nodes"';

export interface UploadedFile {
  readonly name: string;
  readonly bytes: Buffer;
}

type Item = X509Certificate | KeyObject;

/**
 * Returns the key, and its certificate followed by the issuers. It ignores unrelated certificates.
 *
 * @throws MicroclusterError `BAD_REQUEST`. The message never contains a key or the password.
 */
export function keyPairIn(files: readonly UploadedFile[], password = ''): KeyPair {
  const items = files.flatMap((file, index) =>
    checkField(`files.${index}`, () => itemsIn(file, password)),
  );
  // The latest expiry comes first, because a renewed certificate may have the same key as its predecessor.
  const certificates = items
    .filter((item) => item instanceof X509Certificate)
    .toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  const keys = items.filter((item): item is KeyObject => !(item instanceof X509Certificate));
  if (certificates.length === 0)
    throw inField(
      'certificate',
      badRequest('The files contain no certificate; add the one that your CA has issued'),
    );
  if (keys.length === 0)
    throw inField(
      'key',
      badRequest('The files contain no private key; add the key file, or a .pfx file'),
    );
  for (const leaf of certificates) {
    const key = keys.find((candidate) => leaf.checkPrivateKey(candidate));
    if (key === undefined) continue;
    const privateKey = key.export({ format: 'pem', type: 'pkcs8' }).toString();
    return { certificate: chainOf(leaf, certificates, currentDate()).join(''), privateKey };
  }
  const reason =
    'The private key does not belong to the certificate; choose the key with which you requested it';
  throw inField('key', badRequest(reason));
}

function itemsIn({ name, bytes }: UploadedFile, password: string): Item[] {
  const file = `The file ${quoted(name)}`;
  const root = parseDer(bytes);
  const [first] = childrenOf(root);
  if (root !== undefined && first?.type === asn1.Type.INTEGER && first.value === '\x03')
    return itemsInPkcs12(root, password, file);
  const items = certificatesInPkcs7(root) ?? itemsInPem(decodeKeyFile(bytes, file), password, file);
  if (items.length > 0) return items;
  const isRequest = labelsIn(bytes.toString()).some((label) => label.endsWith('REQUEST'));
  throw badRequest(
    isRequest
      ? `${file} is a certificate request; send it to your CA, and upload the certificate that you get back`
      : `${file} contains neither a certificate nor a private key`,
  );
}

function itemsInPem(text: string, password: string, file: string): Item[] {
  const pkcs7 = PKCS7_BLOCK.exec(text)?.[1];
  const blocks = [...certificateBlocks(text), ...(pkcs7 === undefined ? [] : [pkcs7])];
  // Windows labels a PKCS#7 block as a certificate.
  const certificates = blocks.flatMap((block) => {
    const der = Buffer.from(block.replaceAll(/-----[^-]+-----/g, ''), 'base64');
    return certificatesInPkcs7(parseDer(der)) ?? [certificateOf(der, file)];
  });
  if (!holdsPrivateKey(text)) return certificates;
  try {
    return [...certificates, createPrivateKey({ key: privateKeyIn(text), passphrase: password })];
  } catch {
    if (text.includes('ENCRYPTED')) throw wrongPassword(file, password);
    throw badRequest(`${file} has a private key that is damaged, or is not meant for TLS`);
  }
}

/** @returns `undefined` unless `root` is a PKCS#7 message */
function certificatesInPkcs7(root: Asn1 | undefined): X509Certificate[] | undefined {
  const [type, content] = childrenOf(root);
  if (type?.type !== asn1.Type.OID) return undefined;
  const list = taggedChildOf(nodeAt(content, 0), 0);
  return childrenOf(list).map((it) => certificateOf(derOf(it), 'A PKCS#7 file'));
}

function itemsInPkcs12(root: Asn1, password: string, file: string): Item[] {
  const iterations = nodeAt(root, 2, 2)?.value;
  if (Number.parseInt(forge.util.bytesToHex(String(iterations ?? '')), 16) > MAX_ITERATIONS)
    throw badRequest(`${file} takes too long to decrypt; ${CONVERT}`);
  try {
    return readPkcs12(root, password);
  } catch (error) {
    if (password === '' || String(error).includes('MAC could not be verified'))
      throw wrongPassword(file, password);
    throw badRequest(
      `${file} has an unsupported encryption; export it with a password of only ASCII characters, or ${CONVERT}`,
    );
  }
}

function certificateOf(der: Buffer, file: string): X509Certificate {
  try {
    return new X509Certificate(der);
  } catch {
    throw badRequest(`${file} has a damaged certificate; download it again`);
  }
}

function wrongPassword(file: string, password: string): Error {
  const fault = password === '' ? '; enter its password' : ' with another password';
  return inField('password', badRequest(`${file} is encrypted${fault}`));
}
