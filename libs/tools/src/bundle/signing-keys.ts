/** Searches the finished output for the keys that sign updates, because imported code is shipped without a filter. */
import { createPrivateKey } from 'node:crypto';
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { publicKeyText } from '@microcluster/nest/internal/updates';
import { ToolError } from '../tool-error.js';
import type { FileTree } from './file-tree.js';

/** In PEM, an Ed25519 private key is one line of this length, which begins with these characters. */
const KEY_LENGTH = 64;
const KEY_START = 'MC4CAQAwBQYDK2VwBCIEI';
const KEY_LINE = new RegExp(`^[A-Za-z\\d+/]{${KEY_LENGTH}}$`);

export function hasPrivateKey(text: string): boolean {
  return text.includes(KEY_START) || text.includes('PRIVATE KEY-----');
}

/**
 * Accepts other private keys, because a published package may contain the keys of its tests.
 *
 * @throws {ToolError} if a file has the private half of one of `publicKeys`
 */
export async function assertNoSigningKey(
  tree: FileTree,
  publicKeys: readonly string[],
): Promise<void> {
  if (publicKeys.length === 0) return;
  for (const file of await tree.files()) {
    const path = join(tree.root, file);
    if (!(await lstat(path)).isFile()) continue;
    if (!publicHalves(await readFile(path)).some((key) => publicKeys.includes(key))) continue;
    throw new ToolError(
      `Cannot include ${file}: it contains the private key that signs updates. Remove the key from the project's code, files and packages.`,
    );
  }
}

function* publicHalves(content: Buffer): Generator<string> {
  for (const encoding of ['latin1', 'utf16le'] as const) {
    const find = (from: number): number => content.indexOf(Buffer.from(KEY_START, encoding), from);
    for (let at = find(0); at !== -1; at = find(at + 1)) {
      const key = content.toString(encoding, at, at + 2 * KEY_LENGTH).slice(0, KEY_LENGTH);
      if (!KEY_LINE.test(key)) continue;
      const der = Buffer.from(key, 'base64');
      yield publicKeyText(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
    }
  }
}
