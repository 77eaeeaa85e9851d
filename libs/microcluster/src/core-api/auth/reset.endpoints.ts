/** Resets an only member for an administrator, who gets the new setup code (protocol.md, "Reset"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { Injectable } from '@nestjs/common';
import { SetupCode } from '../../auth/setup/setup-code.js';
import { Setup } from '../../auth/setup/setup.js';
import { PasswordChecks } from '../../auth/users/password-checks.js';
import { OnlyMemberReset } from '../../cluster/removal/only-member-reset.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { parseForm } from '../../protocol/parse-body.js';
import { RESET_PATH, resetReplySchema, resetRequestSchema } from '../../protocol/reset.js';
import type { SetupLink } from '../../protocol/setup.js';

/** How long the wipe waits until the response has been sent, in milliseconds. */
const RESPONSE_TIMEOUT_MS = 5_000;

@Injectable()
export class ResetEndpoints {
  constructor(
    private readonly reset: OnlyMemberReset,
    private readonly passwords: PasswordChecks,
    private readonly setup: Setup,
    private readonly code: SetupCode,
    private readonly server: ManagementServer,
  ) {}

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
    const link = await this.nextLink();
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

  /** A member does not accept the code, so it can exist before the reset. An unusable code then changes nothing. */
  private async nextLink(): Promise<SetupLink['link']> {
    const { url, fingerprint = null } = this.server;
    if (url === undefined || !this.setup.isEnabled) return null;
    // This call deletes the previous code if no earlier one has, so that no later one deletes the new code.
    await this.setup.isOpen();
    return { url: await this.code.link(url), fingerprint };
  }
}
