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
import { StartHook } from './start-hook.js';

/** Hooks that use the open database longer than this are named in the log, milliseconds. */
const SLOW_MS = 10_000;

/** How long a shutdown hook may take while background work waits for a database that will not open, in milliseconds. */
const BLOCKED_SHUTDOWN_MS = 3_000;

/** A request, a cluster hook or a shutdown hook. Its caller waits for the result, so its queries never wait. */
interface Foreground {
  /** Whether it may use an open database before the start hooks have finished. */
  readonly isAhead: boolean;
  /** Once this is true, whatever it has left running is background work. */
  readonly hasEnded: boolean;
}

/**
 * First come the hooks of the cluster's life, then Nest's start hooks, then everybody else, as where the database is
 * there before the application. A start hook that is too early waits; Nest's start goes on without it, so that there is
 * a daemon that can be initialised. Background work that is too early waits in the backlog.
 */
export class StartHooks {
  /**
   * Whether a query that no hook or request has started is background work. This holds in a daemon's own process. In a
   * test, such a query comes from the test itself, which could not bootstrap the member while it waits.
   */
  ownsProcess = false;
  private readonly context = new AsyncLocalStorage<StartHook | Foreground | undefined>();
  private readonly backlog: QueryBacklog;
  /** Those that have used the database, or wait for it, and have not ended well. */
  private readonly unfinished = new Set<StartHook>();
  private readonly failing = new AbortController();
  private readonly stopping = new AbortController();
  private haveBegun = false;
  private isOpen = false;
  private open: () => void = () => undefined;
  private readonly opened = new Promise<void>((resolve) => {
    this.open = resolve;
  });
  private haveServed = false;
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
    this.haveBegun = true;
  }

  /** Whether providers are still being made: nothing can wait for the database then, since nobody could initialise it. */
  get areToCome(): boolean {
    return !this.haveBegun;
  }

  /** Whether start hooks use the open database, or have failed with it: the application has not started yet. */
  get areRunning(): boolean {
    return this.isOpen && this.unfinished.size > 0;
  }

  /** Whether a start hook has used the database. Nest calls none a second time. */
  get haveUsedDatabase(): boolean {
    return this.haveServed;
  }

  /**
   * Calls a start hook as Nest does. Resolves when it is over, or when it has to wait for the database.
   *
   * @throws what the hook throws; where it had used the database, an error that names it
   */
  async run(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const left = this.left();
    const hook = new StartHook(owner, method, left);
    // Nest calls the hooks of a provider's dependencies first, and waits for them.
    const mustFollow = left.some((other) => owner.dependsOn(other.owner));
    this.running += 1;
    const result = this.context.run(hook, async () => {
      if (mustFollow) await this.admits();
      await call();
    });
    hook.runs(this.ended(hook, result), () => {
      this.running -= 1;
      this.forgetAskers();
    });
    await Promise.race([hook.over, hook.leaving]);
  }

  /** Runs code of the application that the daemon awaits. It may use an open database, and never waits for a closed one. */
  async runAhead<T>(hook: () => Promise<T>): Promise<T> {
    const asker = { isAhead: true, hasEnded: false };
    this.running += 1;
    try {
      return await this.context.run(asker, hook);
    } finally {
      // What it has begun goes on as everything else.
      asker.isAhead = false;
      asker.hasEnded = true;
      this.running -= 1;
      this.forgetAskers();
    }
  }

  /**
   * Runs one of Nest's shutdown hooks. A consumer's hook waits for its current job, and that job may wait in the backlog.
   * Rejecting the job's query would fail the job, so the shutdown continues without the hook instead. The queue then
   * treats the job like that of a worker that has crashed.
   */
  async runShutdownHook(owner: HookOwner, method: string, call: () => unknown): Promise<void> {
    const result = this.runAhead(async () => {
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
      isAhead: false,
      get hasEnded() {
        return response.writableEnded;
      },
    };
    this.context.run(request, handle);
  }

  /** Runs `work` as if no hook had asked for it: it may be what that hook waits for. */
  outside<T>(work: () => T): T {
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
    const asker = this.context.getStore();
    if (!(asker instanceof StartHook) || !asker.asks(this.now())) {
      return this.unfinished.size === 0 || asker?.isAhead === true;
    }
    if (!asker.hasEnded) this.unfinished.add(asker);
    if (!this.isOpen || asker.before.some((other) => this.unfinished.has(other))) {
      if (!asker.isLeft) this.logger.verbose?.({ event: 'start-hook-waits', hook: asker.name });
      asker.leave();
      await this.turnOf(asker, signal);
    }
    this.haveServed = true;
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
    const asker = this.context.getStore();
    if (!(await this.isBackground(asker))) return undefined;
    const mayRun = (): boolean =>
      this.isOpen &&
      (asker instanceof StartHook
        ? !asker.before.some((hook) => this.unfinished.has(hook))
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
  async letIn(): Promise<void> {
    this.isOpen = true;
    this.open();
    this.backlog.resume();
    this.forgetAskers();
    const slow = setTimeout(() => {
      const hooks = [...this.unfinished].map(({ name }) => name);
      this.logger.warn({ event: 'start-hooks-slow', hooks });
    }, SLOW_MS).unref();
    // One that has asked for the initialisation waits for the end of this itself.
    const asker = this.context.getStore();
    const others = () => this.left().filter((hook) => hook !== asker);
    try {
      for (let left = others(); left.length > 0; left = others()) {
        await Promise.all(left.map((hook) => hook.over));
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
    this.forgetAskers();
  }

  /** Ends the wait of every start hook. What hooks throw from now on is no failure. */
  stop(reason: Error): void {
    this.stopping.abort(reason);
  }

  /**
   * Everybody is admitted once the application has started, whoever asks. To go on noting that would cost each request
   * (see `OnDemandAsyncStorage` of the data source).
   */
  private forgetAskers(): void {
    if (this.running === 0 && (this.hasStarted || this.isDisposed)) this.context.disable();
  }

  private get hasStarted(): boolean {
    return this.isOpen && this.unfinished.size === 0;
  }

  private async isBackground(asker: StartHook | Foreground | undefined): Promise<boolean> {
    if (asker === undefined) return this.ownsProcess && this.haveBegun;
    if (asker instanceof StartHook) return !asker.asks(this.now());
    // A hook or handler that starts a query without awaiting it ends within this turn of the event loop.
    if (!asker.hasEnded) await nextTurn();
    return asker.hasEnded;
  }

  private left(): readonly StartHook[] {
    return [...this.unfinished].filter((hook) => hook.isLeft);
  }

  private async turnOf(hook: StartHook, signal?: AbortSignal): Promise<void> {
    const turn = this.opened.then(() => Promise.all(hook.before.map((other) => other.over)));
    const { signal: stopped } = this.stopping;
    const limit = signal === undefined ? stopped : AbortSignal.any([stopped, signal]);
    if (await untilAbort(turn, limit)) return;
    // Nobody awaits this question any more: its error would end the process in the middle of the stop.
    if (stopped.aborted && hook.hasEnded) await new Promise(() => undefined);
    limit.throwIfAborted();
  }

  /** Settles with the hook. One that has not used the database fails as in plain Nest, others by their name. */
  private async ended(hook: StartHook, result: Promise<void>): Promise<void> {
    try {
      await result.catch((error: unknown) => {
        if (!this.unfinished.has(hook)) throw error;
        failedWith(`Failed to run ${hook.name}`)(error);
      });
    } catch (error) {
      if (hook.isLeft && !this.stopping.signal.aborted) this.failing.abort(error);
      throw error;
    }
    this.unfinished.delete(hook);
    this.backlog.resume();
  }
}
