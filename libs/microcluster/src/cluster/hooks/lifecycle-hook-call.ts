/** Tracks one call of `onModuleInit` or `onApplicationBootstrap`. */
import { setImmediate } from '@microcluster/dqlite/internal/timers';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';

/**
 * How long after a hook's first query further queries still count as the hook's own, in milliseconds. Queries that the
 * hook runs in parallel arrive within this window. Later ones come from its timers, and would pile up.
 */
const QUERY_WINDOW_MS = 10_000;

export class LifecycleHookCall {
  /** Whether Nest's startup has continued without this hook. */
  isDeferred = false;
  /** Whether its promise has settled. */
  hasEnded = false;
  /** Settles with the hook. */
  settled: Promise<void> = Promise.resolve();
  /** Resolves when the hook begins to wait for the database. */
  readonly deferred = Promise.withResolvers<void>();
  /** Once this is true, new queries come from work that the hook left running, not from the hook itself. */
  private isExpired = false;
  private firstQueryAt: number | undefined;

  /** @param predecessors the deferred hooks that Nest called before this one */
  constructor(
    readonly owner: HookOwner,
    private readonly method: string,
    readonly predecessors: readonly LifecycleHookCall[],
  ) {}

  get name(): string {
    return `${this.method} of ${this.owner.name}`;
  }

  /** Tracks the hook's promise. */
  track(settled: Promise<void>): void {
    this.settled = settled;
    const end = (): void => {
      this.hasEnded = true;
      // A query that the hook has just started without awaiting it still counts as the hook's own.
      setImmediate(() => {
        this.isExpired = true;
      });
    };
    settled.then(end, end);
  }

  /** Whether a query that arrives at `now` is the hook's own. */
  ownsQuery(now: number): boolean {
    if (this.isExpired) return false;
    this.firstQueryAt ??= now;
    return now - this.firstQueryAt < QUERY_WINDOW_MS;
  }

  /** Once a hook has queried the database, the work that it did not await has priority too. */
  get hasPriority(): boolean {
    return this.firstQueryAt !== undefined;
  }

  defer(): void {
    this.isDeferred = true;
    this.deferred.resolve();
  }
}
