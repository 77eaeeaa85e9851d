/** Decides which of two key pairs identifies this member after a rotation. The member table is authoritative. */
import type { EventLogger } from '../../errors/log-events.js';
import { fingerprintOf, isSameCertificate } from '../../state/certificates/inspect.js';
import { loadKeyPair, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { Failpoints } from '../member/failpoints.js';
import { pendingIdentityFile } from './pending-identity.js';
import { keepPreviousIdentity } from './previous-identities.js';

export interface SettleIdentityDeps {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: MemberIdentity;
  readonly failpoints: Failpoints;
  readonly logger: EventLogger;
}

/**
 * Call this before contacting peers. After an interrupted rotation, it switches to the new key pair if peers accept
 * only that one. The choice is provisional until the member table can be read.
 *
 * @param isAccepted whether any peer accepts the current key pair of `identity`
 */
export async function guessIdentity(
  { state, identity }: SettleIdentityDeps,
  isAccepted: () => Promise<boolean>,
): Promise<void> {
  const pending = await pendingIdentityFile.read(state.path);
  if (pending === undefined || (await isAccepted())) return;
  const present = identity.server;
  identity.server = pending;
  if (!(await isAccepted())) identity.server = present;
}

/**
 * Completes or discards a pending rotation, according to the member table.
 *
 * @param inTable this member's PEM certificate in the table
 * @returns whether the certificate changed, on disk or in memory
 */
export async function settleIdentity(
  { state, identity, failpoints, logger }: SettleIdentityDeps,
  inTable: string | undefined,
): Promise<boolean> {
  const pending = await pendingIdentityFile.read(state.path);
  if (pending === undefined) return false;
  const before = identity.server.certificate;
  const isReplaced = inTable !== undefined && isSameCertificate(inTable, pending.certificate);
  if (isReplaced) {
    const replaced = await loadKeyPair(state.path, 'server');
    if (replaced !== undefined && !isSameCertificate(replaced.certificate, pending.certificate)) {
      await keepPreviousIdentity(state.path, replaced);
    }
    await writeKeyPair(state.path, 'server', pending);
    await failpoints.reach('identity:pair-stored');
    identity.server = pending;
    logger.log({
      event: 'certificate-replaced',
      certificate: 'server',
      fingerprint: fingerprintOf(pending.certificate),
    });
  } else if (isSameCertificate(before, pending.certificate)) {
    // guessIdentity() chose the new key pair wrongly, because peers were slow to respond to the current one.
    identity.server = (await loadKeyPair(state.path, 'server')) ?? identity.server;
  }
  await pendingIdentityFile.remove(state.path);
  await failpoints.reach('identity:pair-forgotten');
  return isReplaced || !isSameCertificate(before, identity.server.certificate);
}
