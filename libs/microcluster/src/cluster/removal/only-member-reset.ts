/** Deletes a cluster that has one member, which no removal can do (protocol.md, "Reset"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import { failedWith } from '../../errors/failed-with.js';
import { inField } from '../../errors/field-error.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import { runHookWithTimeout } from '../hooks/hook-timeout.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { CoreTables } from '../records/core-tables.js';
import type { MembershipQueue } from '../records/membership-queue.js';
import type { MemberReset } from './member-reset.js';

export interface OnlyMemberResetDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly daemon: Pick<Daemon, 'signal'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  readonly queue: MembershipQueue;
  readonly reset: Pick<MemberReset, 'run'>;
  readonly logger: EventLogger;
}

export interface OnlyMemberResetRequest {
  /** The member that the caller means. */
  readonly name: string;
  /** Continues if `preRemove` fails or exceeds `timeouts.request`. */
  readonly force: boolean;
  /** Aborts when the caller leaves, which cancels the reset until it has begun to close the member. */
  readonly caller: AbortSignal;
  /** See {@link MemberReset.run}. */
  readonly beforeWipe: () => Promise<void>;
}

export class OnlyMemberReset {
  private isRunning = false;

  constructor(private readonly deps: OnlyMemberResetDeps) {}

  /** @throws MicroclusterError `BAD_REQUEST` for another name, `CONFLICT` with other members; the hook's error */
  async run(request: OnlyMemberResetRequest): Promise<void> {
    const { identity, daemon, queue, reset } = this.deps;
    if (request.name !== identity.name) {
      const reason = `The name of this member is "${identity.name}"; nothing was changed`;
      throw inField('name', badRequest(reason));
    }
    if (this.isRunning) {
      throw new MicroclusterError('CONFLICT', { reason: 'This member is already being reset' });
    }
    this.isRunning = true;
    const signal = anySignal(daemon.signal, request.caller);
    try {
      await this.requireNoOthers(signal);
      await this.runPreRemove(request, signal);
      // Check again, because a machine can join during the hook. The queue then keeps joiners out until the end.
      await queue.run(async () => {
        await this.requireNoOthers(signal);
        signal.throwIfAborted();
        await reset.run(request.beforeWipe);
      }, signal);
    } finally {
      this.isRunning = false;
    }
  }

  /** A member counts even if it is offline, is still joining, or is only in the Raft configuration. */
  private async requireNoOthers(canceled: AbortSignal): Promise<void> {
    const { args, identity, coreTables, runtime } = this.deps;
    const signal = anySignal(canceled, timeLimit(args.timeouts.request));
    const rows = await coreTables.read(({ members }) => members.list(), { signal });
    const nodes = await runtime.opened.members(signal);
    const names = rows.map(({ name }) => name).filter((name) => name !== identity.name);
    const addresses = nodes
      .map(({ address }) => address)
      .filter((address) => !sameAddress(address, identity.address));
    const others = names.length > 0 ? names : addresses;
    if (others.length === 0) return;
    throw new MicroclusterError('CONFLICT', {
      reason: `The cluster has other members: ${others.join(', ')}. Remove "${identity.name}" from the cluster instead, or remove them first`,
    });
  }

  private async runPreRemove(
    { name, force }: OnlyMemberResetRequest,
    signal: AbortSignal,
  ): Promise<void> {
    const { args, hooks, logger } = this.deps;
    const limit = { timeoutMs: args.timeouts.request, caller: force ? undefined : signal };
    try {
      await runHookWithTimeout({ hook: 'preRemove', signal, ...limit }, (bounded) =>
        hooks
          .run('preRemove', { signal: bounded }, { force })
          .catch(failedWith(`Failed to execute pre-remove hook on cluster member "${name}"`)),
      );
    } catch (error) {
      signal.throwIfAborted();
      if (!force) throw inField('force', error);
      logger.warn({ event: 'reset-hook-failed', error });
    }
  }
}
