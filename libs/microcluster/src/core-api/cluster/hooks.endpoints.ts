/** Runs hooks at the request of other members: `/core/internal/hooks/{hookType}` (protocol.md, "Hooks"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import {
  callbackSchema,
  KEY_PROOF_HOOK,
  KeyProofs,
} from '../../cluster/certificates/key-proofs.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { failedWith } from '../../errors/failed-with.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { goObject } from '../../protocol/go-object.js';
import { parseValue } from '../../protocol/parse-body.js';
import { textSchema } from '../../protocol/scalars.js';
import {
  daemonConfigSchema,
  newMemberHookSchema,
  removeMemberHookSchema,
} from '../../protocol/schemas.js';
import { MemberIdentity } from '../../state/member-identity.js';

const newMemberNameSchema = goObject({
  new_member: goObject({ name: textSchema }).default({ name: '' }),
});

/** The body depends on the hook type. */
const hookSchema = z.union([removeMemberHookSchema, newMemberHookSchema, daemonConfigSchema]);

@Injectable()
export class HooksEndpoints {
  constructor(
    private readonly hooks: HookRunner,
    private readonly identity: MemberIdentity,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly proofs: KeyProofs,
  ) {}

  @CoreRoute('POST', '/core/internal/hooks/{hookType}', {
    proxyTarget: true,
    // Check the state first. A starting member may not know a new member yet, whose join fails on any error other than 503.
    stateBeforeTrust: true,
    audit: 'hook.run',
    doc: { summary: 'Run a hook on this member', body: hookSchema },
  })
  async run({ params, body, context, signal: caller }: CoreRequest): Promise<void> {
    // The calling member disconnects when its operation gives up.
    const signal = anySignal(this.daemon.signal, caller);
    switch (params['hookType']) {
      case 'pre-remove':
        return this.runRemovalHook('preRemove', 'pre-remove', body, signal);
      case 'post-remove':
        return this.runRemovalHook('postRemove', 'post-remove', body, signal);
      case 'on-new-member':
        return this.runNewMemberHook(body, signal);
      case 'on-daemon-config-update':
        return this.runConfigHook(body, signal);
      case KEY_PROOF_HOOK: {
        const { nonce } = parseValue(callbackSchema, body, 'KeyProof');
        return context.peer && this.proofs.recordCallback(nonce, context.peer.name);
      }
      default:
        throw new MicroclusterError('FAILED', {
          reason: 'No valid hook found for the given type',
        });
    }
  }

  private async runRemovalHook(
    hook: 'preRemove' | 'postRemove',
    type: string,
    body: unknown,
    signal: AbortSignal,
  ): Promise<void> {
    const options = parseValue(removeMemberHookSchema, body, 'HookRemoveMemberOptions');
    await this.hooks
      .run(hook, { signal }, options)
      .catch(
        failedWith(`Failed to execute ${type} hook on cluster member "${this.identity.name}"`),
      );
  }

  private async runNewMemberHook(body: unknown, signal: AbortSignal): Promise<void> {
    // A missing member is parsed as a member without a name, for which the protocol has a message (protocol.md,
    // "Hooks").
    const { new_member: named } = parseValue(newMemberNameSchema, body, 'HookNewMemberOptions');
    if (named.name === '') {
      throw new MicroclusterError('FAILED', {
        reason: 'No new member name given for NewMember hook execution',
      });
    }
    const { new_member: member } = parseValue(newMemberHookSchema, body, 'HookNewMemberOptions');
    // By now all members trust the new member, so it can become a voter.
    this.runtime.opened.refreshRoles();
    await this.hooks
      .run('newMember', { signal }, member)
      .catch(failedWith(`Failed to run hook after system "${member.name}" has joined the cluster`));
  }

  private async runConfigHook(body: unknown, signal: AbortSignal): Promise<void> {
    const config = parseValue(daemonConfigSchema, body, 'DaemonConfig');
    await this.hooks
      .run('daemonConfigUpdate', { signal }, config)
      .catch(
        failedWith(
          `Failed to run hook on "${this.identity.name}" after daemon received local config update`,
        ),
      );
  }
}
