/** This member's previous key pairs, in `.server.previous`. A peer that missed a rotation trusts only one of these. */
import type { KeyPair } from '../../state/certificates/generate.js';
import { isSameCertificate } from '../../state/certificates/inspect.js';
import { keyPairListFile } from '../../state/certificates/key-pair-list.js';
import { STATE_LAYOUT } from '../../state/layout.js';

const file = keyPairListFile(STATE_LAYOUT.previousServerKeyPairs);

/** Returns them, the newest last. An unreadable file counts as empty, because peers also read the member table. */
export async function readPreviousIdentities(directory: string): Promise<readonly KeyPair[]> {
  return (await file.read(directory)) ?? [];
}

/** Appends a key pair. The file is readable only by its owner. */
export async function keepPreviousIdentity(directory: string, pair: KeyPair): Promise<void> {
  const { certificate, privateKey } = pair;
  const kept = await readPreviousIdentities(directory);
  const others = kept.filter((entry) => !isSameCertificate(entry.certificate, certificate));
  await file.write(directory, [...others, { certificate, privateKey }]);
}

export async function removePreviousIdentities(directory: string): Promise<void> {
  await file.remove(directory);
}
