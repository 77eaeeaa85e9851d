/** Decides in which order the application may use a database that has just been opened. */
import { AsyncLocalStorage } from 'node:async_hooks';
import {
  clearInterval,
  clearTimeout,
  nextTurn,
  performance,
  setInterval,
  setTimeout,
} from '@microcluster/dqlite/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { LoggerService } from '@nestjs/common';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';
import { failedWith } from '../../errors/failed-with.js';
import { QueryBacklog } from './query-backlog.js';
import { LifecycleHookCall } from './lifecycle-hook-call.js';

/** Hooks that use the open database longer than this are named in the log, milliseconds. */
const SLOW_HOOK_MS = 10_000;

/** How long a shutdown hook may take while background work waits for a database that will not open, in milliseconds. */
const BLOCKED_SHUTDOWN_MS = 3_000;

/** A request, a cluster hook or a shutdown hook. Its caller waits for the result, so its queries never wait. */
interface ForegroundContext {
  /** Whether it may use an open database before the start hooks have finished. */
  readonly hasPriority: boolean;
  /** Once this is true, whatever it has left running is background work. */
  readonly hasEnded: boolean;
}

/**
 * First come the hooks of the cluster's life, then Nest's start hooks, then everybody else, as where the database is
 * there before the application. A start hook that is too early waits; Nest's start goes on without it, so that there is
 * a daemon that can be initialised. Background work that is too early waits in the backlog.
 */
export class LifecycleHookGate {
  /**
   * Whether a query that no hook or request has started is background work. This holds in a daemon's own process. In a
   * test, such a query comes from the test itself, which could not bootstrap the member while it waits.
   */
  ownsProcess = false;
  private readonly context = new AsyncLocalStorage<
    LifecycleHookCall | ForegroundContext | undefined
  >();
  private readonly backlog: QueryBacklog;
  /** Those that have used the database, or wait for it, and have not ended well. */
  private readonly unfinished = new Set<LifecycleHookCall>();
  private readonly failing = new AbortController();
  private readonly stopping = new AbortController();
  private hasBegun = false;
  private isOpen = false;
  private resolveOpened: () => void = () => undefined;
  private readonly opened = new Promise<void>((resolve) => {
    this.resolveOpened = resolve;
  });
  private wasUsedByHook = false;
  private isDisposed = false;
  private loggedReason: string | undefined;
  /** How many hooks run now, of both kinds. */
  private running = 0;

  /** @param now milliseconds of a clock that never goes back */
  constructor(
    private readonly logger: Pick<LoggerService, 'warn'> &
      Partial<Pick<LoggerService, 'log' | 'verbose'>>,
    private readonly now: () => number = () => performance.now(),
  ) {
    this.backlog = new QueryBacklog(logger);
  }

  /** Aborts, with the error that names it, when a hook has failed without which Nest's start went on. */
  get failed(): AbortSignal {
    return this.failing.signal;
  }

  /** Nest has made all providers, and calls their hooks from now on. */
  begin(): void {
    this.hasBegun = true;
  }

  /** Whether providers are still being made: nothing can wait for the database then, since nobody could initialise it. */
  get beforeHooks(): boolean {
    return !this.hasBegun;
  }

  /** Whether start hooks use the open database, or have failed with it: the application has not started yet. */
  get isHoldingRequests(): boolean {
    return this.isOpen && this.unfinished.size > 0;
  }

  /** Whether a start hook has used the database. Nest calls none a second time. */
  get hooksUsedDatabase(): boolean {
    return this.wasUsedByHook;
  }

  /**
   * Calls a start hook as Nest does. Resolves when it is over, or when it has to wait for the database.
   *
   * @throws what the hook throws; where it had used the database, an error that names it
   */
  async run(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const deferredHooks = this.deferredHooks();
    const hook = new LifecycleHookCall(owner, method, deferredHooks);
    // Nest calls the hooks of a provider's dependencies first, and waits for them.
    const mustFollow = deferredHooks.some((other) => owner.dependsOn(other.owner));
    this.running += 1;
    const result = this.context.run(hook, async () => {
      if (mustFollow) await this.admits();
      await call();
    });
    hook.track(this.recordOutcome(hook, result), () => {
      this.running -= 1;
      this.stopTrackingIfIdle();
    });
    await Promise.race([hook.settled, hook.deferred]);
  }

  /** Runs code of the application that the daemon awaits. It may use an open database, and never waits for a closed one. */
  async runWithPriority<T>(hook: () => Promise<T>): Promise<T> {
    const caller = { hasPriority: true, hasEnded: false };
    this.running += 1;
    try {
      return await this.context.run(caller, hook);
    } finally {
      // What it has begun goes on as everything else.
      caller.hasPriority = false;
      caller.hasEnded = true;
      this.running -= 1;
      this.stopTrackingIfIdle();
    }
  }

  /**
   * Runs one of Nest's shutdown hooks. A consumer's hook waits for its current job, and that job may wait in the backlog.
   * Rejecting the job's query would fail the job, so the shutdown continues without the hook instead. The queue then
   * treats the job like that of a worker that has crashed.
   */
  async runShutdownHook(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const result = this.runWithPriority(async () => {
      await call();
    });
    const abandon = new AbortController();
    const check = setInterval(() => {
      if (!this.hasStarted && this.backlog.size > 0) abandon.abort();
    }, BLOCKED_SHUTDOWN_MS);
    try {
      if (await untilAbort(result, abandon.signal)) return;
      this.logger.warn({ event: 'shutdown-hook-abandoned', hook: `${method} of ${owner.name}` });
    } finally {
      clearInterval(check);
    }
  }

  /** Handles a request. If it arrives before the application has started, its queries are rejected and do not wait. */
  runRequest(response: { readonly writableEnded: boolean }, handle: () => void): void {
    if (this.hasStarted) {
      handle();
      return;
    }
    const request = {
      hasPriority: false,
      get hasEnded() {
        return response.writableEnded;
      },
    };
    this.context.run(request, handle);
  }

  /** Runs `work` as if no hook had asked for it: it may be what that hook waits for. */
  runOutsideHook<T>(work: () => T): T {
    return this.context.getStore() === undefined ? work() : this.context.run(undefined, work);
  }

  /**
   * Whether whoever asks may use the database, if it is open. A start hook that is too early waits until it may: until
   * the hooks are let in, and those that Nest has called before it are over.
   *
   * @param signal ends the wait
   * @throws the reason of `signal`, or why the daemon stops; the error of a hook before this one
   */
  async admits(signal?: AbortSignal): Promise<boolean> {
    const caller = this.context.getStore();
    if (!(caller instanceof LifecycleHookCall) || !caller.ownsQuery(this.now())) {
      return this.unfinished.size === 0 || caller?.hasPriority === true;
    }
    if (!caller.hasEnded) this.unfinished.add(caller);
    if (!this.isOpen || caller.predecessors.some((other) => this.unfinished.has(other))) {
      if (!caller.isDeferred)
        this.logger.verbose?.({ event: 'start-hook-waits', hook: caller.name });
      caller.defer();
      await this.waitForTurn(caller, signal);
    }
    this.wasUsedByHook = true;
    return true;
  }

  /**
   * Makes background work wait until the database is open, and until the start hooks that plain Nest would have finished
   * before it are over.
   *
   * @param reason why the database is closed; the log has it once
   * @param signal ends the wait
   * @returns a function to call when the query has finished, or `undefined` at once if the caller is no background work
   * @throws the reason of `signal`
   */
  async waitInBackground(reason: string, signal?: AbortSignal): Promise<(() => void) | undefined> {
    const caller = this.context.getStore();
    if (!(await this.isBackground(caller))) return undefined;
    const mayRun = (): boolean =>
      this.isOpen &&
      (caller instanceof LifecycleHookCall
        ? !caller.predecessors.some((hook) => this.unfinished.has(hook))
        : this.unfinished.size === 0);
    if (mayRun()) return () => undefined;
    if (reason !== this.loggedReason) this.logger.log?.({ event: 'background-work-waits', reason });
    this.loggedReason = reason;
    return this.backlog.wait(mayRun, signal);
  }

  /**
   * Lets the start hooks use the database, and waits for those without which Nest's start went on.
   *
   * @throws the error of the first that fails, which names it
   */
  async open(): Promise<void> {
    this.isOpen = true;
    this.resolveOpened();
    this.backlog.resume();
    this.stopTrackingIfIdle();
    const slow = setTimeout(() => {
      const hooks = [...this.unfinished].map(({ name }) => name);
      this.logger.warn({ event: 'start-hooks-slow', hooks });
    }, SLOW_HOOK_MS).unref();
    // One that has asked for the initialisation waits for the end of this itself.
    const caller = this.context.getStore();
    const others = () => this.deferredHooks().filter((hook) => hook !== caller);
    try {
      for (let pending = others(); pending.length > 0; pending = others()) {
        await Promise.all(pending.map((hook) => hook.settled));
      }
    } finally {
      clearTimeout(slow);
    }
  }

  /** Makes background work wait again. Call it before the database closes. */
  closeDatabase(): void {
    this.isOpen = false;
  }

  /** Stops tracking asynchronous contexts, once the application is closed. */
  dispose(): void {
    this.isDisposed = true;
    this.stopTrackingIfIdle();
  }

  /** Ends the wait of every start hook. What hooks throw from now on is no failure. */
  stop(reason: Error): void {
    this.stopping.abort(reason);
  }

  /**
   * Everybody is admitted once the application has started, whoever asks. To go on noting that would cost each request
   * (see `OnDemandAsyncStorage` of the data source).
   */
  private stopTrackingIfIdle(): void {
    if (this.running === 0 && (this.hasStarted || this.isDisposed)) this.context.disable();
  }

  private get hasStarted(): boolean {
    return this.isOpen && this.unfinished.size === 0;
  }

  private async isBackground(
    caller: LifecycleHookCall | ForegroundContext | undefined,
  ): Promise<boolean> {
    if (caller === undefined) return this.ownsProcess && this.hasBegun;
    if (caller instanceof LifecycleHookCall) return !caller.ownsQuery(this.now());
    // A hook or handler that starts a query without awaiting it ends within this turn of the event loop.
    if (!caller.hasEnded) await nextTurn();
    return caller.hasEnded;
  }

  private deferredHooks(): readonly LifecycleHookCall[] {
    return [...this.unfinished].filter((hook) => hook.isDeferred);
  }

  private async waitForTurn(hook: LifecycleHookCall, signal?: AbortSignal): Promise<void> {
    const turn = this.opened.then(() =>
      Promise.all(hook.predecessors.map((other) => other.settled)),
    );
    const { signal: stopped } = this.stopping;
    const combined = signal === undefined ? stopped : AbortSignal.any([stopped, signal]);
    if (await untilAbort(turn, combined)) return;
    // Nobody awaits this question any more: its error would end the process in the middle of the stop.
    if (stopped.aborted && hook.hasEnded) await new Promise(() => undefined);
    combined.throwIfAborted();
  }

  /** Settles with the hook. One that has not used the database fails as in plain Nest, others by their name. */
  private async recordOutcome(hook: LifecycleHookCall, result: Promise<void>): Promise<void> {
    try {
      await result.catch((error: unknown) => {
        if (!this.unfinished.has(hook)) throw error;
        failedWith(`Failed to run ${hook.name}`)(error);
      });
    } catch (error) {
      if (hook.isDeferred && !this.stopping.signal.aborted) this.failing.abort(error);
      throw error;
    }
    this.unfinished.delete(hook);
    this.backlog.resume();
  }
}
