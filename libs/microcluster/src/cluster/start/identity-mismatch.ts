/** Distinguishes a member that the cluster has removed from one whose identity files were edited. */
import path from 'node:path';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { DaemonConfig } from '../../protocol/schemas.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';

/**
 * A member needs its name and address to start. Backup and recovery read the file without this check.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming `file` and the line to add
 */
export function requireCompleteConfig(
  file: string,
  { name, address }: Pick<DaemonConfig, 'name' | 'address'>,
  trust: Pick<TrustStore, 'byName' | 'byAddress'>,
): void {
  if (name !== '' && address !== '') return;
  const [key, value] =
    address === ''
      ? ['address', trust.byName(name)?.address ?? 'IP:PORT']
      : ['name', trust.byAddress(address)?.name ?? 'NAME'];
  throw new MicroclusterError('STATE_FILE_UNREADABLE', {
    file,
    reason: `it has no ${key}; add the line ${key}: "${value}", or restore the file from a backup`,
  });
}

/**
 * Prevents this member from being treated as removed if its own trust store lists it under a different name or
 * certificate. In that case it is still a member, but the cluster cannot recognize it.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming the changed file
 */
export function requireSameIdentity(
  stateDir: string,
  { name, server }: Pick<MemberIdentity, 'name' | 'server'>,
  trust: Pick<TrustStore, 'byName' | 'byFingerprint'>,
): void {
  const fingerprint = fingerprintOf(server.certificate);
  const known = trust.byName(name);
  if (known?.fingerprint === fingerprint) return;
  const before = trust.byFingerprint(fingerprint);
  if (before !== undefined) {
    throw new MicroclusterError('STATE_FILE_UNREADABLE', {
      file: path.join(stateDir, 'daemon.yaml'),
      reason:
        `it names this member "${name}", but the cluster knows it as "${before.name}"; restore that name, ` +
        'because a member cannot be renamed',
    });
  }
  if (known === undefined) return;
  throw new MicroclusterError('STATE_FILE_UNREADABLE', {
    file: path.join(stateDir, 'server.crt'),
    reason:
      `it is not the certificate that the cluster has for "${name}"; restore the previous server.crt and ` +
      'server.key, start the daemon, and rotate them with microctl certificates renew. If they are lost, remove ' +
      'this member and join it again. If it is the only member, save its data with microctl backup while the ' +
      'daemon is stopped',
  });
}
