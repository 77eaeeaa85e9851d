/** One call of a start hook. */
import { setImmediate } from '@microcluster/dqlite/timers';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';

/**
 * How long a hook that waits may go on to ask, milliseconds: what it does in parallel gets there by then. What comes
 * later is asked by timers that it has set, which would pile up.
 */
const QUERY_WINDOW_MS = 10_000;

export class LifecycleHookCall {
  /** Whether Nest's start went on without it. */
  isDeferred = false;
  /** Whether its promise has settled. */
  hasEnded = false;
  /** Settles with the hook. */
  settled: Promise<void> = Promise.resolve();
  /** Resolves when the hook begins to wait for the database. */
  readonly deferred: Promise<void>;
  private resolveDeferred: () => void = () => undefined;
  /** What is asked from now on was begun by the hook, and is not part of it. */
  private isExpired = false;
  private firstQueryAt: number | undefined;

  /** @param before the hooks that Nest has called earlier and that wait */
  constructor(
    readonly owner: HookOwner,
    private readonly method: string,
    readonly predecessors: readonly LifecycleHookCall[],
  ) {
    this.deferred = new Promise((resolve) => {
      this.resolveDeferred = resolve;
    });
  }

  get name(): string {
    return `${this.method} of ${this.owner.name}`;
  }

  /** Takes the promise of the hook, and calls `onExpired` when nothing that is asked is the hook's own any more. */
  track(settled: Promise<void>, onExpired: () => void = () => undefined): void {
    this.settled = settled;
    const end = (): void => {
      this.hasEnded = true;
      // A hook that does not await what it has just begun means it as its own all the same.
      setImmediate(() => {
        this.isExpired = true;
        onExpired();
      });
    };
    settled.then(end, end);
  }

  /** Whether a question that comes at `now` is the hook's own. */
  ownsQuery(now: number): boolean {
    if (this.isExpired) return false;
    this.firstQueryAt ??= now;
    return now - this.firstQueryAt < QUERY_WINDOW_MS;
  }

  /** Once a hook has been let in, what it has begun and did not await goes on, too. */
  get hasPriority(): boolean {
    return this.firstQueryAt !== undefined;
  }

  defer(): void {
    this.isDeferred = true;
    this.resolveDeferred();
  }
}
