/** Opens the state directory and loads this member's identity from it. */
import { hostname } from 'node:os';
import path from 'node:path';
import { DqliteError } from '@microcluster/dqlite';
import { previousCertificates } from '../cluster/certificates/previous-certificates.js';
import { requireMemberKeyPair } from '../cluster/start/is-initialized.js';
import { engineFile } from '../database/engine/recorded-engine.js';
import type { EventLogger } from '../errors/log-events.js';
import { groupId } from '../http/listeners/unix-socket.js';
import { recoverAtStart } from '../operations/recovery/at-start.js';
import type { ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { warnAboutReadableKeys } from '../state/certificates/exposed-keys.js';
import { loadKeyPair, loadOrGenerateKeyPair } from '../state/certificates/key-pair-files.js';
import { STATE_LAYOUT } from '../state/layout.js';
import { MemberIdentity } from '../state/member-identity.js';
import { StateDirectory } from '../state/state-directory.js';
import { discardCopiedSecrets } from './copied-secrets.js';

/** Opens the state directory, and completes a pending recovery. */
export async function openState(args: ParsedDaemonArgs): Promise<StateDirectory> {
  const { stateDir, version, socketGroup, logger } = args;
  await rejectUnsupportedPlatform(args);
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

/** Fails at startup instead of at the bootstrap. The embedded engine needs only POSIX, so tests can use it on macOS. */
async function rejectUnsupportedPlatform({ engine, stateDir }: ParsedDaemonArgs): Promise<void> {
  const { platform } = process;
  if (platform === 'linux') return;
  const name = engine ?? (await engineFile.read(path.join(stateDir, STATE_LAYOUT.database.name)));
  if (name !== 'sqlite' || platform === 'win32') {
    throw new DqliteError('UNSUPPORTED_PLATFORM', { platform });
  }
}

/** Loads the key pairs. If the member has no key pair yet, generates one for the host name. */
export async function loadIdentity(
  state: StateDirectory,
  logger: EventLogger,
): Promise<MemberIdentity> {
  await requireMemberKeyPair(state);
  const mayBeCopy = await discardCopiedSecrets(state, logger);
  await warnAboutReadableKeys(state.path, logger);
  const server = await loadOrGenerateKeyPair(state.path, 'server', { commonName: hostname() });
  const cluster = await loadKeyPair(state.path, 'cluster');
  const identity = new MemberIdentity({
    name: hostname(),
    address: '',
    server,
    ...(cluster === undefined ? {} : { cluster }),
  });
  identity.mayBeCopy = mayBeCopy;
  identity.previousCertificates = await previousCertificates.load(state.path);
  return identity;
}
