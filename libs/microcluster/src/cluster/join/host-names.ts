/** The conditions under which a member may have a host name as its address (protocol.md, "Host names"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { resolver } from '@microcluster/dqlite/internal/dialing';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { isGoPeer } from '../../client/peer-kind.js';
import { errorMessage } from '../../errors/causes.js';
import { hintFor } from '../../errors/hints.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { Address, hasHostName } from '../../protocol/address.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Peers } from '../peers/peers.js';

/** A member that can use host names responds with 200. */
export const HOST_NAMES_PATH = '/core/internal/host-names';

/** The timeout of a lookup, or of a request to a member. It outlasts one DNS server that does not respond. */
const TIMEOUT_MS = 8_000;
/** How Go members reject an address with a host name. */
const HOST_NAME_REJECTED = /ParseAddr\(/;

export interface HostNameDeps {
  readonly identity: { readonly name: string };
  readonly trust: Pick<TrustStore, 'list'>;
  readonly peers: Pick<Peers, 'with'>;
}

/**
 * Checks that all members can use the address that a member is about to get. Call it on the leader, in the membership
 * queue. An IP always passes.
 *
 * @throws MicroclusterError 400 if the name does not resolve or a member cannot use names; 503 if a member is unreachable
 */
export async function requireUsableAddress(
  { identity, trust, peers }: HostNameDeps,
  member: { readonly name: string; readonly address: string },
  signal: AbortSignal,
): Promise<void> {
  if (!hasHostName(member.address)) return;
  await requireResolvable(member.address, identity.name, signal);
  // Skip the check. All members passed it when the cluster got its first host name, or when they joined afterward.
  if (trust.list().some(({ address }) => hasHostName(address))) return;
  const others = trust.list().filter(({ name }) => name !== identity.name && name !== member.name);
  const call = { signal, timeoutMs: TIMEOUT_MS };
  const check = async ({ name, address }: typeof member): Promise<void> => {
    try {
      await peers.with(address, (client) => client.request('GET', HOST_NAMES_PATH, call));
    } catch (cause) {
      if (isGoPeer(cause)) throw literalAddressRequired(`The member "${name}"`, cause);
      const message = `Cannot check whether "${name}" can use host names: ${errorMessage(cause)}`;
      throw specificError('MEMBERS_UNREACHABLE', message, { cause, verbatim: true });
    }
  };
  await Promise.all(others.map(check));
}

/**
 * Rejects a joiner that could not read the addresses of the members.
 *
 * @throws MicroclusterError 400
 */
export function requireHostNameSupport(
  members: readonly { readonly address: string }[],
  joiner: { readonly name: string; readonly host_names?: boolean | undefined },
): void {
  const named = members.find(({ address }) => hasHostName(address));
  if (named === undefined || joiner.host_names === true) return;
  throw literalAddressRequired(
    `The cluster has the address "${named.address}", but the joining member "${joiner.name}"`,
  );
}

/**
 * @param memberName the name of this member
 * @throws MicroclusterError 400 if the address has a host name that does not resolve on this machine
 */
export async function requireResolvable(
  address: string,
  memberName: string,
  signal: AbortSignal,
): Promise<void> {
  const { host } = Address.parse(address);
  try {
    await resolver.resolve(host, anySignal(signal, timeLimit(TIMEOUT_MS)));
  } catch (cause) {
    signal.throwIfAborted();
    const reason = `The host name "${host}" cannot be resolved on ${memberName} (${errorMessage(cause)}); ${hintFor('HOST_NAME_UNKNOWN')}`;
    throw badRequest(reason, { cause });
  }
}

/** Explains the parse error with which a member rejects a host name. Returns `undefined` for any other error. */
export function explainRejectedHostName(
  address: string,
  error: unknown,
): MicroclusterError | undefined {
  const isRejected = hasHostName(address) && HOST_NAME_REJECTED.test(errorMessage(error));
  if (!isRejected) return undefined;
  return literalAddressRequired(`The address "${address}" was rejected by a member that`, error);
}

function literalAddressRequired(subject: string, cause?: unknown): MicroclusterError {
  const message = `${subject} runs Go Microcluster, and cannot use host names`;
  return specificError('LITERAL_ADDRESS_REQUIRED', message, { cause });
}
