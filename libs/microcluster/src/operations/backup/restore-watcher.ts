/**
 * Makes this member's application forget the data that a restore has replaced: it runs the `restore` hooks, and restarts
 * the member if they do not suffice. See DESIGN.md.
 */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import type { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { runHookWithTimeout } from '../../cluster/hooks/hook-timeout.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { Rebuild } from '../../cluster/records/rebuild.js';
import type { PendingResponses } from '../../cluster/removal/pending-responses.js';
import type { ApplicationDataSource } from '../../database/application/application-data-source.js';
import type { PendingRestore } from '../../protocol/restore.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { RestartTurn, type RestartTurnDeps } from './restore-turn.js';

/** How long the hooks may take together, in milliseconds. */
const HOOK_TIMEOUT_MS = 300_000;
/** Milliseconds between two checks whether the application has started. */
const STARTING_MS = 200;

export interface RestoreWatcherDeps extends RestartTurnDeps {
  readonly args: Pick<ParsedDaemonArgs, 'logger' | 'timeouts' | 'witness' | 'heartbeatIntervalMs'>;
  readonly daemon: Pick<Daemon, 'isReady' | 'onTransition'>;
  readonly runtime: Pick<MemberRuntime, 'opened' | 'onRound'>;
  readonly peers: Pick<Peers, 'with' | 'others'>;
  readonly bus: Pick<ClusterBus, 'on'>;
  readonly hooks: Pick<HookRunner, 'run' | 'hasApplicationHook'>;
  readonly rebuild: Pick<Rebuild, 'awaitsRestore' | 'restoreAtStart' | 'refresh'>;
  readonly application: Pick<ApplicationDataSource, 'clearQueryCache'>;
  readonly responses: Pick<PendingResponses, 'wait'>;
}

interface Progress {
  readonly id: string;
  hooks: 'due' | 'failed' | 'succeeded';
  /** The earliest time at which the hooks run again, on the monotonic clock. */
  retryAt: number;
  obstacle?: string | undefined;
}

export class RestoreWatcher {
  /** Exits the process. The owner of the process sets it if a service manager starts the daemon again. */
  restart: (() => void) | undefined;
  private readonly turn: RestartTurn;
  /** Exists while the database is open. */
  private loop: BackgroundLoop | undefined;
  private progress: Progress | undefined;

  constructor(private readonly deps: RestoreWatcherDeps) {
    this.turn = new RestartTurn(deps);
    let wasReset = false;
    deps.daemon.onTransition(({ name }) => {
      void this.loop?.stop();
      this.loop = this.progress = undefined;
      if (name === 'not-initialised' && wasReset) this.clearAfterReset();
      wasReset = name === 'resetting';
      if (name !== 'ready') return;
      this.loop = new BackgroundLoop({
        round: (signal) => this.round(signal),
        retryDelayMs: deps.args.heartbeatIntervalMs,
        // Log only for debugging, because an unavailable database is reported elsewhere.
        onError: (error) => deps.args.logger.debug?.({ event: 'restore-check-failed', error }),
        ref: false,
      });
      this.loop.wake();
    });
    deps.runtime.onRound(async () => this.loop?.wake());
    // A member that was partitioned during a restore has also missed its event.
    deps.bus.on('gap', () => this.loop?.wake());
  }

  /** For the doctor. `undefined` unless a hook has failed or the member must restart. */
  get status(): PendingRestore | undefined {
    if (this.progress === undefined) return undefined;
    const { id, hooks, obstacle } = this.progress;
    const hasFailed = hooks === 'failed';
    if (!this.needsRestart(id)) return hasFailed ? { hook_failed: true } : undefined;
    const restart = this.restart === undefined ? 'manual' : 'automatic';
    return { restart, hook_failed: hasFailed, ...(obstacle !== undefined && { obstacle }) };
  }

  /**
   * Checks for a restore now, and waits up to `timeouts.probe` for the hooks.
   *
   * @returns whether an operator must restart this member because of the restore `id`
   */
  async notice(id: string): Promise<boolean> {
    const { loop } = this;
    const limit = timeLimit(this.deps.args.timeouts.probe);
    await untilAbort(this.deps.rebuild.refresh(), limit);
    loop?.wake();
    if (loop) await untilAbort(loop.settled(), limit);
    return this.restart === undefined && this.needsRestart(id);
  }

  private clearAfterReset(): void {
    const { args, application } = this.deps;
    application.clearQueryCache().catch((error: unknown) => {
      args.logger.warn({ event: 'query-cache-not-cleared', error });
    });
  }

  private needsRestart(id: string): boolean {
    const { args, hooks, rebuild } = this.deps;
    if (args.witness || rebuild.awaitsRestore || id === rebuild.restoreAtStart) return false;
    const hasFailed = this.progress?.id === id && this.progress.hooks === 'failed';
    return hasFailed || !hooks.hasApplicationHook('restore');
  }

  private async round(signal: AbortSignal): Promise<number | void> {
    const { daemon, identity, coreTables, rebuild } = this.deps;
    if (!daemon.isReady || rebuild.awaitsRestore) return STARTING_MS;
    const found = await this.findNewRestore(signal);
    if (found !== undefined) {
      if (found === rebuild.restoreAtStart) await this.turn.release(signal);
      this.progress = { id: found, hooks: 'due', retryAt: 0 };
    }
    const { progress } = this;
    if (progress === undefined) return;
    if (progress.hooks !== 'succeeded' && performance.now() >= progress.retryAt)
      await this.runHooks(progress, signal);
    const needsRestart = this.needsRestart(progress.id);
    if (needsRestart && this.restart) return this.restartInTurn(this.restart, progress, signal);
    if (progress.hooks !== 'succeeded') return progress.retryAt - performance.now();
    // Keep the row, which the next start deletes.
    if (needsRestart) return;
    await coreTables.write(({ restores }) => restores.complete(identity.name, progress.id), {
      idempotent: true,
      signal,
    });
    this.progress = undefined;
  }

  /** The usual read needs no quorum. A second one confirms a change, because a deposed leader may have an older row. */
  private async findNewRestore(signal: AbortSignal): Promise<string | undefined> {
    const { identity, coreTables } = this.deps;
    const read = async (consistency: 'leader' | 'linearizable') => {
      const options = { signal, consistency, direct: true };
      const id = await coreTables.read(({ restores }) => restores.read(identity.name), options);
      return id === this.progress?.id ? undefined : id;
    };
    return (await read('leader')) && read('linearizable');
  }

  private async runHooks(progress: Progress, signal: AbortSignal): Promise<void> {
    const { args, hooks, application } = this.deps;
    try {
      const limit = { hook: 'restore', timeoutMs: HOOK_TIMEOUT_MS, signal } as const;
      await runHookWithTimeout(limit, async (bounded) => {
        await application.clearQueryCache();
        await hooks.run('restore', { signal: bounded });
      });
      progress.hooks = 'succeeded';
    } catch (error) {
      signal.throwIfAborted();
      args.logger.error({ event: 'restore-hook-failed', error });
      progress.hooks = 'failed';
      progress.retryAt = performance.now() + args.heartbeatIntervalMs;
    }
  }

  /** @returns the milliseconds until the next attempt */
  private async restartInTurn(
    restart: () => void,
    progress: Progress,
    signal: AbortSignal,
  ): Promise<number | void> {
    const { args, peers, responses } = this.deps;
    const pauseMs = scaledMs(1_000, 100, peers.others().length) * (0.5 + Math.random());
    // End the first round here, because the response to the restore waits for it.
    if (progress.obstacle === undefined) {
      progress.obstacle = 'the restore has just ended';
      return pauseMs;
    }
    const limit = anySignal(signal, timeLimit(args.timeouts.request));
    if (!(await untilAbort(responses.wait(), limit))) return pauseMs;
    const obstacle = await this.turn.acquire(limit);
    if (obstacle !== undefined) {
      progress.obstacle = obstacle;
      return pauseMs;
    }
    args.logger.log({ event: 'restarting-after-restore' });
    void this.loop?.stop();
    restart();
  }
}
