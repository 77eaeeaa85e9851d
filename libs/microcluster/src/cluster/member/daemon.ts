/** The daemon owns this member's lifecycle, from process start to exit. */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { errorMessage, toError } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import { MANAGEMENT_LISTENER, UNIX_LISTENER } from '../../http/access/listener-names.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { ClockWatch } from '../clock/clock-watch.js';
import type { DatabaseHooks } from '../hooks/database-hooks.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { LifecycleHookGate } from '../hooks/lifecycle-hook-gate.js';
import type { RunningHooks } from '../hooks/running-hooks.js';
import type { Waiting } from '../upgrade/upgrade-coordinator.js';
import {
  databaseStatus,
  type DatabaseStatus,
  type LifecycleEvent,
  type LifecycleState,
} from './lifecycle.js';
import type { MemberRuntime } from './member-runtime.js';
import { StartupRetry, type StartupRetryDeps } from './startup-retry.js';

/** Starts an initialized member, or resets it if the cluster has removed it. See `restartMember`. */
export type BringUp = (
  signal: AbortSignal,
  waiting: Waiting,
) => Promise<'member' | 'removed' | 'lost'>;

/** Undoes a bootstrap or join. */
export interface Rollback {
  /** Runs while the daemon is still a member. @param signal aborts when the daemon stops */
  cleanUp(signal: AbortSignal): Promise<void>;
  /** Withdraws from the cluster, and wipes the member's state. */
  forget(): Promise<void>;
}

/** How long the control socket stays open for the response to a shutdown request, in milliseconds. */
const SHUTDOWN_RESPONSE_MS = 5_000;

/** How long a shutdown waits for a reset, in milliseconds. */
const RESET_WAIT_MS = 10_000;

export interface DaemonDeps extends StartupRetryDeps {
  readonly args: Pick<ParsedDaemonArgs, 'socketGroup' | 'drainConnectionsTimeout'>;
  readonly state: Pick<StateDirectory, 'controlSocketPath' | 'close' | 'removalMark'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address' | 'hasCluster'>;
  readonly trust: Pick<TrustStore, 'byFingerprint' | 'close'>;
  readonly listeners: Pick<ListenerSet, 'openUnix' | 'waitForRequests' | 'closeAll'>;
  /** All listeners other than the control socket and the Core API's. */
  readonly servers: Pick<ServerListeners, 'checkCoreAddress' | 'openBeforeInit' | 'retirePreInit'>;
  readonly runtime: Pick<MemberRuntime, 'handOver' | 'closeListeners' | 'closeDatabase'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  readonly runningHooks: Pick<RunningHooks, 'has'>;
  /** The application's Nest lifecycle hooks. */
  readonly hookGate: Pick<
    LifecycleHookGate,
    'failed' | 'databaseFull' | 'isHoldingRequests' | 'open' | 'stop' | 'closeDatabase'
  >;
  readonly databaseHooks: Pick<DatabaseHooks, 'isOpen' | 'open' | 'close' | 'abort'>;
  readonly rebuild: {
    readonly awaitsRestore: boolean;
    /** See `Rebuild.wait()`. */
    wait(listener: () => void): void;
  };
  readonly clockWatch: Pick<ClockWatch, 'start'>;
  /** The rollback of a bootstrap or join that the previous process did not finish, if there is one. */
  readonly interrupted: () => Promise<Rollback | undefined>;
  /** Whether the state directory belongs to a member of a cluster. */
  readonly isInitialized: () => Promise<boolean>;
  readonly restart: BringUp;
}

/** One state machine decides which operations are allowed. Other services consult it through this object. */
export class Daemon implements DaemonView {
  private readonly retry: StartupRetry;
  private startFinished = false;
  /** Whether the `start` hook has yet to finish, because the process has started while the cluster awaited a restore. */
  private isStartHookDue = false;
  private draining: Promise<void> | undefined;
  private stopped: Promise<void> | undefined;
  /** Resolves when the latest rollback has ended. */
  private rolledBack: Promise<unknown> = Promise.resolve();
  /** Resolves when the latest reset has ended. */
  private resetEnded: Promise<unknown> = Promise.resolve();
  /** Resolves when the client that has requested the shutdown has its response. */
  private shutdownResponse: Promise<void> | undefined;
  /** Aborts when that client leaves or is about to time out. */
  private shutdownCaller: AbortSignal | undefined;
  private readonly context = new AbortController();
  private readonly drainFinished = new AbortController();
  /** Aborts a start in progress when the member is reset. */
  private readonly forgotten = new AbortController();
  private readonly exitListeners = new Set<(failure: Error | undefined) => void>();

  constructor(private readonly deps: DaemonDeps) {
    const { failed, databaseFull } = deps.hookGate;
    this.retry = new StartupRetry(deps, this.signal, (failure) => this.failStart(failure));
    addAbortHandler(failed, () => {
      this.failStart(failed.reason);
    });
    addAbortHandler(databaseFull, () => {
      this.retry.schedule(databaseFull.reason);
    });
  }

  /** Aborts when the daemon stops. Hooks and background work must not outlive it. */
  get signal(): AbortSignal {
    return this.context.signal;
  }

  /**
   * Aborts when the drain timeout for requests in flight has passed. With a timeout of 0, it aborts together with
   * {@link signal}. Use it for work that a client is waiting for.
   */
  get drained(): AbortSignal {
    return this.drainFinished.signal;
  }

  /**
   * Whether startup has finished, including the `start` hook and Nest's lifecycle hooks. It is also true for an
   * uninitialized daemon, whose lifecycle hooks may be waiting for the database, and while the cluster awaits a restore.
   */
  get isReady(): boolean {
    const hasStarted = !this.isApplicationStarting && !this.isStartHookDue;
    return this.startFinished && (hasStarted || this.awaitsRestore);
  }

  /** Whether the daemon holds back the application until a backup is restored. */
  get awaitsRestore(): boolean {
    return this.deps.rebuild.awaitsRestore;
  }

  /** Whether the database is open, but a Nest lifecycle hook or a `databaseOpen` hook has not succeeded yet. */
  get isApplicationStarting(): boolean {
    const { lifecycle, hookGate, databaseHooks } = this.deps;
    return (
      lifecycle.name === 'ready' &&
      (hookGate.isHoldingRequests || !databaseHooks.isOpen || this.isDatabaseFull)
    );
  }

  /** Whether a startup hook has failed because the database is full. */
  get isDatabaseFull(): boolean {
    return this.retry.isScheduled;
  }

  /** Whether this daemon belongs to a cluster, or a bootstrap or join has begun. */
  get isMember(): boolean {
    return this.deps.lifecycle.name !== 'not-initialised';
  }

  isShuttingDown(): boolean {
    return this.context.signal.aborted;
  }

  /** @param hookCall identifies the hook that asks, for which the database opens earlier */
  databaseStatus(hookCall?: string): DatabaseStatus {
    const status = this.deps.lifecycle.databaseStatus();
    const isEarly = status.isOpenToHooks === true && this.deps.runningHooks.has(hookCall);
    return isEarly ? databaseStatus({ name: 'ready' }) : status;
  }

  name(): string {
    return this.deps.identity.name;
  }

  address(): string {
    return this.deps.identity.address;
  }

  trustedMember(fingerprint: string): { name: string; address: string } | undefined {
    return this.deps.trust.byFingerprint(fingerprint);
  }

  preInitTrustsEverybody(): boolean {
    // Even after a bootstrap or join has begun, the pre-init listener presents the member certificate for a while.
    return !this.isMember || !this.deps.identity.hasCluster;
  }

  /** Applies a lifecycle event. @throws MicroclusterError 503 if the current state does not accept it */
  transition(event: LifecycleEvent): void {
    this.deps.lifecycle.transition(event);
  }

  /** Calls `listener` with the current state, and after each transition. */
  onTransition(listener: (state: LifecycleState) => void): void {
    this.deps.lifecycle.onTransition(listener);
  }

  /** Whether `event` would be accepted now. */
  accepts(event: LifecycleEvent): boolean {
    return this.deps.lifecycle.accepts(event);
  }

  /**
   * Opens the control socket, starts an initialized member, and runs the `start` hook. A client that waits for the
   * socket may bootstrap or join immediately, so the socket opens only once the daemon knows whether it is a member.
   */
  async start(): Promise<void> {
    const { hookGate } = this.deps;
    try {
      const rollback = await this.deps.interrupted();
      if (rollback !== undefined) {
        await this.openControlSocket();
        await this.rollBack(rollback);
        this.signal.throwIfAborted();
      } else if (await this.deps.isInitialized()) {
        await this.openControlSocket();
        await this.bringUp();
        if (this.databaseStatus().open) await this.startApplication();
      } else {
        await this.deps.servers.openBeforeInit();
        this.transition({ type: 'uninitialised' });
        await this.openControlSocket();
      }
      if (this.awaitsRestore) this.isStartHookDue = true;
      else await this.runStartHook();
      hookGate.failed.throwIfAborted();
      this.startFinished = true;
    } catch (error) {
      await this.stop({ handover: false });
      await this.release();
      throw error;
    }
  }

  /**
   * Gives the open database to the application: resumes its Nest lifecycle hooks and background work, then runs
   * `databaseOpen`. If a hook fails, the process exits. If the cluster awaits a restore, this returns at once, and the
   * application starts when that wait ends.
   */
  async startApplication(): Promise<void> {
    const { lifecycle, state, clockWatch, rebuild } = this.deps;
    // Check the state before each step, during which the member can be stopped or removed.
    if (lifecycle.name === 'ready') await state.removalMark.clear();
    if (lifecycle.name === 'ready') await clockWatch.start(this.signal);
    if (lifecycle.name === 'ready' && this.awaitsRestore) {
      rebuild.wait(() => void inRootContext(() => this.resumeStart()));
    } else await this.openToApplication();
  }

  /** Never rejects. After a reset, only the `start` hook runs. */
  private async resumeStart(): Promise<void> {
    try {
      await this.openToApplication();
    } catch {
      // The failure has already requested the exit.
      return;
    }
    if (!this.isStartHookDue || this.isShuttingDown()) return;
    try {
      await this.runStartHook();
      this.isStartHookDue = false;
    } catch (error) {
      if (!this.isShuttingDown()) this.failStart(toError(error));
    }
  }

  private async runStartHook(): Promise<void> {
    if (this.isDatabaseFull) return;
    await this.deps.hooks.run('start', { signal: this.signal }).catch((error: unknown) => {
      if (!this.retry.schedule(error)) throw error;
    });
  }

  private async openToApplication(): Promise<void> {
    const { lifecycle, hookGate, databaseHooks } = this.deps;
    if (lifecycle.name === 'ready') await hookGate.open();
    if (lifecycle.name !== 'ready' || this.isDatabaseFull) return;
    await databaseHooks.open().catch((error: Error) => {
      if (this.retry.schedule(error)) return;
      this.failStart(error);
      throw error;
    });
  }

  private async openControlSocket(): Promise<void> {
    const { args, state, listeners } = this.deps;
    await listeners.openUnix({ path: state.controlSocketPath, group: args.socketGroup });
  }

  /**
   * Starts a member. It is reset if the cluster removes it in the meantime, for example while it waits for an upgrade.
   */
  private async bringUp(): Promise<void> {
    const { signal: forgotten } = this.forgotten;
    const { failed } = this.deps.hookGate;
    try {
      const outcome = await this.deps.restart(
        anySignal(this.signal, forgotten, failed),
        (blockedBy, failure) => {
          if (forgotten.aborted) return;
          this.transition({ type: 'wait', blockedBy, ...(failure !== undefined && { failure }) });
        },
      );
      if (forgotten.aborted) return;
      if (outcome === 'member') this.transition({ type: 'opened' });
      else if (outcome === 'removed') await this.reset(() => Promise.resolve());
      else {
        await this.stopServing();
        // Never finish the start, whose remaining hooks expect a database.
        const ended = anySignal(this.signal, forgotten);
        await untilAbort(new Promise(() => undefined), ended);
        ended.throwIfAborted();
      }
    } catch (error) {
      failed.throwIfAborted();
      if (!forgotten.aborted) throw error;
    }
  }

  /**
   * Closes the database for good, because a recovery has declared this member lost. The files and the listeners stay, so
   * that the operator and the other members can find out why.
   */
  async stopServing(): Promise<void> {
    const { runtime, databaseHooks, hookGate } = this.deps;
    this.signal.throwIfAborted();
    this.transition({ type: 'lost' });
    this.retry.cancel();
    // Do not wait for the hooks first, because the recovered cluster would lack their writes too.
    await Promise.all([runtime.closeDatabase(), untilAbort(databaseHooks.close(), this.signal)]);
    hookGate.closeDatabase();
  }

  /** Exits after the application failed to start. Nest never calls a hook twice, so only a restart can retry it. */
  private failStart(failure: Error): void {
    // Do nothing during the start, because start() itself rejects.
    if (!this.startFinished) return;
    const { cause } = failure;
    const stack = cause instanceof Error ? cause.stack : failure.stack;
    this.deps.logger.error({ event: 'application-not-started', error: failure, stack });
    this.requestExit(failure);
  }

  /** Checks that the Core API's address does not conflict with a server's. @throws MicroclusterError */
  checkCoreAddress(address: string): void {
    this.deps.servers.checkCoreAddress(address);
  }

  /**
   * Stops accepting connections on the pre-init listener. Its requests in flight finish.
   *
   * @param initialized aborts when the bootstrap or join has ended, which one of those requests may be waiting for
   */
  retirePreInitListener(initialized: AbortSignal): void {
    this.deps.servers.retirePreInit(initialized);
  }

  /**
   * The first half of {@link stop}: transfers this member's roles, drains requests and runs `databaseClose`. The
   * database stays open. Idempotent: later callers wait for the first.
   */
  drain(options: { readonly handover: boolean } = { handover: true }): Promise<void> {
    this.draining ??= this.runDrain(options);
    return this.draining;
  }

  /**
   * Transfers this member's roles, drains requests, and stops everything except the control socket, which must still
   * send the response. Idempotent: later callers wait for the first.
   */
  stop(options: { readonly handover: boolean } = { handover: true }): Promise<void> {
    this.stopped ??= this.runStop(options);
    return this.stopped;
  }

  /**
   * Stops the daemon for a client. The owner of the process closes the application, as for a signal, so that Nest's
   * shutdown hooks run while the database is open. Without an owner, only the daemon stops.
   *
   * @param responded resolves when the client has its response
   * @param caller aborts when the client leaves or is about to time out
   * @throws MicroclusterError `SHUTTING_DOWN` for a second request; the error of the stop
   */
  async shutDown(responded: Promise<void>, caller?: AbortSignal): Promise<void> {
    if (this.shutdownResponse !== undefined) throw new MicroclusterError('SHUTTING_DOWN', {});
    this.shutdownResponse = responded;
    this.shutdownCaller = caller;
    if (this.exitListeners.size > 0) {
      await new Promise<void>((resolve) => {
        this.onTransition(({ name }) => name === 'offline' && resolve());
        this.requestExit();
      });
    }
    await this.stop();
  }

  /** Closes the control socket and unlocks the state directory. Call this after {@link stop}. */
  async release(): Promise<void> {
    // A reset deletes and writes files, so keep the lock while it runs.
    await untilAbort(this.resetEnded, timeLimit(RESET_WAIT_MS));
    if (this.shutdownResponse !== undefined) {
      await untilAbort(this.shutdownResponse, timeLimit(SHUTDOWN_RESPONSE_MS));
    }
    await this.deps.listeners.closeAll({ drainMs: this.deps.args.drainConnectionsTimeout });
    await this.deps.trust.close();
    await this.deps.state.close();
  }

  /** Lets {@link release} proceed without waiting for a running reset. */
  abandonReset(): void {
    this.resetEnded = Promise.resolve();
  }

  /**
   * Resets this member without a restart: closes its database and network listeners, and calls `forget`. The daemon is
   * then uninitialized unless it is stopping, and the application keeps running (protocol.md, "Reset").
   *
   * @param forget removes the member's state, and must close all its resources
   * @param isRemoval whether the cluster has removed the member. The `databaseClose` hooks can then see that.
   * @throws MicroclusterError 503 if there is no member to reset
   */
  async reset(forget: () => Promise<void>, { isRemoval = false } = {}): Promise<void> {
    this.transition({ type: 'reset' });
    const reset = this.runReset(forget, isRemoval);
    this.resetEnded = Promise.allSettled([reset]);
    await reset;
  }

  private async runReset(forget: () => Promise<void>, isRemoval: boolean): Promise<void> {
    this.retry.cancel();
    this.forgotten.abort(new MicroclusterError('UNAVAILABLE', { reason: 'This member was reset' }));
    try {
      if (isRemoval) await this.deps.state.removalMark.set();
      // A shutdown waits for the reset, and the hook itself may be waiting for that shutdown.
      await untilAbort(this.deps.databaseHooks.close(), this.signal);
      this.deps.hookGate.closeDatabase();
      await forget();
      if (this.isShuttingDown()) return;
      this.transition({ type: 'wiped' });
      await this.deps.servers.openBeforeInit();
    } catch (cause) {
      const failure = new MicroclusterError(
        'FAILED',
        {
          reason: `Failed to reset this member: ${errorMessage(cause)}`,
        },
        { cause },
      );
      // Exit, because a partly reset member is unusable. The next start completes the wipe.
      if (!this.isShuttingDown()) this.requestExit(failure);
      throw failure;
    }
  }

  /**
   * Returns a daemon whose bootstrap or join has failed to the uninitialized state.
   *
   * @throws the errors of {@link reset}, or the reason for a shutdown. The next start then finishes the rollback.
   */
  rollBack({ cleanUp, forget }: Rollback): Promise<void> {
    const rollback = cleanUp(this.signal).then(() => this.reset(forget));
    this.rolledBack = Promise.allSettled([rollback]);
    return rollback;
  }

  /** Waits until no rollback is running, or until `signal` aborts. */
  async waitForRollback(signal: AbortSignal): Promise<void> {
    await untilAbort(this.rolledBack, signal);
  }

  /** Calls `listener` when the daemon wants the process to exit. The listener must close the application. */
  onExitRequest(listener: (failure: Error | undefined) => void): void {
    this.exitListeners.add(listener);
  }

  /** Asks the owner of the process to exit. */
  requestExit(failure?: Error): void {
    for (const listener of this.exitListeners) {
      listener(failure);
    }
  }

  private async runStop(options: { readonly handover: boolean }): Promise<void> {
    try {
      await this.drain(options);
    } finally {
      this.deps.hookGate.closeDatabase();
      await this.deps.runtime.closeDatabase().finally(() => {
        this.transition({ type: 'stopped' });
      });
    }
  }

  private async runDrain(options: { readonly handover: boolean }): Promise<void> {
    const { args, runtime, databaseHooks } = this.deps;
    const drainMs = args.drainConnectionsTimeout;
    const reason = new MicroclusterError('SHUTTING_DOWN', {});
    this.transition({ type: 'stop' });
    this.context.abort(reason);
    this.deps.hookGate.stop(reason);
    if (drainMs === 0) this.drainFinished.abort(reason);
    if (options.handover) await runtime.handOver();
    try {
      await Promise.all([
        runtime.closeListeners({ drainMs, awaitServers: options.handover }),
        this.settle(UNIX_LISTENER, drainMs),
        this.settle(MANAGEMENT_LISTENER, drainMs),
      ]);
    } finally {
      this.drainFinished.abort(reason);
      if (options.handover) await databaseHooks.close(this.shutdownCaller);
      else databaseHooks.abort();
    }
  }

  /** Drains a listener that stays open until {@link release}. Its requests need the database just as others do. */
  private async settle(listener: string, drainMs: number): Promise<void> {
    const { listeners, logger } = this.deps;
    const connections = await listeners.waitForRequests(listener, drainMs);
    if (connections > 0) {
      logger.warn({ event: 'connections-cut', listener, connections });
    }
  }
}
