/** One call of a start hook. */
import { setImmediate } from '@microcluster/dqlite/timers';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';

/**
 * How long a hook that waits may go on to ask, milliseconds: what it does in parallel gets there by then. What comes
 * later is asked by timers that it has set, which would pile up.
 */
const GATHERING_MS = 10_000;

export class StartHook {
  /** Whether Nest's start went on without it. */
  isLeft = false;
  /** Whether its promise has settled. */
  hasEnded = false;
  /** Settles with the hook. */
  over: Promise<void> = Promise.resolve();
  /** Resolves when the hook begins to wait for the database. */
  readonly leaving: Promise<void>;
  private goOn: () => void = () => undefined;
  /** What is asked from now on was begun by the hook, and is not part of it. */
  private isPast = false;
  private askedAt: number | undefined;

  /** @param before the hooks that Nest has called earlier and that wait */
  constructor(
    readonly owner: HookOwner,
    private readonly method: string,
    readonly before: readonly StartHook[],
  ) {
    this.leaving = new Promise((resolve) => {
      this.goOn = resolve;
    });
  }

  get name(): string {
    return `${this.method} of ${this.owner.name}`;
  }

  /** Takes the promise of the hook, and calls `onPast` when nothing that is asked is the hook's own any more. */
  runs(over: Promise<void>, onPast: () => void = () => undefined): void {
    this.over = over;
    const end = (): void => {
      this.hasEnded = true;
      // A hook that does not await what it has just begun means it as its own all the same.
      setImmediate(() => {
        this.isPast = true;
        onPast();
      });
    };
    over.then(end, end);
  }

  /** Whether a question that comes at `now` is the hook's own. */
  asks(now: number): boolean {
    if (this.isPast) return false;
    this.askedAt ??= now;
    return now - this.askedAt < GATHERING_MS;
  }

  /** Once a hook has been let in, what it has begun and did not await goes on, too. */
  get isAhead(): boolean {
    return this.askedAt !== undefined;
  }

  leave(): void {
    this.isLeft = true;
    this.goOn();
  }
}
