/** Opens the state directory and loads this member's identity from it. */
import { hostname } from 'node:os';
import { loadPreviousCertificates } from '../cluster/certificates/previous-certificates.js';
import { requireMemberKeyPair } from '../cluster/start/holds-member.js';
import type { EventLogger } from '../errors/log-events.js';
import { groupId } from '../http/listeners/unix-socket.js';
import { recoverAtStart } from '../operations/recovery/at-start.js';
import type { ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { warnAboutReadableKeys } from '../state/certificates/exposed-keys.js';
import { loadKeyPair, loadOrGenerateKeyPair } from '../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../state/member-identity.js';
import { StateDirectory } from '../state/state-directory.js';

/** Opens the state directory, and completes a pending recovery. */
export async function openState(args: ParsedDaemonArgs): Promise<StateDirectory> {
  const { stateDir, version, socketGroup, logger } = args;
  // Logged first, so that the operator always sees which state directory the daemon uses.
  logger.log({ event: 'starting', stateDir, version });
  const group = socketGroup === undefined ? undefined : await groupId(socketGroup);
  const directory = await StateDirectory.open(stateDir, group);
  for (const trash of directory.undeleted) {
    logger.warn({ event: 'leftover-not-deleted', directory: trash });
  }
  try {
    await recoverAtStart(directory.path, logger);
  } catch (error) {
    await directory.close();
    throw error;
  }
  return directory;
}

/** Loads the key pairs. If the member has no key pair yet, generates one for the host name. */
export async function loadIdentity(
  state: StateDirectory,
  logger: EventLogger,
): Promise<MemberIdentity> {
  await requireMemberKeyPair(state);
  await warnAboutReadableKeys(state.path, logger);
  const server = await loadOrGenerateKeyPair(state.path, 'server', { commonName: hostname() });
  const cluster = await loadKeyPair(state.path, 'cluster');
  const identity = new MemberIdentity({
    name: hostname(),
    address: '',
    server,
    ...(cluster === undefined ? {} : { cluster }),
  });
  identity.previousCertificates = await loadPreviousCertificates(state.path);
  return identity;
}
