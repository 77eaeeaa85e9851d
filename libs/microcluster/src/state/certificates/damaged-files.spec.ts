import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from './generate.js';
import { loadKeyPair, writeKeyPair } from './key-pair-files.js';

it.each([
  { file: 'server.key', part: 'privateKey', offset: 40, reason: 'the private key is damaged' },
  { file: 'server.crt', part: 'certificate', offset: 20, reason: 'the certificate is damaged' },
] as const)(
  'names $file if it still parses after a bit has flipped',
  async ({ file, part, offset, reason }) => {
    const directory = mkdtempSync(join(tmpdir(), 'damaged-key-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const pair = await generateKeyPair({ commonName: 'c1' });
    await writeKeyPair(directory, 'server', pair);
    const lines = pair[part].trim().split('\n');
    const der = Buffer.from(lines.slice(1, -1).join(''), 'base64');
    der[offset] ^= 1;
    writeFileSync(
      join(directory, file),
      [lines[0], ...der.toString('base64').match(/.{1,64}/g), lines.at(-1), ''].join('\n'),
    );

    await expect(loadKeyPair(directory, 'server')).rejects.toThrow(
      `${reason} (files server.crt and server.key in ${directory})`,
    );
  },
);
