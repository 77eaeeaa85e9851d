/** Tracks whether the cluster awaits a restore. See "A cluster that awaits a restore" in `hooks/DESIGN.md`. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { LifecycleHookGate } from '../hooks/lifecycle-hook-gate.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { CoreTables, Tables } from './core-tables.js';

const POLL_MS = 1_000;
/** It covers an election. */
const READ_TIMEOUT_MS = 5_000;

export interface RebuildDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly lifecycle: Pick<DaemonState, 'onTransition'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'readEarly' | 'write'>;
  readonly hookGate: Pick<LifecycleHookGate, 'isHeld'>;
  readonly hooks: Pick<HookRunner, 'hasSharedData'>;
  readonly logger: Pick<EventLogger, 'log'>;
}

export class Rebuild {
  /** The ID of the restore that was pending for this member before its application could read any data. */
  restoreAtStart: string | undefined;
  private state: 'unknown' | 'awaits-restore' | 'none' = 'unknown';
  /** A reset does not end the process, so the application may still have the data of an earlier cluster. */
  private hasServedCluster = false;
  /** Exists while the daemon waits. */
  private onEnd: (() => void) | undefined;
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.poll(signal),
    retryDelayMs: POLL_MS,
    // Ignore the error. The health checks and the doctor report why the database is unavailable.
    onError: () => undefined,
  });

  constructor(private readonly deps: RebuildDeps) {
    deps.hookGate.isHeld = () => this.isPending;
    deps.lifecycle.onTransition(({ name }) => {
      if (name === 'resetting' && !this.isPending) this.hasServedCluster = true;
      if (name === 'not-initialised') this.endWait('unknown');
      if (name === 'stopping') void this.loop.stop();
    });
  }

  /** Whether the cluster awaits a restore, or this member does not know yet. A member knows before it is ready. */
  get isPending(): boolean {
    return this.state !== 'none';
  }

  /** Whether the cluster is known to await a restore. */
  get awaitsRestore(): boolean {
    return this.state === 'awaits-restore';
  }

  /** Reads the state during a bootstrap, join or restart. */
  async load(): Promise<void> {
    const isPending = await this.deps.coreTables.readEarly((tables) => this.read(tables));
    this.state = isPending ? 'awaits-restore' : 'none';
  }

  /** Calls `listener` once, when the cluster no longer awaits a restore, or when this member has been reset. */
  wait(listener: () => void): void {
    this.deps.logger.log({ event: 'restore-awaited' });
    this.onEnd = listener;
    this.loop.wake();
  }

  /** Ends the wait now if the database allows it, instead of at the next poll. Never rejects. */
  async refresh(): Promise<void> {
    if (this.onEnd === undefined) return;
    this.loop.wake();
    await this.loop.settled();
  }

  /**
   * Ends the wait of all members without a restore.
   *
   * @throws MicroclusterError `CONFLICT` if the cluster does not await a restore
   */
  async startEmpty(signal: AbortSignal): Promise<void> {
    await this.deps.coreTables.write(
      async ({ rebuild }) => {
        if (await rebuild.isPending()) return rebuild.end();
        const reason = 'The cluster does not await a restore, so nothing was changed';
        throw new MicroclusterError('CONFLICT', { reason });
      },
      { signal },
    );
    await this.refresh();
  }

  /** Only a successful read ends the wait. */
  private async poll(signal: AbortSignal): Promise<number | undefined> {
    if (this.onEnd === undefined) return undefined;
    const options = { signal, deadlineMs: READ_TIMEOUT_MS, direct: true };
    const isPending = await this.deps.coreTables.read((tables) => this.read(tables), options);
    if (isPending) return alignedMs(POLL_MS);
    if (this.awaitsRestore) {
      this.deps.logger.log({ event: 'restore-wait-ended' });
      this.endWait('none');
    }
    return undefined;
  }

  /** @returns whether the cluster awaits a restore */
  private async read({ rebuild, restores }: Tables): Promise<boolean> {
    if (await rebuild.isPending()) return true;
    const { identity, hooks } = this.deps;
    const isFresh = !this.hasServedCluster && !hooks.hasSharedData;
    if (isFresh) this.restoreAtStart = await restores.read(identity.name);
    return false;
  }

  private endWait(state: 'unknown' | 'none'): void {
    const { onEnd } = this;
    this.state = state;
    this.onEnd = undefined;
    onEnd?.();
  }
}
