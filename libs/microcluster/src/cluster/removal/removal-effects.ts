/** What a removal does to other members and to dqlite, over the network. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { ReplicationMembers } from '../../database/engine/engine-runtime.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { runWithin } from '../hooks/hook-limit.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { Peers } from '../peers/peers.js';
import type { TrustPropagation } from '../peers/trust-propagation.js';
import type { RemovalTarget } from './decide-removal.js';

/** The effects of a removal besides those on the tables. All reject when they fail. */
export interface RemovalEffects {
  /** Resolves when the member answers at all. */
  reach(target: RemovalTarget, signal: AbortSignal): Promise<void>;
  runPreRemove(target: RemovalTarget, force: boolean, signal: AbortSignal): Promise<void>;
  /** One that is no node any more is no error. */
  removeNode(id: bigint, signal: AbortSignal): Promise<void>;
  /** Here and on all peers. One that is trusted no more is no error. */
  distrust(name: string): Promise<void>;
  /** @returns why there was nobody to reset, if so */
  reset(target: RemovalTarget, force: boolean, signal: AbortSignal): Promise<string | undefined>;
  /** Here, then on all that remain. @returns the members that could not be reached */
  runPostRemove(name: string, force: boolean, signal: AbortSignal): Promise<readonly string[]>;
}

export interface NetworkEffectsDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly identity: MemberIdentity;
  readonly runtime: { readonly opened: ReplicationMembers };
  readonly peers: Pick<Peers, 'ask' | 'others' | 'with'>;
  readonly propagation: Pick<TrustPropagation, 'forget'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  /** Whether this member's database is open; it is not while it waits for an upgrade. */
  readonly isOpen: () => boolean;
}

/** The effects on a real cluster. */
export class NetworkEffects implements RemovalEffects {
  constructor(private readonly deps: NetworkEffectsDeps) {}

  async reach({ address }: RemovalTarget, signal: AbortSignal): Promise<void> {
    const { peers, args } = this.deps;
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
    const options = { signal, target: name, notification: true };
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

  /** Who cannot be reached, or is not ready, does not hold up a removal; each hook has the time of one request. */
  async runPostRemove(
    name: string,
    force: boolean,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { hooks, peers, identity, args, isOpen } = this.deps;
    const missed: string[] = [];
    if (isOpen()) {
      const limit = { hook: 'postRemove', limitMs: args.timeouts.request, signal } as const;
      const run = (bounded: AbortSignal) => hooks.run('postRemove', { signal: bounded }, { force });
      await runWithin(limit, run).catch(
        failedWith(`Failed to execute post-remove hook on cluster member "${identity.name}"`),
      );
    } else {
      // The hooks of a release must not meet the schema of an earlier one.
      missed.push(identity.name);
    }
    const rest = peers.others().filter((member) => member.name !== name);
    const limit = AbortSignal.any([signal, timeLimit(args.timeouts.request)]);
    const replies = await peers.ask(rest, (client, { name: peer }) =>
      client.runHook('post-remove', { force }, { target: peer, notification: true, signal: limit }),
    );
    for (const reply of replies) {
      if (!('error' in reply)) continue;
      const { error, member } = reply;
      if (isClientError(error, 'REPLIED') && error.status !== 503) {
        failedWith(`Failed to execute post-remove hook on cluster member "${member.name}"`)(error);
      }
      missed.push(member.name);
    }
    return missed;
  }
}

/**
 * Tells a member to forget the cluster. One that is no node any more notices by itself as well: on a busy machine it has
 * closed its listener before it is told. One that died instead notices at its next start.
 *
 * @returns why there was nobody to tell, if so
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
