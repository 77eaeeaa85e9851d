/** Values that travel with the asynchronous context, and cost nothing while nobody can ask for one. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Scope<T> {
  readonly value: T;
  outer: Scope<T> | undefined;
  isOver: boolean;
}

/**
 * An `AsyncLocalStorage` that is off while no scope is open. Once one has been used, Node before version 24 follows
 * every promise and callback of the process, which takes a fifth of the time of an HTTP request.
 */
export class PassingScopes<T> {
  private readonly storage = new AsyncLocalStorage<Scope<T> | undefined>();
  private open = 0;

  /** The value of the innermost open scope that the caller is in. */
  get(): T | undefined {
    return this.innermost()?.value;
  }

  /** The value of the innermost scope around the caller that matches, even if that scope has ended. */
  find(matches: (value: T, isOver: boolean) => boolean): T | undefined {
    for (let scope = this.storage.getStore(); scope !== undefined; scope = scope.outer) {
      if (matches(scope.value, scope.isOver)) return scope.value;
    }
    return undefined;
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
   * Calls `fn` in a scope with `value`. The scope ends when the promise that `fn` returns has settled. For another
   * result nobody can tell: then it stays open for whatever `fn` has begun.
   */
  run<R>(value: T, fn: () => R): R {
    const scope: Scope<T> = { value, outer: this.innermost(), isOver: false };
    const release = this.keepEnabled();
    const end = () => {
      scope.isOver = true;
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
    return result;
  }

  /** Calls `make` as if no scope was open. */
  outside<R>(make: () => R): R {
    return this.innermost() === undefined ? make() : this.storage.run(undefined, make);
  }

  private innermost(): Scope<T> | undefined {
    const scope = this.storage.getStore();
    return scope?.isOver === true ? openAround(scope) : scope;
  }
}

/** Forgets those that are over, or work that always begins before the end of other work would collect them. */
function openAround<T>(scope: Scope<T>): Scope<T> | undefined {
  let { outer } = scope;
  while (outer?.isOver === true) ({ outer } = outer);
  scope.outer = outer;
  return outer;
}
