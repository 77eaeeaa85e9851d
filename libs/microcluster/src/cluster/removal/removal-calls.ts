/** The network calls of a removal, to other members and to dqlite. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { ReplicationMembers } from '../../database/engine/database-runtime.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { readLostMembers } from '../../state/lost-members.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { hookSignal, runHookWithTimeout, type HookLimit } from '../hooks/hook-timeout.js';
import type { ApplicationPeers } from '../hooks/application-peers.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { Peers } from '../peers/peers.js';
import type { TrustPropagation } from '../peers/trust-propagation.js';
import type { RemovalTarget } from './decide-removal.js';

export interface RemovalOptions {
  /** Continues after a failed step. */
  readonly force: boolean;
  /** Aborts when the daemon stops. */
  readonly signal: AbortSignal;
  /** Aborts when the caller leaves, which cancels the removal only during its `preRemove` hook. */
  readonly caller?: AbortSignal;
  /** Called at the start of each hook. */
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
  /** Runs the hook locally, then on all remaining members. @returns the members that could not be reached */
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

  /** A member that is unreachable or not ready does not block a removal. */
  async runPostRemove(
    name: string,
    { force, signal, hookLimit }: RemovalOptions,
  ): Promise<readonly string[]> {
    const { hooks, peers, applications, identity, isOpen } = this.deps;
    const missed: string[] = [];
    if (isOpen()) {
      const timeout = { hook: 'postRemove', ...hookLimit(), signal } as const;
      const run = (bounded: AbortSignal) => hooks.run('postRemove', { signal: bounded }, { force });
      await runHookWithTimeout(timeout, run).catch(
        failedWith(`Failed to execute post-remove hook on cluster member "${identity.name}"`),
      );
    } else {
      // Skip this member, because a release's hooks must not run against the schema of an earlier release.
      missed.push(identity.name);
    }
    const rest = peers.others().filter((member) => member.name !== name);
    const timeout = () => anySignal(signal, hookSignal(hookLimit()));
    const replies = await applications.callEach(rest, (client, { name: peer }) =>
      client.runHook(
        'post-remove',
        { force },
        { target: peer, notification: true, signal: timeout(), timeoutMs: 0 },
      ),
    );
    for (const reply of replies) {
      if (!('error' in reply)) continue;
      const { error, member } = reply;
      if (isClientError(error, 'REPLIED') && error.status !== 503) {
        failedWith(`Failed to execute post-remove hook on cluster member "${member.name}"`)(error);
      }
    }
    const reached = new Set(
      replies.flatMap((reply) => ('answer' in reply ? reply.member.name : [])),
    );
    return [...missed, ...rest.map((member) => member.name).filter((peer) => !reached.has(peer))];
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
