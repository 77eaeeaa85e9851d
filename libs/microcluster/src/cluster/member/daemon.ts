/** The daemon: owns the life of this member, from the start of the process to its end. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { LoggerService } from '@nestjs/common';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { DatabaseHooks } from '../hooks/database-hooks.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { StartHooks } from '../hooks/start-hooks.js';
import type { Waiting } from '../upgrade/schema-gate.js';
import type { DaemonState } from './daemon-state.js';
import type { DatabaseStatus, LifeCycleEvent, LifeCycleState } from './life-cycle.js';
import type { MemberRuntime } from './member-runtime.js';

/** Brings an initialised member up again, or forgets it where the cluster has removed it; see `restartMember`. */
export type BringUp = (signal: AbortSignal, waiting: Waiting) => Promise<'member' | 'removed'>;

/** How long the control socket stays open for the response to a shutdown request, in milliseconds. */
const SHUTDOWN_RESPONSE_MS = 5_000;

/** What a daemon is made of. */
export interface DaemonDeps {
  readonly life: DaemonState;
  readonly args: Pick<ParsedDaemonArgs, 'socketGroup' | 'drainConnectionsTimeout'>;
  readonly state: Pick<StateDirectory, 'controlSocketPath' | 'close'>;
  readonly identity: Pick<MemberIdentity, 'address' | 'hasCluster'>;
  readonly trust: Pick<TrustStore, 'byFingerprint' | 'close'>;
  readonly listeners: Pick<ListenerSet, 'openUnix' | 'settle' | 'closeAll'>;
  /** The listeners beside the control socket and the Core API's. */
  readonly servers: Pick<ServerListeners, 'checkCoreAddress' | 'openBeforeInit' | 'retirePreInit'>;
  readonly runtime: Pick<MemberRuntime, 'handOver' | 'closeListeners' | 'closeDatabase'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  /** Nest's own, of the application. */
  readonly startHooks: Pick<
    StartHooks,
    'failed' | 'areRunning' | 'letIn' | 'stop' | 'closeDatabase' | 'dispose'
  >;
  readonly databaseHooks: Pick<DatabaseHooks, 'isOpen' | 'open' | 'close' | 'abort'>;
  readonly logger: LoggerService;
  /** Whether the state directory belongs to a member of a cluster. */
  readonly isInitialised: () => Promise<boolean>;
  readonly restart: BringUp;
}

/** One state machine decides what may happen; everything else asks this object. */
export class Daemon implements DaemonView {
  private startFinished = false;
  private draining: Promise<void> | undefined;
  private stopped: Promise<void> | undefined;
  /** Resolves when the client that has requested the shutdown has its response. */
  private shutdownResponse: Promise<void> | undefined;
  private readonly context = new AbortController();
  private readonly drainOver = new AbortController();
  /** Ends a start that is under way when the member is forgotten meanwhile. */
  private readonly forgotten = new AbortController();
  private readonly exitListeners = new Set<(failure: Error | undefined) => void>();

  constructor(private readonly deps: DaemonDeps) {
    const { failed } = deps.startHooks;
    failed.addEventListener('abort', () => {
      this.failStart(failed.reason);
    });
  }

  /** Aborts when the daemon stops; hooks and background work live at most this long. */
  get signal(): AbortSignal {
    return this.context.signal;
  }

  /**
   * Aborts when requests in flight have had their time to finish, with a drain limit of 0 as {@link signal} does:
   * the limit of work that a client waits for.
   */
  get drained(): AbortSignal {
    return this.drainOver.signal;
  }

  /**
   * Whether the start sequence has finished, hook `start` and those of Nest included; true for an uninitialised daemon
   * too, whose start hooks wait for the database.
   */
  get isReady(): boolean {
    return this.startFinished && !this.isApplicationStarting;
  }

  /** Whether the database is open, but a start hook or a `databaseOpen` hook has not succeeded yet. */
  get isApplicationStarting(): boolean {
    const { life, startHooks, databaseHooks } = this.deps;
    return life.name === 'ready' && (startHooks.areRunning || !databaseHooks.isOpen);
  }

  /** Whether this daemon belongs to a cluster, or is about to: a bootstrap or a join has begun. */
  get isMember(): boolean {
    return this.deps.life.name !== 'not-initialised';
  }

  isShuttingDown(): boolean {
    return this.context.signal.aborted;
  }

  databaseStatus(): DatabaseStatus {
    return this.deps.life.databaseStatus();
  }

  address(): string {
    return this.deps.identity.address;
  }

  trustedMember(fingerprint: string): { name: string; address: string } | undefined {
    return this.deps.trust.byFingerprint(fingerprint);
  }

  preInitTrustsEverybody(): boolean {
    // A bootstrap or join has begun, but the pre-init listener still shows the server's own certificate.
    return !this.isMember || !this.deps.identity.hasCluster;
  }

  /** Applies an event of the life cycle. @throws MicroclusterError 503 when it is not possible now */
  transition(event: LifeCycleEvent): void {
    this.deps.life.transition(event);
  }

  /** Calls `listener` with the present state, and with each that follows. */
  onTransition(listener: (state: LifeCycleState) => void): void {
    this.deps.life.onTransition(listener);
  }

  /** Whether `event` would be accepted now. */
  accepts(event: LifeCycleEvent): boolean {
    return this.deps.life.accepts(event);
  }

  /**
   * Opens the control socket, brings an initialised member up, and runs the hook `start`. Whoever has waited for the
   * socket may bootstrap or join at once, so it opens when that is possible, or known not to be.
   */
  async start(): Promise<void> {
    const { hooks, startHooks } = this.deps;
    try {
      if (await this.deps.isInitialised()) {
        await this.openControlSocket();
        await this.bringUp();
        if (this.databaseStatus().open) await this.startApplication();
      } else {
        await this.openPreInitListener();
        this.transition({ type: 'uninitialised' });
        await this.openControlSocket();
      }
      await hooks.run('start', { signal: this.signal });
      startHooks.failed.throwIfAborted();
      this.startFinished = true;
    } catch (error) {
      await this.stop({ handover: false });
      await this.release();
      throw error;
    }
  }

  /**
   * Gives the open database to the application: resumes its start hooks and background work, then runs `databaseOpen`.
   * A hook that fails ends the process.
   */
  async startApplication(): Promise<void> {
    const { life, startHooks, databaseHooks } = this.deps;
    // The member can be stopped or removed during each step.
    if (life.name === 'ready') await startHooks.letIn();
    if (life.name !== 'ready') return;
    await databaseHooks.open().catch((error: Error) => {
      this.failStart(error);
      throw error;
    });
  }

  private async openControlSocket(): Promise<void> {
    const { args, state, listeners } = this.deps;
    await listeners.openUnix({ path: state.controlSocketPath, group: args.socketGroup });
  }

  /** Brings a member up; one that the cluster removes meanwhile, as it may while it waits for an upgrade, is reset. */
  private async bringUp(): Promise<void> {
    const { signal: forgotten } = this.forgotten;
    const { failed } = this.deps.startHooks;
    try {
      const outcome = await this.deps.restart(
        AbortSignal.any([this.signal, forgotten, failed]),
        (blockedBy, failure) => {
          if (forgotten.aborted) return;
          this.transition({ type: 'wait', blockedBy, ...(failure !== undefined && { failure }) });
        },
      );
      if (forgotten.aborted) return;
      if (outcome === 'member') this.transition({ type: 'opened' });
      else await this.reset(() => Promise.resolve());
    } catch (error) {
      failed.throwIfAborted();
      if (!forgotten.aborted) throw error;
    }
  }

  /** The application has not started, and Nest calls no hook a second time: the next start of the process does. */
  private failStart(failure: Error): void {
    // Until then it is the start that fails.
    if (!this.startFinished) return;
    const { cause } = failure;
    const stack = cause instanceof Error ? cause.stack : failure.stack;
    this.deps.logger.error({ event: 'application-not-started', error: failure, stack });
    this.requestExit(failure);
  }

  /** Checks an address that the Core API is to have against those of the servers. @throws MicroclusterError */
  checkCoreAddress(address: string): void {
    this.deps.servers.checkCoreAddress(address);
  }

  /** Opens what listens before initialisation: the pre-init listener and servers that are `preInit`. */
  async openPreInitListener(): Promise<void> {
    await this.deps.servers.openBeforeInit();
  }

  /** Stops accepting on the pre-init listener for good; requests in flight on it finish. */
  retirePreInitListener(): void {
    this.deps.servers.retirePreInit();
  }

  /**
   * The first half of {@link stop}: hands over, drains requests and runs `databaseClose`. The database stays open.
   * Idempotent: later callers wait for the first.
   */
  drain(options: { readonly handover: boolean } = { handover: true }): Promise<void> {
    this.draining ??= this.runDrain(options);
    return this.draining;
  }

  /**
   * Hands over, drains and stops everything but the control socket, which still has to carry the answer.
   * Idempotent: later callers wait for the first.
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
   * @throws MicroclusterError `SHUTTING_DOWN` for a second request; the error of the stop
   */
  async shutDown(responded: Promise<void>): Promise<void> {
    if (this.shutdownResponse !== undefined) throw new MicroclusterError('SHUTTING_DOWN', {});
    this.shutdownResponse = responded;
    if (this.exitListeners.size > 0) {
      await new Promise<void>((resolve) => {
        this.onTransition(({ name }) => name === 'offline' && resolve());
        this.requestExit();
      });
    }
    await this.stop();
  }

  /** Closes the control socket and lets go of the state directory; after {@link stop}. */
  async release(): Promise<void> {
    if (this.shutdownResponse !== undefined) {
      await untilAbort(this.shutdownResponse, timeLimit(SHUTDOWN_RESPONSE_MS));
    }
    this.deps.startHooks.dispose();
    await this.deps.listeners.closeAll({ drainMs: this.deps.args.drainConnectionsTimeout });
    await this.deps.trust.close();
    await this.deps.state.close();
  }

  /**
   * Forgets this member in process: closes its database and network listeners, undoes its state by `forget`,
   * and is then as before its bootstrap or join (protocol.md, "Reset"). The application goes on.
   *
   * @param forget removes the member's state; it must leave nothing of the member open
   * @throws MicroclusterError 503 when there is no member to forget
   */
  async reset(forget: () => Promise<void>): Promise<void> {
    this.transition({ type: 'reset' });
    this.forgotten.abort(new MicroclusterError('UNAVAILABLE', { reason: 'This member was reset' }));
    try {
      await this.deps.databaseHooks.close();
      this.deps.startHooks.closeDatabase();
      await forget();
      this.transition({ type: 'wiped' });
      await this.openPreInitListener();
    } catch (cause) {
      const failure = new MicroclusterError(
        'FAILED',
        {
          reason: `Failed to reset this member: ${errorMessage(cause)}`,
        },
        { cause },
      );
      // Half a member is of no use; the next start completes the wipe.
      this.requestExit(failure);
      throw failure;
    }
  }

  /** Calls `listener` when the daemon wants the process to end. The listener must close the application. */
  onExitRequest(listener: (failure: Error | undefined) => void): void {
    this.exitListeners.add(listener);
  }

  /** Tells whoever owns the process that it should end now. */
  requestExit(failure?: Error): void {
    for (const listener of this.exitListeners) {
      listener(failure);
    }
  }

  private async runStop(options: { readonly handover: boolean }): Promise<void> {
    try {
      await this.drain(options);
    } finally {
      this.deps.startHooks.closeDatabase();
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
    this.deps.startHooks.stop(reason);
    if (drainMs === 0) this.drainOver.abort(reason);
    if (options.handover) await runtime.handOver();
    try {
      await Promise.all([
        runtime.closeListeners({ drainMs, awaitServers: options.handover }),
        this.settleControlSocket(drainMs),
      ]);
    } finally {
      this.drainOver.abort(reason);
      if (options.handover) await databaseHooks.close();
      else databaseHooks.abort();
    }
  }

  /** Requests on the control socket need the database as much as those on the network do. */
  private async settleControlSocket(drainMs: number): Promise<void> {
    const { listeners, logger } = this.deps;
    const connections = await listeners.settle(UNIX_LISTENER, drainMs);
    if (connections > 0) {
      logger.warn({ event: 'connections-cut', listener: UNIX_LISTENER, connections });
    }
  }
}
