/** The endpoints through which members share sessions and revocations (protocol.md, "Credentials"). */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import {
  MEMBER_SESSIONS_PATH,
  memberSessionsSchema,
  redemptionSchema,
  REDEMPTIONS_PATH,
  REVOCATIONS_PATH,
  revocationsSchema,
  type MemberSessions,
} from '../../auth/credentials/credential-peers.js';
import { CredentialSync } from '../../auth/credentials/credential-sync.js';
import { LoginLinks } from '../../auth/credentials/login-links.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { Tickets } from '../../auth/credentials/tickets.js';
import { parseValue } from '../../protocol/parse-body.js';

@Injectable()
export class CredentialPeersEndpoints {
  constructor(
    private readonly sessions: Sessions,
    private readonly links: LoginLinks,
    private readonly tickets: Tickets,
    private readonly sync: CredentialSync,
    private readonly server: ManagementServer,
  ) {}

  @CoreRoute('GET', MEMBER_SESSIONS_PATH, {
    allowedBeforeInit: true,
    doc: { summary: 'List the sessions that this member knows', reply: memberSessionsSchema },
  })
  list(): MemberSessions {
    return { management_url: this.server.url ?? null, sessions: this.sessions.known() };
  }

  @CoreRoute('POST', REVOCATIONS_PATH, {
    allowedBeforeInit: true,
    doc: { summary: 'Pass on revocations', body: revocationsSchema },
  })
  receive({ body }: CoreRequest): Promise<void> {
    return this.sync.receive(parseValue(revocationsSchema, body, 'list of revocations').sessions);
  }

  @CoreRoute('POST', REDEMPTIONS_PATH, {
    allowedBeforeInit: true,
    doc: {
      summary: 'Redeem a login code or a ticket that another member has received',
      body: redemptionSchema,
      reply: z.looseObject({}),
    },
  })
  async redeem({ body }: CoreRequest) {
    const { secret } = parseValue(redemptionSchema, body, 'redemption');
    const result = this.tickets.redeemOwn(secret) ?? (await this.links.redeemOwn(secret));
    if (result === undefined) throw new MicroclusterError('RECORD_NOT_FOUND', { what: 'Code' });
    return result;
  }
}
