/** Recognizes an encrypted backup, and decrypts it. The ciphers are loaded only for such a backup. */
import type { Decrypter } from 'age-encryption';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { Bytes } from './storage/backup-storage.js';

const AGE_MAGIC = 'age-encryption.org/';
const ARMOR_MAGIC = '-----BEGIN AGE ENCRYPTED FILE-----';
/** How many bytes {@link encodingOf} needs. */
export const HEAD_BYTES = 64;

export function encodingOf(head: Uint8Array): 'age' | 'armor' | 'plain' {
  const text = new TextDecoder().decode(head.subarray(0, HEAD_BYTES));
  if (text.startsWith(AGE_MAGIC)) return 'age';
  return text.trimStart().startsWith(ARMOR_MAGIC) ? 'armor' : 'plain';
}

/** Write access to the storage is enough to forge a backup that is not encrypted, so it never stands in for one that is. */
export function assertPlaintextAllowed(location: string, identities: Decrypter | undefined): void {
  const remedies = [
    ...(/\.age$/i.test(location) ? ['remove .age from its name'] : []),
    ...(identities === undefined ? [] : ['omit --identity']),
  ];
  if (remedies.length === 0) return;
  throw new InvalidValueError(
    `${location} is not encrypted, so it may have been replaced. If you trust it, ${remedies.join(' and ')}`,
  );
}

/** Yields the plain backup, whether `bytes` is encrypted or not. */
export async function* decrypted(
  bytes: Bytes,
  location: string,
  identities: Decrypter | undefined,
): Bytes {
  const iterator = bytes[Symbol.asyncIterator]();
  try {
    let head = Buffer.alloc(0);
    while (head.length < HEAD_BYTES) {
      const next = await iterator.next();
      if (next.done === true) break;
      head = Buffer.concat([head, next.value]);
    }
    const all = (async function* () {
      if (head.length > 0) yield head;
      yield* { [Symbol.asyncIterator]: () => iterator };
    })();
    const encoding = encodingOf(head);
    if (encoding === 'plain') {
      assertPlaintextAllowed(location, identities);
      return yield* all;
    }
    if (identities === undefined) {
      throw new InvalidValueError(
        `${location} is encrypted; choose its key file in the console, or pass that file to microctl as --identity FILE`,
      );
    }
    const { decrypt, withoutArmor } = await import('./age.js');
    yield* decrypt(encoding === 'armor' ? withoutArmor(all) : all, identities, location);
  } finally {
    await iterator.return?.();
  }
}
