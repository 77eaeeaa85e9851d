/** Reads certificate and key files in the formats that common tools write. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { decodeText } from './decode-text.js';

/** The DER tag that every certificate and key starts with, and the bit that marks a multi-byte length. */
const SEQUENCE = 0x30;
const LONG_FORM = 0x80;
/** The DER encodings of a private key, most common first. */
const KEY_FORMS = ['pkcs8', 'pkcs1', 'sec1'] as const;
/** The formats in which CAs deliver files, each with the offset of its signatures. */
const ARCHIVES = [
  ['ZIP', 0, ['PK\x03\x04', 'PK\x05\x06', 'PK\x07\x08']],
  ['gzip', 0, ['\x1f\x8b']],
  ['bzip2', 4, ['1AY&SY']],
  ['xz', 0, ['\xfd7zXZ']],
  ['Zstandard', 0, ['\x28\xb5\x2f\xfd']],
  ['7z', 0, ['7z\xbc\xaf']],
  ['RAR', 0, ['Rar!\x1a']],
  ['CAB', 0, ['MSCF\0']],
  ['tar', 257, ['ustar\0', 'ustar  \0']],
] as const;

/**
 * Returns the content of a file as PEM. DER, the default export format on Windows, is converted.
 *
 * @param source names the input at the start of the error message
 * @throws InvalidValueError if the file is an archive, or is binary but is neither a certificate nor an unencrypted key
 */
export function decodeKeyFile(bytes: Buffer, source: string): string {
  const [archive] =
    ARCHIVES.find(([, at, signatures]) =>
      signatures.some((it) => bytes.toString('latin1', at, at + it.length) === it),
    ) ?? [];
  if (archive !== undefined) {
    throw new InvalidValueError(
      `${source} is an archive (${archive}). Unpack it, and use the files that it contains`,
    );
  }
  const text = isDer(bytes) ? (certificateOf(bytes) ?? privateKeyOf(bytes)) : decodeText(bytes);
  if (text !== undefined && !text.includes('\0')) return text;
  throw new InvalidValueError(
    `${source} is not PEM, but binary, such as PKCS#12 (.pfx, .p12), PKCS#7 (.p7b), a Java key store (.jks) or an encrypted key; convert it with openssl pkcs12, pkcs7 or pkey (for a .jks, run keytool -importkeystore first). If it is UTF-16 without a byte order mark, save it as UTF-8`,
  );
}

/** A DER certificate or key is either longer than 127 bytes, or a short key that starts with its version number. */
function isDer([first, second = 0, third]: Buffer): boolean {
  return first === SEQUENCE && ((second & LONG_FORM) !== 0 || third === 0x02);
}

function certificateOf(bytes: Buffer): string | undefined {
  try {
    return new X509Certificate(bytes).toString();
  } catch {
    return undefined;
  }
}

function privateKeyOf(bytes: Buffer): string | undefined {
  for (const type of KEY_FORMS) {
    try {
      const key = createPrivateKey({ key: bytes, format: 'der', type });
      return key.export({ format: 'pem', type: 'pkcs8' }).toString();
    } catch {
      // Try the next encoding.
    }
  }
  return undefined;
}
