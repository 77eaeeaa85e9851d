/** The key pairs that this member has replaced, and by which some other may still know it alone: `.server.previous`. */
import path from 'node:path';
import { removeFileDurably, writeFileAtomic } from '@microcluster/dqlite/atomic-file';
import { z } from 'zod';
import type { KeyPair } from '../../state/certificates/generate.js';
import { isSameCertificate } from '../../state/certificates/inspect.js';
import { readIfPresent } from '../../state/file-presence.js';

const FILE = '.server.previous';
const schema = z.array(z.object({ certificate: z.string(), privateKey: z.string() }));

/** All of them, the latest last; a file that cannot be read counts as empty, since members learn from the table as well. */
export async function readPreviousIdentities(directory: string): Promise<readonly KeyPair[]> {
  try {
    return schema.parse(JSON.parse((await readIfPresent(path.join(directory, FILE))) ?? '[]'));
  } catch {
    return [];
  }
}

/** Keeps one more; only the owner may read them. */
export async function keepPreviousIdentity(directory: string, pair: KeyPair): Promise<void> {
  const { certificate, privateKey } = pair;
  const kept = await readPreviousIdentities(directory);
  const others = kept.filter((one) => !isSameCertificate(one.certificate, certificate));
  const text = JSON.stringify([...others, { certificate, privateKey }]);
  await writeFileAtomic(path.join(directory, FILE), text, 0o600);
}

/** Forgets all. */
export async function removePreviousIdentities(directory: string): Promise<void> {
  await removeFileDurably(path.join(directory, FILE));
}
