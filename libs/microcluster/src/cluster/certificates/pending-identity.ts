/** A new key pair of this member that the cluster may or may not know yet: `.server.next`, until the table has decided. */
import { z } from 'zod';
import type { KeyPair } from '../../state/certificates/generate.js';
import { keyPairFault } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

const file = new StateFile({
  entry: STATE_LAYOUT.nextServerKeyPair,
  format: jsonFormat(z.object({ certificate: z.string(), privateKey: z.string() })),
  onCorrupt: { action: 'ignore' },
});

/** Keeps the pair; only the owner may read it. */
export async function writePendingIdentity(directory: string, pair: KeyPair): Promise<void> {
  const { certificate, privateKey } = pair;
  await file.write(directory, { certificate, privateKey });
}

/** The pair that was kept; `undefined` when there is none that can be used. */
export async function readPendingIdentity(directory: string): Promise<KeyPair | undefined> {
  const pair = await file.read(directory);
  return pair !== undefined && keyPairFault(pair) === undefined ? pair : undefined;
}

/** Forgets it. */
export async function removePendingIdentity(directory: string): Promise<void> {
  await file.remove(directory);
}
