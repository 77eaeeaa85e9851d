/** Controls the order and the outcome of the members' effects. */
import { setImmediate as turn } from 'node:timers/promises';

/** The outcome of an effect. `failed`: it does not happen. `lost`: it happens, but its caller gets an error. */
export type Outcome = 'done' | 'failed' | 'lost';

/** One run of a member's process. After it ends, none of its operations continue. */
export class Incarnation {
  isOver = false;
  private readonly listeners: (() => void)[] = [];

  /** Resolves when the process exits. */
  readonly over = new Promise<void>((resolve) => this.listeners.push(resolve));

  end(): void {
    this.isOver = true;
    for (const listener of this.listeners) listener();
  }
}

/** The error for an effect that failed, or whose response was lost. */
export class EffectFailed extends Error {
  override readonly name = 'EffectFailed';

  constructor(
    readonly effect: string,
    readonly outcome: Exclude<Outcome, 'done'>,
  ) {
    super(`${effect}: ${outcome === 'failed' ? 'it failed' : 'its response was lost'}`);
  }
}

interface Pending {
  readonly incarnation: Incarnation;
  readonly settle: (outcome: Outcome) => Promise<void>;
}

/** Holds effects until the test runs them, one at a time. */
export class Scheduler {
  private pending: Pending[] = [];

  get isIdle(): boolean {
    this.pending = this.pending.filter(({ incarnation }) => !incarnation.isOver);
    return this.pending.length === 0;
  }

  /** Queues an effect. The promise never settles once `incarnation` has ended. */
  effect<T>(incarnation: Incarnation, what: string, work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const settle = async (outcome: Outcome) => {
        if (outcome === 'failed') return reject(new EffectFailed(what, outcome));
        try {
          const value = await work();
          if (incarnation.isOver) return;
          if (outcome === 'lost') reject(new EffectFailed(what, outcome));
          else resolve(value);
        } catch (error) {
          if (!incarnation.isOver)
            reject(error instanceof Error ? error : new Error(String(error)));
        }
      };
      this.pending.push({ incarnation, settle });
    });
  }

  /** Runs one pending effect, and lets every operation run until its next effect. */
  async step(pick: number, outcome: Outcome): Promise<void> {
    if (!this.isIdle) {
      const [next] = this.pending.splice(pick % this.pending.length, 1);
      await next?.settle(outcome);
    }
    await this.settled();
  }

  /** Runs all effects in order, including those that they cause. */
  async drain(): Promise<void> {
    await this.settled();
    for (let steps = 0; !this.isIdle; steps += 1) {
      if (steps > 5_000) throw new Error('The members never settle');
      await this.step(0, 'done');
    }
  }

  /** Resolves when every operation is blocked on an effect. */
  async settled(): Promise<void> {
    await turn();
    await turn();
  }
}
