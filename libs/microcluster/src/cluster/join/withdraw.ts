/** Withdraws a join, so that the cluster keeps no record of the joiner (protocol.md, "Bootstrap and join"). */
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { isClientError } from '../../errors/client-error.js';
import type { EventLogger } from '../../errors/log-events.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { MemberRuntime } from '../member/member-runtime.js';

export interface WithdrawalDeps {
  readonly identity: Pick<MemberIdentity, 'address' | 'clientIdentity'>;
  readonly runtime: Pick<MemberRuntime, 'isOpen' | 'opened' | 'handOver'>;
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly logger: EventLogger;
}

/** A member that can receive the withdrawal. */
export interface WithdrawalAddressee {
  readonly address: string;
  /** The PEM certificate that it presents. */
  readonly certificate: string;
}

/** Creates a client for a member that is known only by address and certificate. The caller must close it. */
export function clientOf(
  { address, certificate }: WithdrawalAddressee,
  { identity, args }: Pick<WithdrawalDeps, 'identity' | 'args'>,
): MicroclusterClient {
  return new MicroclusterClient({
    address,
    identity: identity.clientIdentity,
    trusted: certificate,
    timeoutMs: args.timeouts.request,
    ...routeTo(address, args),
  });
}

/**
 * Asks each addressee in turn to remove the member `name`, until one succeeds. Failures are logged. If all fail, the
 * leader eventually removes the silent joiner.
 *
 * @returns whether the member was removed
 */
export async function withdraw(
  { identity, runtime, args, logger }: WithdrawalDeps,
  addressees: readonly WithdrawalAddressee[],
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  // A joiner can be elected while its hooks run. The others would then forward the request to this daemon, which rejects it.
  const leader =
    runtime.isOpen && (await runtime.opened.knownLeader(signal).catch(() => undefined));
  if (leader === identity.address) await runtime.handOver();
  // State the timeout, so that the leader does not spend all of it on `postRemove` hooks.
  const timeoutMs = args.timeouts.request;
  for (const { address, certificate } of addressees) {
    const client = clientOf({ address, certificate }, { identity, args });
    try {
      await client.removeMember(name, { force: true, signal, timeoutMs });
      return true;
    } catch (error) {
      // The cluster has already removed this member, or never admitted it.
      if (isClientError(error, 'REPLIED') && error.status === 404) return true;
      logger.warn({ event: 'withdrawal-failed', address, error });
    } finally {
      await client.close();
    }
  }
  return false;
}
