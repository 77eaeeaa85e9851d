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
      reason: `it calls this member "${name}", and the cluster knows it as "${before.name}"; write that name there again, since a member keeps its name`,
    });
  }
  if (known === undefined) return;
  throw new MicroclusterError('STATE_FILE_UNREADABLE', {
    file: path.join(stateDir, 'server.crt'),
    reason: `it is not the certificate by which the cluster knows "${name}"; put the server.crt and server.key of before back, start the daemon, and replace them with microctl certificates renew. If they are lost, remove this member and let it join anew, or, if it is the only one, save its data with microctl backup while the daemon is stopped`,
  });
}
