import { generateKeyPairSync } from 'node:crypto';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FileTree } from './file-tree.js';
import { folderWith } from './folder.fixture.js';
import { rejectPrivateFiles, secretKind } from './private-files.js';

const SECRET = 'aB'.repeat(32);
const { privateKey, publicKey } = generateKeyPairSync('ed25519', {
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  publicKeyEncoding: { type: 'spki', format: 'pem' },
});

describe('secretKind', () => {
  it.each([
    ['secret', `${SECRET}\n`, 'a cluster secret'],
    ['rotating', `\uFEFF${SECRET}\r\n${SECRET}\r\n`, 'a cluster secret'],
    ['tls.pem', privateKey, 'a private key'],
    ['account.json', JSON.stringify({ privateKey }), 'a private key'],
    ['identity', `AGE-SECRET-KEY-1${'Q'.repeat(58)}\n`, 'a private key'],
    ['.env', 'A=1', 'private settings'],
    ['.env.production', 'A=1', 'private settings'],
    ['.env.example', 'A=1', undefined],
    ['public.pem', publicKey, undefined],
    ['image.sha256', SECRET, undefined],
    ['help.html', 'Paste the text after -----BEGIN PRIVATE KEY----- here.', undefined],
    ['empty', '', undefined],
  ])('classifies %s in UTF-8 and UTF-16', (name, text, kind) => {
    expect(secretKind(name, Buffer.from(text))).toBe(kind);
    expect(secretKind(name, Buffer.from(text, 'utf16le'))).toBe(kind);
  });
});

describe('copying assets', () => {
  const copy = (source: string) => new FileTree(folderWith()).copy(source, 'a', rejectPrivateFiles);

  it('rejects a state directory, a folder that contains one, and a file inside one', async () => {
    const root = folderWith({ 'data/n1/node.lock': '', 'data/n1/database/0001': '' });
    for (const asset of ['data', 'data/n1', 'data/n1/database/0001']) {
      await expect(copy(join(root, asset))).rejects.toThrow(`${root}/data/n1 is a state directory`);
    }
  });

  it('rejects a symbolic link to a secret', async () => {
    const root = folderWith({ secret: SECRET, 'public/index.html': '' });
    await symlink('../secret', join(root, 'public/link'));
    await expect(copy(join(root, 'public'))).rejects.toThrow('it contains a cluster secret');
  });

  it('rejects a cycle of symbolic links', async () => {
    const root = folderWith();
    await symlink('.', join(root, 'self'));
    await expect(copy(root)).rejects.toThrow('it contains itself');
  });
});
