/**
 * The key that identifies a member must be unique. The keys of the cluster certificate and of additional servers are
 * sent to every member. If one of them also identified a member, any other member could impersonate it, even after
 * being removed.
 */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

/** A certificate and the purpose of its key. */
export interface KeyUse {
  /** A noun phrase for error messages. */
  readonly what: string;
  /** In PEM format. */
  readonly certificate: string;
}

type KnownMember = Pick<TrustedMember, 'name' | 'certificate'>;

/** The keys that identify members. */
export function memberKeysOf(members: readonly KnownMember[]): KeyUse[] {
  return members.map(({ name, certificate }) => ({ what: `the member "${name}"`, certificate }));
}

/** The keys that are shared with every member. */
export function sharedKeysOf(
  clusterCertificates: readonly string[],
  servers: Iterable<readonly [name: string, pair: Pick<KeyPair, 'certificate'>]>,
): KeyUse[] {
  return [
    ...clusterCertificates.map((certificate) => ({
      what: 'the cluster certificate',
      certificate,
    })),
    ...Array.from(servers, ([name, { certificate }]) => ({
      what: `the server "${name}"`,
      certificate,
    })),
  ];
}

/**
 * Checks whether a certificate has the same key as any of `others`.
 *
 * @param certificate in PEM format
 * @returns the problem, or `undefined` if its key is unique
 */
export function sharedKeyFault(certificate: string, others: readonly KeyUse[]): string | undefined {
  const key = publicKeyIdOf(certificate);
  const other = others.find((entry) => publicKeyIdOf(entry.certificate) === key);
  if (other === undefined) return undefined;
  return (
    `it has the same key as ${other.what}; use a different key, because anyone who holds a member's key can ` +
    'impersonate that member'
  );
}

/**
 * Checks, before this daemon becomes a member, that the key that will identify it is unique.
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR`
 */
export async function requireUniqueKey(
  state: Pick<StateDirectory, 'path' | 'certificatesPath'>,
  { server, cluster }: Pick<MemberIdentity, 'server' | 'cluster'>,
  members: readonly KnownMember[] = [],
): Promise<void> {
  const servers = await loadAdditionalKeyPairs(state.certificatesPath, 'skip');
  const others = [...sharedKeysOf([cluster.certificate], servers), ...memberKeysOf(members)];
  const fault = sharedKeyFault(server.certificate, others);
  if (fault === undefined) return;
  const reason =
    `${fault} (files server.crt and server.key in ${state.path}; if you delete them, the daemon generates a new ` +
    'pair at its next start)';
  throw new MicroclusterError('INVALID_KEY_PAIR', { name: 'server', reason });
}
