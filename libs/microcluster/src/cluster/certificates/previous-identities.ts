/** The key pairs that this member has replaced, and by which some other may still know it alone: `.server.previous`. */
import { z } from 'zod';
import type { KeyPair } from '../../state/certificates/generate.js';
import { isSameCertificate } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

const file = new StateFile({
  entry: STATE_LAYOUT.previousServerKeyPairs,
  format: jsonFormat(z.array(z.object({ certificate: z.string(), privateKey: z.string() }))),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** All of them, the latest last; a file that cannot be read counts as empty, since members learn from the table as well. */
export async function readPreviousIdentities(directory: string): Promise<readonly KeyPair[]> {
  return (await file.read(directory)) ?? [];
}

/** Keeps one more; only the owner may read them. */
export async function keepPreviousIdentity(directory: string, pair: KeyPair): Promise<void> {
  const { certificate, privateKey } = pair;
  const kept = await readPreviousIdentities(directory);
  const others = kept.filter((one) => !isSameCertificate(one.certificate, certificate));
  await file.write(directory, [...others, { certificate, privateKey }]);
}

/** Forgets all. */
export async function removePreviousIdentities(directory: string): Promise<void> {
  await file.remove(directory);
}
