/** Decides the order in which the application's code may use a database that has just opened. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import {
  clearInterval,
  clearTimeout,
  nextTurn,
  performance,
  setInterval,
  setTimeout,
} from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';
import { isDatabaseFullError } from '../../errors/database-full.js';
import { failedWith } from '../../errors/failed-with.js';
import type { EventLogger } from '../../errors/log-events.js';
import { QueryBacklog } from './query-backlog.js';
import { LifecycleHookCall } from './lifecycle-hook-call.js';

/** Hooks that are still running this long after the database opened are logged, in milliseconds. */
const SLOW_HOOK_MS = 10_000;

/** How long a shutdown hook may take while background work waits for a database that will not open, in milliseconds. */
const BLOCKED_SHUTDOWN_MS = 3_000;

/** A request, a cluster hook or a shutdown hook. Its caller waits for the result, so its queries never wait. */
interface ForegroundContext {
  /** Whether it may use an open database before Nest's startup hooks have finished. */
  readonly hasPriority: boolean;
  /** Once this is true, any work that it left running is background work. */
  readonly hasEnded: boolean;
}

/**
 * Admits cluster hooks to the database first, then Nest's startup hooks, then all other callers. This gives the
 * application the order that it would have in plain Nest, where the database exists before the application starts.
 *
 * A startup hook that queries too early waits, and is deferred: Nest continues without it, so that the daemon starts
 * and can be initialized. Background work that queries too early waits in the backlog.
 */
export class LifecycleHookGate {
  /**
   * Whether a query from outside any hook or request is background work. This is true under `runDaemon`. In a test,
   * such a query comes from the test itself, which could not bootstrap the member while it waits.
   */
  ownsProcess = false;
  /** Whether the database may await a restore. Only the callers of {@link runWithPriority} may use it then. */
  isHeld = (): boolean => false;
  private readonly context = new AsyncLocalStorage<
    LifecycleHookCall | ForegroundContext | undefined
  >();
  private readonly backlog: QueryBacklog;
  /** The startup hooks that have used the database, or wait for it, and have not succeeded yet. */
  private readonly unfinished = new Set<LifecycleHookCall>();
  private readonly failing = new AbortController();
  private readonly databaseFullController = new AbortController();
  private readonly stopping = new AbortController();
  private hasBegun = false;
  private isOpen = false;
  private readonly opened = Promise.withResolvers<void>();
  private wasUsedByHook = false;
  private loggedReason: string | undefined;

  /** @param now a monotonic clock, in milliseconds */
  constructor(
    private readonly logger: Pick<EventLogger, 'warn'> &
      Partial<Pick<EventLogger, 'log' | 'verbose'>>,
    private readonly now: () => number = () => performance.now(),
  ) {
    this.backlog = new QueryBacklog(logger);
  }

  /** Aborts when a deferred hook fails. The reason is an error that names the hook. */
  get failed(): AbortSignal {
    return this.failing.signal;
  }

  /** Aborts instead of {@link failed} when a hook fails because the database is full. That hook stays unfinished. */
  get databaseFull(): AbortSignal {
    return this.databaseFullController.signal;
  }

  /** Records that Nest has created all providers and is about to call their hooks. */
  begin(): void {
    this.hasBegun = true;
  }

  /**
   * Whether Nest is still creating providers. A query cannot wait then, because the daemon cannot be initialized yet.
   */
  get beforeHooks(): boolean {
    return !this.hasBegun;
  }

  /** Whether the database is open, but startup hooks that use it are still running or have failed. */
  get isHoldingRequests(): boolean {
    return this.isOpen && this.unfinished.size > 0;
  }

  /** Whether a startup hook has used the database. Nest never calls such a hook again. */
  get hooksUsedDatabase(): boolean {
    return this.wasUsedByHook;
  }

  /**
   * Calls a startup hook. Resolves when the hook finishes, or when it has to wait for the database.
   *
   * @throws the hook's error, wrapped in an error that names the hook if it had used the database
   */
  async run(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const deferredHooks = this.deferredHooks();
    const hook = new LifecycleHookCall(owner, method, deferredHooks);
    // Nest runs the hooks of a provider's dependencies to completion first.
    const mustFollow = deferredHooks.some((other) => owner.dependsOn(other.owner));
    const result = this.context.run(hook, async () => {
      if (mustFollow) await this.admits();
      await call();
    });
    hook.track(this.recordOutcome(hook, result));
    await Promise.race([hook.settled, hook.deferred.promise]);
  }

  /** Runs application code that the daemon awaits. It may use an open database, and never waits for a closed one. */
  runWithPriority<T>(hook: () => Promise<T>): Promise<T> {
    return this.runInForeground(hook, { hasPriority: true });
  }

  /**
   * Runs one of Nest's shutdown hooks. A consumer's hook waits for its current job, and that job may wait in the backlog.
   * Rejecting the job's query would fail the job, so the shutdown continues without the hook instead. The queue then
   * treats the job as if its worker had crashed.
   */
  async runShutdownHook(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const hook = async (): Promise<void> => void (await call());
    const result = this.runInForeground(hook, { hasPriority: !this.isHeld() });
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

  /**
   * Handles a request. If it arrives before the application has started, its queries do not wait, and are rejected unless
   * it has priority.
   */
  runRequest(
    response: { readonly writableEnded: boolean },
    handle: () => void,
    { hasPriority = false } = {},
  ): void {
    if (this.hasStarted) {
      handle();
      return;
    }
    const request = {
      get hasPriority() {
        return hasPriority && !response.writableEnded;
      },
      get hasEnded() {
        return response.writableEnded;
      },
    };
    this.context.run(request, handle);
  }

  /** Runs `work` outside the context of the calling hook, because that hook may be waiting for `work`. */
  runOutsideHook<T>(work: () => T): T {
    return this.context.getStore() === undefined ? work() : this.context.run(undefined, work);
  }

  /**
   * Whether the caller may use the database, provided that it is open. A startup hook that queries too early waits
   * until the gate is open and the hooks that Nest called before it have finished.
   *
   * @param signal aborts the wait
   * @throws the reason of `signal`, the reason for the shutdown, or the error of an earlier hook
   */
  async admits(signal?: AbortSignal): Promise<boolean> {
    const caller = this.context.getStore();
    if (!(caller instanceof LifecycleHookCall) || !caller.ownsQuery(this.now())) {
      if (this.isHeld())
        return !(caller instanceof LifecycleHookCall) && caller?.hasPriority === true;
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
   * Makes background work wait until the database is open, and until the startup hooks that plain Nest would have run
   * before that work have finished.
   *
   * @param reason why the database is closed; it is logged once
   * @param signal aborts the wait
   * @returns a function to call when the query has finished, or `undefined` if the caller is not background work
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
   * Lets the startup hooks use the database, and waits for the deferred ones.
   *
   * @throws an error that names the first hook that fails
   */
  async open(): Promise<void> {
    this.isOpen = true;
    this.opened.resolve();
    this.backlog.resume();
    const slow = setTimeout(() => {
      const hooks = [...this.unfinished].map(({ name }) => name);
      this.logger.warn({ event: 'start-hooks-slow', hooks });
    }, SLOW_HOOK_MS).unref();
    // Do not wait for a hook that has requested the initialization. It is waiting for this call, which would deadlock.
    const caller = this.context.getStore();
    const others = () => this.deferredHooks().filter((hook) => hook !== caller);
    try {
      for (let pending = others(); pending.length > 0; pending = others()) {
        const settled = Promise.all(pending.map((hook) => hook.settled));
        if (!(await untilAbort(settled, this.databaseFull))) return;
      }
    } finally {
      clearTimeout(slow);
    }
  }

  /** Makes background work wait again. Call it before the database closes. */
  closeDatabase(): void {
    this.isOpen = false;
  }

  /** Aborts the wait of every startup hook. Errors that hooks throw from now on are not reported as failures. */
  stop(reason: Error): void {
    this.stopping.abort(reason);
  }

  private get hasStarted(): boolean {
    return this.isOpen && this.unfinished.size === 0;
  }

  private async runInForeground<T>(
    hook: () => Promise<T>,
    { hasPriority }: Pick<ForegroundContext, 'hasPriority'>,
  ): Promise<T> {
    const caller = { hasPriority, hasEnded: false };
    try {
      return await this.context.run(caller, hook);
    } finally {
      // Work that the hook left running loses its priority.
      caller.hasPriority = false;
      caller.hasEnded = true;
    }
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
    const turn = this.opened.promise.then(() =>
      Promise.all(hook.predecessors.map((other) => other.settled)),
    );
    const { signal: stopped } = this.stopping;
    const combined = signal === undefined ? stopped : anySignal(stopped, signal);
    if (await untilAbort(turn, combined)) return;
    // Never settle. The hook no longer awaits this query, and an unhandled rejection would end the process during the
    // shutdown.
    if (stopped.aborted && hook.hasEnded) await new Promise(() => undefined);
    combined.throwIfAborted();
  }

  /** Settles with the hook. If the hook has used the database, its error is wrapped in one that names the hook. */
  private async recordOutcome(hook: LifecycleHookCall, result: Promise<void>): Promise<void> {
    try {
      await result.catch((error: unknown) => {
        if (!this.unfinished.has(hook)) throw error;
        failedWith(`Failed to run ${hook.name}`)(error);
      });
    } catch (error) {
      if (this.unfinished.has(hook) && isDatabaseFullError(error)) {
        hook.defer();
        this.databaseFullController.abort(error);
        await untilAbort(new Promise(() => undefined), this.stopping.signal);
      }
      if (hook.isDeferred && !this.stopping.signal.aborted) this.failing.abort(error);
      throw error;
    }
    this.unfinished.delete(hook);
    this.backlog.resume();
  }
}
