/** Encrypts and decrypts streams in the age format. Import this file on demand, because it loads the ciphers. */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { Decrypter, Encrypter } from 'age-encryption';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import { invalidBackupError } from './backup-format.js';
import type { Bytes } from './storage/backup-storage.js';

const MAX_IDENTITY_BYTES = 64 * 1024;
const CHUNK_BYTES = 256 * 1024;
const OTHER_KEYS =
  'For a passphrase, an SSH key or a plugin, decrypt the backup with "age --decrypt" first';

/**
 * Returns a function that encrypts a stream, which each of the recipients can then decrypt.
 *
 * @throws InvalidValueError if a recipient has a typing error
 */
export function encryptionFor(recipients: readonly string[]): (bytes: Bytes) => Bytes {
  const encrypter = new Encrypter();
  for (const [index, recipient] of recipients.entries()) {
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw new InvalidValueError(
        `Backup recipient ${index + 1} is not a valid age public key; copy it again from "age-keygen -y FILE"`,
      );
    }
  }
  return async function* encrypt(bytes) {
    yield* await encrypter.encrypt(ReadableStream.from(bytes));
  };
}

/**
 * Reads a file that `age-keygen` has written. The errors never quote it.
 *
 * @throws InvalidValueError if it has no valid private key; a system error if it cannot be read
 */
export async function readIdentities(file: string): Promise<Decrypter> {
  if (/AGE-SECRET-KEY-/i.test(file)) {
    throw new InvalidValueError('Pass the path of the identity file, not the private key itself');
  }
  const text = decodeText(await buffer(createReadStream(file, { end: MAX_IDENTITY_BYTES })), file);
  const keys = text.match(/^[ \t]*AGE-SECRET-KEY-\S+/gm) ?? [];
  if (keys.length === 0) {
    throw new InvalidValueError(
      `${file} has no age private key, which is a line that begins with AGE-SECRET-KEY-. ${OTHER_KEYS}`,
    );
  }
  const decrypter = new Decrypter();
  try {
    for (const key of keys) decrypter.addIdentity(key.trim());
  } catch {
    throw new InvalidValueError(
      `A private key in ${file} is damaged; use another copy of the file`,
    );
  }
  return decrypter;
}

/**
 * Decrypts the one backup that has this file key.
 *
 * @throws InvalidValueError unless `hex` has the length of a file key
 */
export function withFileKey(hex: string): Decrypter {
  if (!/^[0-9a-f]{32}$/i.test(hex)) {
    throw new InvalidValueError('The file key of a backup must have 32 hexadecimal digits');
  }
  const decrypter = new Decrypter();
  decrypter.addIdentity({ unwrapFileKey: () => Buffer.from(hex, 'hex') });
  return decrypter;
}

/**
 * Yields the plaintext. It is complete only if the iteration ends without an error.
 *
 * @param source how error messages refer to the backup
 * @throws InvalidValueError if no identity matches; MicroclusterError `BAD_REQUEST` if the bytes are damaged; any error
 * of `bytes`
 */
export async function* decrypt(bytes: Bytes, identities: Decrypter, source: string): Bytes {
  let readError: unknown;
  async function* input(): Bytes {
    try {
      for await (const chunk of bytes) {
        // Small chunks let the event loop run, and bound what the cipher queues.
        for (let at = 0; at < chunk.byteLength; at += CHUNK_BYTES) {
          yield chunk.subarray(at, at + CHUNK_BYTES);
        }
      }
    } catch (error) {
      readError = error;
      throw error;
    }
  }
  try {
    yield* await identities.decrypt(ReadableStream.from(input()));
  } catch (error) {
    if (readError !== undefined) throw readError;
    if (errorMessage(error).startsWith('no identity matched')) {
      throw new InvalidValueError(
        `${source} was not encrypted for this identity; use the private key of one of its recipients. ${OTHER_KEYS}`,
      );
    }
    throw invalidBackupError(source, new Error('it was truncated or modified', { cause: error }));
  }
}

/** Decodes the text that `age --armor` writes. The decryption detects any damage. */
export async function* withoutArmor(bytes: Bytes): Bytes {
  // The data lies between the ten dashes of the first line and those of the last line.
  let dashes = 0;
  let rest = '';
  for await (const chunk of bytes) {
    for (const [index, text] of Buffer.from(chunk).toString('latin1').split('-').entries()) {
      if (index > 0) dashes += 1;
      if (dashes === 10) rest += text.replaceAll(/\s/g, '');
    }
    const whole = rest.length - (rest.length % 4);
    yield Buffer.from(rest.slice(0, whole), 'base64');
    rest = rest.slice(whole);
  }
}
