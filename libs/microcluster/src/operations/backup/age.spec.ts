import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import {
  armor,
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { afterAll, describe, expect, it } from 'vitest';
import { decrypt, encryptionFor, readIdentities, withoutArmor } from './age.js';
import type { Bytes } from './storage/backup-storage.js';

/** age encrypts 64 KiB at a time, and adds a tag of 16 bytes. */
const BLOCK = 64 * 1024;
const PLAIN = randomBytes(2 * BLOCK);
const root = await mkdtemp(path.join(tmpdir(), 'age-'));
const key = await generateX25519Identity();
const recipient = await identityToRecipient(key);
const sealed = await buffer(encryptionFor([recipient])(chunksOf(PLAIN)));
afterAll(() => rm(root, { recursive: true }));

async function* chunksOf(bytes: Uint8Array, size = 10_001): Bytes {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function open(bytes: Bytes, identities: string | Buffer = key): Promise<Buffer> {
  const file = path.join(root, 'identity');
  await writeFile(file, identities);
  return buffer(decrypt(bytes, await readIdentities(file), 'It'));
}

describe('age streams', () => {
  it('are decrypted by the key of each recipient', async () => {
    for (const generate of [generateX25519Identity, generateHybridIdentity]) {
      const identities = [await generate(), await generate()];
      const encrypt = encryptionFor(await Promise.all(identities.map(identityToRecipient)));
      const both = await buffer(encrypt(chunksOf(PLAIN)));
      for (const identity of identities) {
        expect((await open(chunksOf(both), identity)).equals(PLAIN)).toBe(true);
      }
    }
  });

  it('are decrypted if age-encryption 0.3, which version 0.6 uses, has written them', async () => {
    const file = new URL('legacy/encrypted.fixture.json', import.meta.url);
    const [classical, postQuantum] = JSON.parse(await readFile(file, 'utf8'));
    for (const { identity, base64 } of [classical, postQuantum]) {
      const plain = await open(chunksOf(Buffer.from(base64, 'base64')), identity);
      expect(String(plain)).toBe('a backup');
    }
  });

  it('are rejected quickly if their header does not end', async () => {
    async function* endless(): Bytes {
      yield Buffer.from('age-encryption.org/v1\n-> ');
      for (let mib = 0; mib < 32; mib += 1) yield Buffer.alloc(2 ** 20, 'a');
      throw new Error('The header has no limit');
    }
    await expect(open(endless())).rejects.toThrow('truncated or modified');
  });

  it('read only a little ahead of their consumer', async () => {
    let read = 0;
    async function* endless(): Bytes {
      for (; ; read += 1) yield PLAIN;
    }
    const iterator = encryptionFor([recipient])(endless())[Symbol.asyncIterator]();
    for (let block = 0; block < 6; block += 1) await iterator.next();
    await new Promise((resolve) => setImmediate(resolve));
    expect(read).toBeLessThan(8);
    await iterator.return?.();
  });

  it.each([30, sealed.length - BLOCK - 16, sealed.length - 1])(
    'are rejected if they end early (%#)',
    async (length) => {
      await expect(open(chunksOf(sealed.subarray(0, length)))).rejects.toThrow(
        'truncated or modified',
      );
    },
  );

  it('pass on the error of their source', async () => {
    async function* failing(): Bytes {
      yield sealed.subarray(0, BLOCK);
      throw new Error('disconnected');
    }
    await expect(open(failing())).rejects.toThrow(/^disconnected$/);
    await expect(buffer(encryptionFor([recipient])(failing()))).rejects.toThrow(/^disconnected$/);
  });

  it('are decoded from armor with Windows line endings, in chunks of any size', async () => {
    const bytes = randomBytes(100);
    const text = Buffer.from(`\uFEFF${armor.encode(bytes).replaceAll('\n', '\r\n')}`);
    for (const size of [1, 7, 1_000])
      expect(await buffer(withoutArmor(chunksOf(text, size)))).toEqual(bytes);
  });
});

describe('age keys', () => {
  it('are read from a file with comments, other keys and another encoding', async () => {
    const text = `\uFEFF# created\r\n${await generateX25519Identity()}\r\n\r\n${key} \r\n`;
    expect((await open(chunksOf(sealed), Buffer.from(text, 'utf16le'))).equals(PLAIN)).toBe(true);
  });

  it('are never quoted in an error', async () => {
    await expect(open(chunksOf(sealed), key.slice(0, -1))).rejects.toThrow(
      /^A private key in \S+ is damaged; [a-z ]+$/,
    );
    await expect(open(chunksOf(sealed), recipient)).rejects.toThrow('has no age private key');
    await expect(readIdentities(key)).rejects.toThrow(/not the private key itself$/);
    expect(() => encryptionFor([`age1${'q'.repeat(58)}`])).toThrow('recipient 1 is not a valid');
  });
});
