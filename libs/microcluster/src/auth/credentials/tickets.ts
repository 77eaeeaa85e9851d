/** Download tickets. A browser cannot add a header to a download, and a token must never appear in a URL. */
import { z } from 'zod';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { CredentialRequest } from '../../http/authorization/credentials.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { CredentialPeers } from './credential-peers.js';
import { issuerOf, PREFIXES } from './formats.js';
import { OneTimeSecrets } from './one-time-secrets.js';

const LIFETIME_MS = 60_000;
export const TICKET_PARAMETER = 'ticket';

/** A session or an API token is verified again when the ticket is used. The application's user is taken as it was. */
const holderSchema = z.union([
  z.object({ token: z.string() }),
  z.object({ name: z.string(), scopes: z.array(z.string()).readonly() }),
]);
export type TicketHolder = z.output<typeof holderSchema>;

const grantSchema = z.object({ target: z.string(), holder: holderSchema });
type Grant = z.output<typeof grantSchema>;

export interface TicketsDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly peers: Pick<CredentialPeers, 'redeem'>;
}

export class Tickets {
  private readonly secrets = new OneTimeSecrets<Grant>(PREFIXES.ticket, LIFETIME_MS);

  constructor(private readonly deps: TicketsDeps) {}

  /**
   * @param token the actor's session token or API token, if it has one
   * @param target a path, with its query if it has one
   */
  issue({ name, scopes }: Actor, token: string | undefined, target: string): string {
    const [path = '', ...query] = target.split('?');
    return this.secrets.issue(this.deps.identity.name, {
      target: canonical(path, new URLSearchParams(query.join('?'))),
      holder: token === undefined ? { name, scopes } : { token },
    });
  }

  /**
   * Redeems a ticket here, or on the member that it names. A request for another path consumes it too.
   *
   * @throws MicroclusterError `UNAUTHENTICATED` unless the ticket was issued for this request
   */
  async redeem(ticket: string, request: CredentialRequest): Promise<TicketHolder> {
    const issuer = issuerOf(PREFIXES.ticket, ticket) ?? '';
    const grant =
      this.redeemOwn(ticket) ??
      (await this.deps.peers.redeem(issuer, ticket, grantSchema, request.closed));
    const isMatch = grant?.target === canonical(request.path, request.query);
    if (grant !== undefined && isMatch && request.method === 'GET') return grant.holder;
    const fault =
      grant === undefined
        ? 'was already used, has expired, or is unknown'
        : 'was issued for another request';
    throw new MicroclusterError('UNAUTHENTICATED', {
      reason: `The download ticket ${fault}; start the download again`,
    });
  }

  redeemOwn(ticket: string): Grant | undefined {
    return this.secrets.redeem(ticket);
  }
}

/** The path and the query without the ticket, independent of the order and the encoding of the parameters. */
function canonical(path: string, query: URLSearchParams): string {
  const rest = new URLSearchParams(query);
  rest.delete(TICKET_PARAMETER);
  rest.sort();
  return `${path}?${rest.toString()}`;
}
