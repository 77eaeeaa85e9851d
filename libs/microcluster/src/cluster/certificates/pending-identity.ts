/**
 * This member's new key pair during a rotation. It stays in `.server.next` until the member table decides the outcome.
 */
import { z } from 'zod';
import type { KeyPair } from '../../state/certificates/generate.js';
import { keyPairProblem } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

const file = new StateFile({
  entry: STATE_LAYOUT.nextServerKeyPair,
  format: jsonFormat(z.object({ certificate: z.string(), privateKey: z.string() })),
  onCorrupt: { action: 'ignore' },
});

/** Stores the key pair, readable only by its owner. */
export async function writePendingIdentity(directory: string, pair: KeyPair): Promise<void> {
  const { certificate, privateKey } = pair;
  await file.write(directory, { certificate, privateKey });
}

/** Returns the stored key pair, or `undefined` if there is no valid one. */
export async function readPendingIdentity(directory: string): Promise<KeyPair | undefined> {
  const pair = await file.read(directory);
  return pair !== undefined && keyPairProblem(pair) === undefined ? pair : undefined;
}

export async function removePendingIdentity(directory: string): Promise<void> {
  await file.remove(directory);
}
