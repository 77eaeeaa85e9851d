/** Creates and reads age key files. A private key stays in the page's memory, and no error quotes it. */

const MAX_KEY_FILE_BYTES = 64 * 1024;

export interface NewKey {
  /** The public key. */
  readonly recipient: string;
  /** The key file, as `age-keygen` writes it. */
  readonly text: string;
}

export async function createKey(): Promise<NewKey> {
  const age = await loadAge();
  const identity = await age.generateX25519Identity();
  const recipient = await age.identityToRecipient(identity);
  const created = new Date().toISOString().replace(/\.\d+/, '');
  return { recipient, text: `# created: ${created}\n# public key: ${recipient}\n${identity}\n` };
}

/** The public keys of the private keys in a file. */
export async function readRecipients(keyFile: File): Promise<string[]> {
  const age = await loadAge();
  const identities = await readIdentities(keyFile);
  return Promise.all(identities.map((identity) => age.identityToRecipient(identity))).catch(() => {
    throw new Error(`A private key in ${keyFile.name} is damaged. Use another copy of the file`);
  });
}

/**
 * Derives the key that decrypts only one backup, in hexadecimal digits.
 *
 * @param head the first bytes of the backup
 */
export async function deriveFileKey(keyFile: File, head: Uint8Array): Promise<string> {
  // This reports a damaged key without quoting it.
  await readRecipients(keyFile);
  const decrypter = new (await loadAge()).Decrypter();
  for (const identity of await readIdentities(keyFile)) decrypter.addIdentity(identity);
  const key = await decrypter.decryptHeader(head).catch((cause: unknown) => {
    throw new Error(
      String(cause).includes('no identity matched')
        ? `${keyFile.name} is not the key of this backup. Choose the key that was in use when the backup was taken`
        : 'The backup is damaged. Choose another backup',
    );
  });
  return Array.from(key, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

async function readIdentities(file: File): Promise<string[]> {
  const buffer = await file
    .slice(0, MAX_KEY_FILE_BYTES)
    .arrayBuffer()
    .catch(() => {
      throw new Error(`${file.name} has changed or cannot be read. Choose it again`);
    });
  const bytes = new Uint8Array(buffer);
  // Windows PowerShell redirects the output of age-keygen as UTF-16 with a byte order mark.
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  const lines = new TextDecoder(encoding).decode(bytes).match(/^[ \t]*AGE-SECRET-KEY-\S+/gm);
  if (lines === null) {
    throw new Error(
      `${file.name} has no private key, which is a line that begins with AGE-SECRET-KEY-. Choose a key file from this page or from age-keygen`,
    );
  }
  return [...new Set(lines.map((line) => line.trim()))];
}

/** The ciphers are in a script of their own, because few visits need them. */
async function loadAge(): Promise<typeof import('age-encryption')> {
  // The library needs the Web Crypto API, which browsers offer only in a secure context.
  if (!isSecureContext) {
    throw new Error('To work with keys, open the console over HTTPS or at a loopback address');
  }
  return import('age-encryption').catch(() => {
    throw new Error('The member did not send the encryption script. Reload the page');
  });
}
