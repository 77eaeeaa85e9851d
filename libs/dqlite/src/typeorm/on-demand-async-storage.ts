/** Values that follow the asynchronous context, at no cost while no scope is open. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Scope<T> {
  readonly value: T;
  outer: Scope<T> | undefined;
  hasEnded: boolean;
}

/** No code can run in a scope that has been garbage-collected. */
const unreachableScopes = new FinalizationRegistry<() => void>((release) => release());

/**
 * An `AsyncLocalStorage` that is disabled while no scope is open. Before version 24, Node tracks every promise and
 * callback in the process while a storage is enabled, which costs a fifth of the time of an HTTP request.
 */
export class OnDemandAsyncStorage<T> {
  private readonly storage = new AsyncLocalStorage<Scope<T> | null | undefined>();
  private open = 0;

  constructor() {
    // Disable the storage, which Node 24 enables at its creation with `--no-async-context-frame`.
    this.storage.disable();
  }

  /** The value of the caller's innermost open scope. */
  get(): T | undefined {
    return this.innermost()?.value;
  }

  /** The value of the caller's innermost matching scope, even if that scope has ended. */
  find(matches: (value: T, hasEnded: boolean) => boolean): T | undefined {
    for (let scope = this.storage.getStore(); scope; scope = scope.outer) {
      if (matches(scope.value, scope.hasEnded)) return scope.value;
    }
    return undefined;
  }

  /** Like {@link find}, but also after all scopes have ended. It enables the storage for a moment. */
  findAfterEnd(matches: (value: T) => boolean): T | undefined {
    const release = this.keepEnabled();
    // Enable the storage. `run()` skips that for the current store, which is undefined in a disabled one.
    this.storage.run(null, () => undefined);
    try {
      return this.find(matches);
    } finally {
      release();
    }
  }

  /** Keeps ended scopes visible to {@link find}. @returns a function to call once when that is no longer needed */
  keepEnabled(): () => void {
    this.open += 1;
    return () => {
      this.open -= 1;
      if (this.open === 0) this.storage.disable();
    };
  }

  /**
   * Calls `fn` in a scope with `value`. If `fn` returns a promise, the scope ends when that promise settles. Otherwise
   * the end of its work is unknown, so the scope stays open for any asynchronous work that `fn` has started.
   *
   * @param startedWork lists the promises of that work. The scope keeps the storage enabled until they settle or,
   * without this function, until the scope is garbage-collected.
   */
  run<R>(value: T, fn: () => R, startedWork?: () => readonly unknown[]): R {
    const scope: Scope<T> = { value, outer: this.innermost(), hasEnded: false };
    const release = this.keepEnabled();
    const end = () => {
      scope.hasEnded = true;
      release();
    };
    let result: R;
    try {
      result = this.storage.run(scope, fn);
    } catch (error) {
      end();
      throw error;
    }
    if (result instanceof Promise) result.then(end, end);
    else if (startedWork) void Promise.allSettled(startedWork()).then(release);
    else unreachableScopes.register(scope, release);
    return result;
  }

  /** Calls `fn` as if no scope were open. */
  outside<R>(fn: () => R): R {
    return this.innermost() === undefined ? fn() : this.storage.run(undefined, fn);
  }

  private innermost(): Scope<T> | undefined {
    const scope = this.storage.getStore() ?? undefined;
    return scope?.hasEnded === true ? openOuterScope(scope) : scope;
  }
}

/**
 * Finds the nearest open outer scope, and unlinks the ended ones. Otherwise continuously overlapping work would build
 * an endless chain.
 */
function openOuterScope<T>(scope: Scope<T>): Scope<T> | undefined {
  let { outer } = scope;
  while (outer?.hasEnded === true) ({ outer } = outer);
  scope.outer = outer;
  return outer;
}
