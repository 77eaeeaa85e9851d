/** Which of two key pairs is this member's: the one whose certificate the member table has. */
import type { LoggerService } from '@nestjs/common';
import { fingerprintOf, isSameCertificate } from '../../state/certificates/inspect.js';
import { loadKeyPair, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { Failpoints } from '../member/failpoints.js';
import { readPendingIdentity, removePendingIdentity } from './pending-identity.js';
import { keepPreviousIdentity } from './previous-identities.js';

export interface SettleIdentityDeps {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: MemberIdentity;
  readonly failpoints: Failpoints;
  readonly logger: LoggerService;
}

/**
 * Before this member calls others: takes the new pair of an interrupted replacement for its own where nobody
 * accepts the present one any more. What the table says, once it can be read, decides for good.
 *
 * @param isAccepted whether any other member accepts this one as `identity` has it now
 */
export async function guessIdentity(
  { state, identity }: SettleIdentityDeps,
  isAccepted: () => Promise<boolean>,
): Promise<void> {
  const pending = await readPendingIdentity(state.path);
  if (pending === undefined || (await isAccepted())) return;
  const present = identity.server;
  identity.server = pending;
  if (!(await isAccepted())) identity.server = present;
}

/**
 * Ends an interrupted or running replacement by what the table has.
 *
 * @param inTable this member's certificate in the table, PEM
 * @returns whether this member's certificate is another one now than its files had, or than it has used, before
 */
export async function settleIdentity(
  { state, identity, failpoints, logger }: SettleIdentityDeps,
  inTable: string | undefined,
): Promise<boolean> {
  const pending = await readPendingIdentity(state.path);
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
    // Taken for its own by a guess, where the others were slow to answer to the present one.
    identity.server = (await loadKeyPair(state.path, 'server')) ?? identity.server;
  }
  await removePendingIdentity(state.path);
  await failpoints.reach('identity:pair-forgotten');
  return isReplaced || !isSameCertificate(before, identity.server.certificate);
}
