/** Values that follow the asynchronous context, until the callback that set them has finished. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Scope<T> {
  readonly value: T;
  outer: Scope<T> | undefined;
  hasEnded: boolean;
}

/** Unlike a plain `AsyncLocalStorage`, this hides a scope's value from work that outlives the scope. */
export class AsyncScopes<T> {
  private readonly storage = new AsyncLocalStorage<Scope<T> | undefined>();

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

  /**
   * Calls `fn` in a scope with `value`. If `fn` returns a promise, the scope ends when that promise settles. Otherwise
   * the end of its work is unknown, so the scope stays open for any asynchronous work that `fn` has started.
   */
  run<R>(value: T, fn: () => R): R {
    const scope: Scope<T> = { value, outer: this.innermost(), hasEnded: false };
    const end = () => {
      scope.hasEnded = true;
    };
    let result: R;
    try {
      result = this.storage.run(scope, fn);
    } catch (error) {
      end();
      throw error;
    }
    if (result instanceof Promise) result.then(end, end);
    return result;
  }

  /** Calls `fn` as if no scope were open. */
  outside<R>(fn: () => R): R {
    return this.innermost() === undefined ? fn() : this.storage.run(undefined, fn);
  }

  private innermost(): Scope<T> | undefined {
    const scope = this.storage.getStore();
    if (scope?.hasEnded !== true) return scope;
    // Unlink the ended outer scopes. Otherwise continuously overlapping work would build an endless chain.
    while (scope.outer?.hasEnded === true) scope.outer = scope.outer.outer;
    return scope.outer;
  }
}
