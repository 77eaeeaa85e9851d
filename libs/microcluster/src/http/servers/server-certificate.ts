/** Chooses the certificate that an additional listener shows. */
import { hostname } from 'node:os';
import path from 'node:path';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { ownIps } from '../../protocol/member-address.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import {
  describeIncompletePair,
  describeGenericPair,
} from '../../state/certificates/incomplete-pair.js';
import { loadKeyPair, loadOrGenerateKeyPair } from '../../state/certificates/key-pair-files.js';
import { isPresent } from '../../state/file-presence.js';
import type { DeclaredServer } from './declared-servers.js';

/** Where a listener's certificate comes from. */
export type CertificateSource = 'dedicated' | 'custom' | 'core';

/** A certificate and where it comes from. */
export interface ChosenCertificate {
  readonly source: CertificateSource;
  readonly keyPair: KeyPair;
  /** Why files that may be there for this server are not used; only where another pair is shown instead. */
  readonly unused?: string;
}

/**
 * A dedicated certificate is made when it is missing; it names the server and this machine, and is good for the
 * addresses at which the server can be reached. Without one, a pair that somebody put into
 * `certificates/` is shown, or else that of the Core API.
 *
 * @param address where the server listens
 * @param directory `certificates/` of the state directory
 * @param core the pair of the Core API: the server's before initialisation, the cluster's after
 * @throws MicroclusterError `INVALID_KEY_PAIR` when files do not fit together or one of the two is missing
 */
export async function chooseCertificate(
  server: Pick<DeclaredServer, 'name' | 'dedicatedCertificate'>,
  address: string,
  directory: string,
  core: KeyPair,
): Promise<ChosenCertificate> {
  const { name } = server;
  const custom = await loadKeyPair(directory, name);
  const nameless = custom === undefined ? await describeGenericPair(directory, name) : undefined;
  if (server.dedicatedCertificate) {
    const keyPair =
      custom ??
      (await loadOrGenerateKeyPair(directory, name, {
        commonName: name,
        subject: { organization: name, commonName: hostname() },
        alternatives: [hostname(), ...reachableAt(address)],
      }));
    return { source: 'dedicated', keyPair, ...(nameless !== undefined && { unused: nameless }) };
  }
  if (custom !== undefined) return { source: 'custom', keyPair: custom };
  const unused = (await describeIncompletePair(directory, name)) ?? nameless;
  if (unused === undefined) return { source: 'core', keyPair: core };
  if (await isPresent(path.join(directory, `${name}.crt`))) {
    // Showing another certificate than the one that was put there would go unnoticed for too long.
    throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason: unused });
  }
  return { source: 'core', keyPair: core, unused };
}

/** The IPs that lead to a listener: its own, or those of this machine where it listens on all. */
function reachableAt(address: string): readonly string[] {
  const { ip, isWildcard } = Address.parse(address);
  return isWildcard ? ownIps() : [ip];
}
