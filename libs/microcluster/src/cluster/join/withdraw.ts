/** Tells the cluster that a joiner is not coming, so that nothing of it stays behind there (protocol.md, "Bootstrap and join"). */
import type { LoggerService } from '@nestjs/common';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { isClientError } from '../../errors/client-error.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';

export interface WithdrawalDeps {
  readonly identity: Pick<MemberIdentity, 'dialling'>;
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly logger: LoggerService;
}

/** A member that may take the message. */
export interface WithdrawalAddressee {
  readonly address: string;
  /** PEM of the certificate that it shows. */
  readonly certificate: string;
}

/** A client of a member of whom nothing but this is known. The caller closes it. */
export function clientOf(
  { address, certificate }: WithdrawalAddressee,
  { identity, args }: Pick<WithdrawalDeps, 'identity' | 'args'>,
): MicroclusterClient {
  return new MicroclusterClient({
    address,
    identity: identity.dialling,
    trusted: certificate,
    timeoutMs: args.timeouts.request,
    ...routeTo(address, args),
  });
}

/**
 * Asks the addressees in turn to remove the member called `name`, until one has done it. Those that cannot
 * are logged: where all fail, the leader reaps a joiner that stays silent.
 *
 * @returns whether one has done it
 */
export async function withdraw(
  { identity, args, logger }: WithdrawalDeps,
  addressees: readonly WithdrawalAddressee[],
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  for (const { address, certificate } of addressees) {
    const client = clientOf({ address, certificate }, { identity, args });
    try {
      await client.removeMember(name, { force: true, signal });
      return true;
    } catch (error) {
      // Nobody of that name: the cluster has forgotten us, or never knew us.
      if (isClientError(error, 'REPLIED') && error.status === 404) return true;
      logger.warn({ event: 'withdrawal-failed', address, error });
    } finally {
      await client.close();
    }
  }
  return false;
}
