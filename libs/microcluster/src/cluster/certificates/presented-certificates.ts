/** The certificates that this member presents, under the names that are used to rotate them. */
import path from 'node:path';
import { expiryOf } from '../../state/certificates/inspect.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { CertificateFile } from './expiry.js';

/**
 * Returns `server`, `cluster` if it exists, and the certificates of additional servers.
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR` if a certificate and its key file do not match
 */
export async function presentedCertificates(
  identity: Pick<MemberIdentity, 'server' | 'cluster' | 'hasCluster'>,
  state: Pick<StateDirectory, 'path' | 'certificatesPath'>,
): Promise<CertificateFile[]> {
  const additional = await loadAdditionalKeyPairs(state.certificatesPath);
  return [
    inState('server', identity.server.certificate),
    ...(identity.hasCluster ? [inState('cluster', identity.cluster.certificate)] : []),
    ...[...additional].map(([name, { certificate }]) => ({
      name,
      certificate,
      file: path.join(state.certificatesPath, `${name}.crt`),
    })),
  ];

  function inState(name: string, certificate: string): CertificateFile {
    return { name, certificate, file: path.join(state.path, `${name}.crt`) };
  }
}

/** Returns their expiry dates. @throws the errors of {@link presentedCertificates} */
export async function presentedExpiries({
  identity,
  state,
}: {
  readonly identity: Parameters<typeof presentedCertificates>[0];
  readonly state: Parameters<typeof presentedCertificates>[1];
}): Promise<{ readonly name: string; readonly expires: Date }[]> {
  const presented = await presentedCertificates(identity, state);
  return presented.map(({ name, certificate }) => ({ name, expires: expiryOf(certificate) }));
}
