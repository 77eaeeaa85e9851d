/** Resets an only member for an administrator, who gets the new setup code (protocol.md, "Reset"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { Injectable } from '@nestjs/common';
import { NextSetupLinks } from '../../auth/setup/next-setup-links.js';
import { PasswordChecks } from '../../auth/users/password-checks.js';
import { OnlyMemberReset } from '../../cluster/removal/only-member-reset.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseForm } from '../../protocol/parse-body.js';
import { RESET_PATH, resetReplySchema, resetRequestSchema } from '../../protocol/reset.js';
import { NEXT_SETUP_LINK_PATH, setupLinkSchema, type SetupLink } from '../../protocol/setup.js';

/** How long the wipe waits until the response has been sent, in milliseconds. */
const RESPONSE_TIMEOUT_MS = 5_000;

@Injectable()
export class ResetEndpoints {
  constructor(
    private readonly reset: OnlyMemberReset,
    private readonly passwords: PasswordChecks,
    private readonly links: NextSetupLinks,
  ) {}

  @CoreRoute('POST', NEXT_SETUP_LINK_PATH, {
    audit: false,
    doc: {
      summary: "Get the setup link that works after this member's removal",
      reply: setupLinkSchema,
    },
  })
  async nextLink({ context }: CoreRequest): Promise<SetupLink> {
    return { link: await this.links.forPeer(context.peer?.name) };
  }

  @CoreRoute('POST', RESET_PATH, {
    scope: 'members',
    audit: 'member.reset',
    doc: {
      summary: "Delete the cluster of an only member, and return the machine's setup link",
      body: resetRequestSchema,
      reply: resetReplySchema,
    },
  })
  async run(request: CoreRequest): Promise<SetupLink> {
    const { name, password, force } = parseForm(resetRequestSchema, request.body, 'request');
    request.audit({ target: name, ...(force && { detail: 'forced' }) });
    const isLocal = request.actor.kind === 'local';
    if (!isLocal) await this.requireAdministrator(request, password);
    // Get the link first, so that an unusable code changes nothing.
    const link = await this.links.own();
    await new Promise<void>((respond, reject) => {
      // A browser gets its response before the wipe. A crash would otherwise leave it without the code.
      const beforeWipe = async (): Promise<void> => {
        if (isLocal) return;
        const sent = new Promise<void>((resolve) => request.afterReply(resolve));
        respond();
        await untilAbort(sent, timeLimit(RESPONSE_TIMEOUT_MS));
      };
      this.reset.run({ name, force, caller: request.signal, beforeWipe }).then(respond, reject);
    });
    return { link };
  }

  /** No scope is enough, because the reset deletes all data, and the code controls the machine. */
  private async requireAdministrator(request: CoreRequest, password: string): Promise<void> {
    const { actor } = request;
    if (!actor.scopes.includes('admin')) {
      throw new MicroclusterError('SCOPE_MISSING', { scope: 'admin' });
    }
    if (actor.owner?.isLogin !== true) {
      const reason =
        'Only a user who has logged in with a password can reset a member; otherwise, run `microctl cluster reset` on the machine';
      throw new MicroclusterError('FORBIDDEN', { reason });
    }
    await this.passwords.confirm(actor, { field: 'password', password }, request);
  }
}
