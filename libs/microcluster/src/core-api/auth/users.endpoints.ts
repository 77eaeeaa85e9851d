/** The built-in users (protocol.md, "Users"). No audit entry or response contains a password or a hash. */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { UserAccounts } from '../../auth/users/user-accounts.js';
import { requireUsers, UserLogins } from '../../auth/users/user-logins.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { parseForm } from '../../protocol/parse-body.js';
import { AUTHENTICATED } from '../../protocol/scopes.js';
import {
  changedPasswordSchema,
  OWN_PASSWORD_PATH,
  passwordChangeSchema,
  userChangeSchema,
  userRequestSchema,
  USERS_PATH,
  userSchema,
  type ChangedPassword,
  type User,
} from '../../protocol/users.js';

const MANAGE = { scope: 'credentials:users', allowedWhileWaiting: true } as const;

@Injectable()
export class UsersEndpoints {
  constructor(
    private readonly accounts: UserAccounts,
    private readonly logins: UserLogins,
    private readonly server: ManagementServer,
  ) {}

  @CoreRoute('GET', USERS_PATH, {
    ...MANAGE,
    doc: { summary: 'List the users', reply: z.array(userSchema) },
  })
  list({ signal }: CoreRequest): Promise<User[]> {
    requireUsers(this.server);
    return this.accounts.list(signal);
  }

  @CoreRoute('POST', USERS_PATH, {
    ...MANAGE,
    audit: 'user.add',
    doc: { summary: 'Add a user', body: userRequestSchema, reply: userSchema },
  })
  async add({ body, actor, audit, signal }: CoreRequest): Promise<User> {
    requireUsers(this.server);
    const request = parseForm(userRequestSchema, body, 'user');
    audit({ target: request.name });
    const user = await this.accounts.add(actor, request, signal);
    audit({ detail: `scopes ${user.scopes.join()}` });
    return user;
  }

  @CoreRoute('PUT', `${USERS_PATH}/{name}`, {
    ...MANAGE,
    audit: 'user.change',
    doc: {
      summary: "Change a user's scopes or password",
      body: userChangeSchema,
      reply: userSchema,
    },
  })
  async change({ params, body, actor, audit, signal }: CoreRequest): Promise<User> {
    requireUsers(this.server);
    const change = parseForm(userChangeSchema, body, 'change of a user');
    const user = await this.accounts.change(actor, params['name'] ?? '', change, signal);
    const changes = [
      change.scopes && `scopes ${user.scopes.join()}`,
      change.password && 'new password',
    ];
    audit({ detail: changes.filter(Boolean).join('; ') });
    return user;
  }

  @CoreRoute('DELETE', `${USERS_PATH}/{name}`, {
    ...MANAGE,
    audit: 'user.remove',
    doc: { summary: "Remove a user, and end the user's sessions and tokens" },
  })
  remove({ params, actor }: CoreRequest): Promise<void> {
    requireUsers(this.server);
    return this.accounts.remove(actor, params['name'] ?? '');
  }

  @CoreRoute('PUT', OWN_PASSWORD_PATH, {
    scope: AUTHENTICATED,
    audit: 'user.change-password',
    allowedWhileWaiting: true,
    doc: {
      summary: "Change the caller's password, and end the user's other sessions",
      body: passwordChangeSchema,
      reply: changedPasswordSchema,
    },
  })
  async changePassword(request: CoreRequest): Promise<ChangedPassword> {
    const { actor, body, audit } = request;
    audit({ target: actor.name });
    const change = parseForm(passwordChangeSchema, body, 'change of the password');
    return { device_token: await this.logins.changePassword(actor, change, request) };
  }
}
