/** API tokens and download tickets (protocol.md, "Credentials"). */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { badRequest } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ApiTokens } from '../../auth/credentials/api-tokens.js';
import { auditable, bearerToken } from '../../auth/credentials/formats.js';
import { Tickets } from '../../auth/credentials/tickets.js';
import {
  API_TOKENS_PATH,
  apiTokenRequestSchema,
  apiTokenSchema,
  createdApiTokenSchema,
  ticketRequestSchema,
  ticketSchema,
  TICKETS_PATH,
  type ApiToken,
  type CreatedApiToken,
  type DownloadTicket,
} from '../../protocol/credentials.js';
import { parseForm, parseValue } from '../../protocol/parse-body.js';
import { AUTHENTICATED } from '../../protocol/scopes.js';

@Injectable()
export class ApiTokensEndpoints {
  constructor(
    private readonly tokens: ApiTokens,
    private readonly tickets: Tickets,
  ) {}

  @CoreRoute('POST', API_TOKENS_PATH, {
    scope: 'credentials',
    audit: 'api-token.create',
    allowedWhileWaiting: true,
    doc: {
      summary: 'Create an API token',
      body: apiTokenRequestSchema,
      reply: createdApiTokenSchema,
    },
  })
  async create({ body, actor, audit }: CoreRequest): Promise<CreatedApiToken> {
    const request = parseForm(apiTokenRequestSchema, body, 'request for an API token');
    audit({ target: request.name });
    const created = await this.tokens.create(actor, request);
    audit({ detail: `scopes ${created.scopes.join()}; expires ${created.expires_at ?? 'never'}` });
    return created;
  }

  @CoreRoute('GET', API_TOKENS_PATH, {
    scope: 'credentials',
    allowedWhileWaiting: true,
    doc: { summary: 'List the API tokens', reply: z.array(apiTokenSchema) },
  })
  list({ signal }: CoreRequest): Promise<ApiToken[]> {
    return this.tokens.list(signal);
  }

  @CoreRoute('DELETE', `${API_TOKENS_PATH}/{name}`, {
    scope: 'credentials',
    audit: 'api-token.revoke',
    allowedWhileWaiting: true,
    doc: { summary: 'Revoke an API token' },
  })
  revoke({ params, audit }: CoreRequest): Promise<void> {
    const name = params['name'] ?? '';
    audit({ target: auditable(name) });
    if (auditable(name) !== name) {
      const reason =
        "Pass the token's name, not the token; find it with `microctl api-tokens list`";
      throw badRequest(reason);
    }
    return this.tokens.revoke(name);
  }

  @CoreRoute('POST', TICKETS_PATH, {
    scope: AUTHENTICATED,
    audit: false,
    allowedBeforeInit: true,
    doc: { summary: 'Issue a download ticket', body: ticketRequestSchema, reply: ticketSchema },
  })
  issueTicket({ body, actor, headers }: CoreRequest): DownloadTicket {
    const { path } = parseValue(ticketRequestSchema, body, 'request for a ticket');
    const token = bearerToken(headers.authorization);
    if (token === undefined && actor.kind !== 'application') {
      const reason = 'Tickets are for clients of the management server; request the path directly';
      throw badRequest(reason);
    }
    return { ticket: this.tickets.issue(actor, token, path) };
  }
}
