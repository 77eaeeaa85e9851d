/** The network calls of a removal, to other members and to dqlite. */
import type { ReplicationMembers } from '../../database/engine/database-runtime.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { readLostMembers } from '../../state/lost-members.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { runNotificationHook, type CallerDeadline, type HookLimit } from '../hooks/hook-timeout.js';
import type { ApplicationPeers } from '../hooks/application-peers.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import { answersOf, type Peers } from '../peers/peers.js';
import type { TrustPropagation } from '../peers/trust-propagation.js';
import type { RemovalTarget } from './decide-removal.js';

export interface RemovalOptions {
  /** Continues after a failed step. */
  readonly force: boolean;
  /** Aborts when the daemon stops. */
  readonly signal: AbortSignal;
  /** Aborts when the caller leaves, which cancels the removal only during its `preRemove` hook. */
  readonly caller?: AbortSignal;
  readonly deadline?: CallerDeadline;
  /** Called at the start of `preRemove`. */
  readonly hookLimit: () => HookLimit;
}

/** The effects of a removal other than table writes. Each method rejects on failure. */
export interface RemovalEffects {
  /** Resolves if the member sends any response. */
  reach(target: RemovalTarget, signal: AbortSignal): Promise<void>;
  /** Waits until the hook returns, `signal` aborts, or the member stops responding. */
  runPreRemove(target: RemovalTarget, force: boolean, signal: AbortSignal): Promise<void>;
  /** Idempotent. */
  removeNode(id: bigint, signal: AbortSignal): Promise<void>;
  /** Removes the member from the trust store, locally and on all peers. Idempotent. */
  distrust(name: string): Promise<void>;
  /** @returns the reason if the member could not be reached */
  reset(target: RemovalTarget, force: boolean, signal: AbortSignal): Promise<string | undefined>;
  /** Runs the hook locally, then on all remaining members. @returns the members that could not be reached or have not finished */
  runPostRemove(name: string, options: RemovalOptions): Promise<readonly string[]>;
}

export interface RemovalCallsDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'stateDir'>;
  readonly identity: MemberIdentity;
  readonly runtime: { readonly opened: ReplicationMembers };
  readonly peers: Pick<Peers, 'others' | 'with'>;
  readonly applications: Pick<ApplicationPeers, 'callEach'>;
  readonly propagation: Pick<TrustPropagation, 'forget'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  readonly logger: EventLogger;
  /** Whether this member's database is open. It is not open while the member waits for an upgrade. */
  readonly isOpen: () => boolean;
}

/** The effects on a real cluster. */
export class RemovalCalls implements RemovalEffects {
  constructor(private readonly deps: RemovalCallsDeps) {}

  async reach({ name, address, isRetry }: RemovalTarget, signal: AbortSignal): Promise<void> {
    const { peers, args } = this.deps;
    // Read the lost members on a retry, because the first attempt may have deleted the trust entry that marks them.
    const lost = isRetry ? await readLostMembers(args.stateDir) : [];
    if (lost.some((member) => member.name === name && member.address === address)) {
      throw new Error('a recovery has declared it lost');
    }
    try {
      await peers.with(address, (client) =>
        client.ready({ signal, timeoutMs: args.timeouts.probe }),
      );
    } catch (error) {
      if (!isClientError(error, 'REPLIED')) throw error;
    }
  }

  async runPreRemove(
    { name, address }: RemovalTarget,
    force: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const options = { signal, timeoutMs: 0, target: name, notification: true };
    await this.deps.peers.with(address, (client) =>
      client.runHook('pre-remove', { force }, options),
    );
  }

  removeNode(id: bigint, signal: AbortSignal): Promise<void> {
    return this.deps.runtime.opened.removeMember(id, signal);
  }

  distrust(name: string): Promise<void> {
    return this.deps.propagation.forget(name);
  }

  reset(target: RemovalTarget, force: boolean, signal: AbortSignal): Promise<string | undefined> {
    return resetMember(this.deps.peers, target, force, signal);
  }

  /** A member that is unreachable, not ready, or stuck in its hook does not block a removal. */
  async runPostRemove(name: string, options: RemovalOptions): Promise<readonly string[]> {
    const { hooks, peers, applications, identity, isOpen } = this.deps;
    const { force } = options;
    const runOn = async (member: string, run: (signal: AbortSignal) => Promise<boolean>) => {
      const hook = { ...options, hook: 'postRemove' } as const;
      const isReached = await runNotificationHook(this.deps, hook, (signal) =>
        run(signal).catch(
          failedWith(`Failed to execute post-remove hook on cluster member "${member}"`),
        ),
      );
      if (isReached === undefined) return [`${member} (still running)`];
      return isReached ? [] : [member];
    };
    const own = await runOn(identity.name, async (signal) => {
      // Skip a waiting member, because a release's hooks must not run against the schema of an earlier release.
      if (!isOpen()) return false;
      await hooks.run('postRemove', { signal }, { force });
      return true;
    });
    const rest = peers.others().filter((member) => member.name !== name);
    const replies = await answersOf(rest, (member) =>
      runOn(member.name, async (signal) => {
        const request = { target: member.name, notification: true, signal, timeoutMs: 0 };
        const [reply] = await applications.callEach([member], (client) =>
          client.runHook('post-remove', { force }, request),
        );
        if (reply === undefined || 'answer' in reply) return reply !== undefined;
        if (isClientError(reply.error, 'REPLIED') && reply.error.status !== 503) throw reply.error;
        return false;
      }),
    );
    const others = replies.flatMap((reply) => {
      if ('error' in reply) throw reply.error;
      return reply.answer;
    });
    return [...own, ...others];
  }
}

/**
 * Asks a member to reset itself. It may be unreachable: a member also notices by itself that it has left the Raft
 * configuration, and on a busy machine closes its listener before this request arrives. A member that has crashed
 * notices at its next start.
 *
 * @returns the reason if the member could not be reached
 */
export async function resetMember(
  peers: Pick<Peers, 'with'>,
  { name, address }: Pick<RemovalTarget, 'name' | 'address'>,
  force: boolean,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    await peers.with(address, (client) => client.resetMember(name, { signal, force }));
    return undefined;
  } catch (error) {
    if (isClientError(error, 'UNREACHABLE', 'DISCONNECTED')) return error.message;
    throw error;
  }
}
