/** Chooses the certificate that an additional listener presents. */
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
  /**
   * Why certificate files that may be meant for this server are not used. Set only if another key pair is presented
   * instead.
   */
  readonly unused?: string;
}

/**
 * A server with `dedicatedCertificate` gets a generated certificate if it has none. That certificate names the server
 * and this machine, and is valid for the addresses at which the server is reachable. Any other server presents the key
 * pair that the operator has put in `certificates/`, or else the Core API's key pair.
 *
 * @param address the server's listen address
 * @param directory `certificates/` in the state directory
 * @param core the Core API's key pair: the member's before initialization, and the cluster's afterward
 * @throws MicroclusterError `INVALID_KEY_PAIR` if the certificate and key do not match or one of them is missing
 */
export async function chooseCertificate(
  server: Pick<DeclaredServer, 'name' | 'dedicatedCertificate'>,
  address: string,
  directory: string,
  core: KeyPair,
  virtualAddress?: string,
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
        alternatives: [hostname(), ...reachableAt(address, virtualAddress)],
      }));
    return { source: 'dedicated', keyPair, ...(nameless !== undefined && { unused: nameless }) };
  }
  if (custom !== undefined) return { source: 'custom', keyPair: custom };
  const unused = (await describeIncompletePair(directory, name)) ?? nameless;
  if (unused === undefined) return { source: 'core', keyPair: core };
  if (await isPresent(path.join(directory, `${name}.crt`))) {
    // Fail, because presenting another certificate than the operator installed could go unnoticed for a long time.
    throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason: unused });
  }
  return { source: 'core', keyPair: core, unused };
}

/** The IPs at which a listener is reachable: its own, or all that this machine can have if it listens on a wildcard address. */
function reachableAt(address: string, virtualAddress: string | undefined): readonly string[] {
  const { hostname: ip, isWildcard } = Address.parse(address);
  if (!isWildcard) return [ip];
  return virtualAddress === undefined ? ownIps() : [...ownIps({ virtualAddress }), virtualAddress];
}
