/** Deletes the generated secrets that an uninitialized machine has received with a disk image. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { removeGeneratedCode } from '../auth/setup/setup-code.js';
import { removeUnusedMachineId } from '../cluster/formation/local-machine.js';
import { initializationJournal } from '../cluster/join/initialization-journal.js';
import { isInitialized } from '../cluster/start/is-initialized.js';
import type { EventLogger } from '../errors/log-events.js';
import { removeGeneratedManagementPairs } from '../http/servers/management-certificate.js';
import { DEFAULT_ORGANIZATION } from '../state/certificates/generate.js';
import { removeGeneratedPair } from '../state/certificates/generated-pairs.js';
import { isPresent } from '../state/file-presence.js';
import { STATE_LAYOUT } from '../state/layout.js';
import {
  compareMachines,
  machineIdentitySchema,
  readMachineIdentity,
  type MachineIdentity,
} from '../state/machine-identity.js';
import type { StateDirectory } from '../state/state-directory.js';
import { jsonFormat, StateFile } from '../state/state-file.js';

const ORIGIN = new StateFile({
  entry: STATE_LAYOUT.keyOrigin,
  format: jsonFormat(machineIdentitySchema),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/**
 * Call it before any secret is loaded, so that its owner generates a new one. The machine is recorded last, so the next
 * start completes an interrupted call. A member is recorded too, so that the link that it gets after a removal lasts.
 *
 * @returns whether this machine may be a copy that could not be detected
 */
export async function discardCopiedSecrets(
  state: StateDirectory,
  logger: EventLogger,
): Promise<boolean> {
  const recorded = await ORIGIN.read(state.path);
  const current = await readMachineIdentity(state.path);
  const verdict = judge(recorded, current, state.isNew);
  if (verdict === 'copy') await removeSecrets(state, logger);
  // Keep the recorded cards while none is visible, because they can still reveal a copy later.
  if (verdict !== 'copy' && current.cards.length === 0) current.cards = recorded?.cards ?? [];
  // Ignore a failure, because a member must start with a full disk.
  if (!isDeepStrictEqual(recorded, current))
    await ORIGIN.write(state.path, current).catch(() => undefined);
  return verdict === 'unknown';
}

function judge(
  recorded: MachineIdentity | undefined,
  current: MachineIdentity,
  isNew: boolean,
): ReturnType<typeof compareMachines> {
  // Releases up to 0.5 have recorded nothing. In a new directory, any key is the operator's.
  if (recorded === undefined) return isNew ? 'same' : 'copy';
  // Copies can share one of two cards, and an image can be built in a container, or on a machine without a card.
  const hasNewCard = current.cards.some((mac) => !recorded.cards.includes(mac));
  const hasAllCards = recorded.cards.every((mac) => current.cards.includes(mac));
  if (hasNewCard && (recorded.cards.length === 0 || !hasAllCards)) return 'copy';
  return compareMachines(recorded, current);
}

async function removeSecrets(state: StateDirectory, logger: EventLogger): Promise<void> {
  // The rollback of an interrupted bootstrap or join still needs the member's keys, and then deletes them itself.
  if ((await initializationJournal.pending(state.path)) === undefined) {
    if (await hasMemberFiles(state)) return;
    await removeGeneratedPair(state.path, 'server', DEFAULT_ORGANIZATION);
    for (const file of await readdir(state.certificatesPath)) {
      const { name, ext } = path.parse(file);
      if (ext === '.crt') await removeGeneratedPair(state.certificatesPath, name, name);
    }
  }
  await removeGeneratedManagementPairs(state.path);
  await removeGeneratedCode(state.path);
  await removeUnusedMachineId(state.path);
  logger.log({ event: 'copied-secrets-discarded' });
}

/** Also true for a member that has lost some of its files, or whose disk is not mounted. */
async function hasMemberFiles(state: StateDirectory): Promise<boolean> {
  return (await isPresent(state.daemonConfigPath)) || isInitialized(state).catch(() => true);
}
