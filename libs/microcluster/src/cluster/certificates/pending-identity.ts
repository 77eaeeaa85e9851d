/**
 * This member's new key pair during a rotation. It stays in `.server.next` until the member table decides the outcome.
 */
import type { KeyPair } from '../../state/certificates/generate.js';
import { storedKeyPairSchema } from '../../state/certificates/key-pair-list.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

/** Readable only by its owner. An invalid key pair counts as missing. */
export const pendingIdentityFile = new StateFile<KeyPair>({
  entry: STATE_LAYOUT.nextServerKeyPair,
  format: jsonFormat(storedKeyPairSchema, ({ certificate, privateKey }) =>
    JSON.stringify({ certificate, privateKey }),
  ),
  onCorrupt: { action: 'ignore' },
});
