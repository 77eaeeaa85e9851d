/** Applies pending `contract` migrations on the leader, once every member serves with a release that has them. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import type { OwnerVersions, SchemaState } from '../../database/migrations/apply/schema-state.js';
import type { UpdateTable } from '../../database/tables/update-table.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { Peers } from '../peers/peers.js';
import { RECHECK_MS } from './await-upgrade.js';
import { dueContracts, pendingVersions } from './plan-upgrade.js';
import { nextRetryDelay } from './retry-failed-migration.js';
import type { UpgradeCoordinator } from './upgrade-coordinator.js';
import { sendUpgradeNotice, type UpgradeNotices } from './upgrade-notices.js';

/** Milliseconds between checks on a follower, and while a member lacks the migrations. Its upgrade sends a notice. */
const BLOCKED_MS = 5_000;
/** Milliseconds between the leader's checks while all members have the migrations. */
const DUE_MS = 1_000;

export interface ContractRunnerDeps {
  readonly args: Pick<ParsedDaemonArgs, 'logger' | 'timeouts'>;
  readonly daemon: {
    readonly isReady: boolean;
    onTransition(listener: (state: { readonly name: string }) => void): void;
  };
  readonly cluster: { isLeader(): Promise<boolean> };
  readonly upgrades: UpgradeCoordinator;
  readonly notices: UpgradeNotices;
  readonly peers: Peers;
  readonly coreTables: {
    read<T>(
      work: (tables: { update: UpdateTable }) => Promise<T>,
      options: { signal: AbortSignal },
    ): Promise<T>;
  };
}

export class ContractRunner {
  private loop: BackgroundLoop | undefined;
  private retryDelayMs = RECHECK_MS;

  constructor(private readonly deps: ContractRunnerDeps) {
    if (![...deps.upgrades.kinds.values()].some((kinds) => kinds.at(-1) === 'contract')) return;
    deps.notices.onNotice(() => this.loop?.wake());
    deps.daemon.onTransition(({ name }) => {
      void this.loop?.stop();
      if (name !== 'ready') return;
      const loop: BackgroundLoop = new BackgroundLoop({
        round: async (signal) => (await this.round(signal)) ?? void loop.stop(),
        retryDelayMs: BLOCKED_MS,
        // Log only for debugging, because an unavailable database is reported elsewhere.
        onError: (error) => deps.args.logger.debug?.({ event: 'schema-contract-postponed', error }),
      });
      this.loop = loop;
      loop.wake();
    });
  }

  /** @returns the milliseconds until the next round, or `undefined` if no migration is pending */
  private async round(signal: AbortSignal): Promise<number | undefined> {
    const { args, cluster, coreTables, daemon, peers, upgrades } = this.deps;
    const state = await upgrades.state(signal);
    if (pendingVersions(upgrades, state).size === 0) return undefined;
    const due = dueContracts(upgrades, state);
    if (due.size === 0) return BLOCKED_MS;
    if (!daemon.isReady) return DUE_MS;
    if (!(await cluster.isLeader())) return BLOCKED_MS;
    // A rollout can be rolled back until it has ended.
    if (await coreTables.read(({ update }) => update.activeVersion(), { signal })) return DUE_MS;
    if (!(await this.areOthersServing(state, due, signal))) return DUE_MS;
    try {
      await upgrades.applyContracts(signal);
    } catch (error) {
      signal.throwIfAborted();
      // Back off, because each attempt holds the write lock.
      const pauseMs = this.retryDelayMs;
      this.retryDelayMs = nextRetryDelay(pauseMs);
      args.logger.error({ event: 'schema-contract-failed', error, pauseMs });
      return pauseMs;
    }
    await sendUpgradeNotice(peers, args.timeouts.probe);
    return DUE_MS;
  }

  /**
   * A member that is down may have failed on the new release, and must still be able to roll back. A member with an
   * even newer release is exempt, because it may be waiting for these migrations.
   */
  private async areOthersServing(
    state: SchemaState,
    due: OwnerVersions,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { args, peers } = this.deps;
    const ahead = state.members.filter(({ versions }) =>
      [...due].some(([owner, version]) => (versions.get(owner) ?? 0) > version),
    );
    const answers = await peers.callEach(
      peers.others().filter(({ name }) => !ahead.some((member) => member.name === name)),
      (client) => client.ready({ timeoutMs: args.timeouts.probe, signal }),
    );
    return answers.every((answer) => !('error' in answer));
  }
}
