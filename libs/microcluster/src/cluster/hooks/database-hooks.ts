/** Runs the `databaseOpen` and `databaseClose` hooks once each time the database opens and closes. */
import { failedWith } from '../../errors/failed-with.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { runHookWithTimeout } from './hook-timeout.js';
import type { HookRunner } from './hook-runner.js';

/** The dependencies of {@link DatabaseHooks}. */
export interface DatabaseHooksDeps {
  readonly hooks: Pick<HookRunner, 'run'>;
  readonly logger: Pick<EventLogger, 'error'>;
  /** How long `databaseClose` may take if no caller waits for it, in milliseconds. */
  readonly timeoutMs: number;
}

export class DatabaseHooks {
  /** Exists from the start of `databaseOpen` until the start of `databaseClose`. */
  private session: AbortController | undefined;
  private hasOpened = false;

  constructor(private readonly deps: DatabaseHooksDeps) {}

  /** Whether `databaseOpen` has succeeded for the database that is open now. */
  get isOpen(): boolean {
    return this.hasOpened;
  }

  /** @throws MicroclusterError `FAILED` with the hook's error as its cause */
  async open(): Promise<void> {
    const session = new AbortController();
    this.session = session;
    try {
      await this.deps.hooks.run('databaseOpen', { signal: session.signal });
    } catch (error) {
      if (!session.signal.aborted) failedWith('Failed to run the databaseOpen hook')(error);
    }
    this.hasOpened = !session.signal.aborted;
  }

  /**
   * Runs `databaseClose` if `databaseOpen` has run. A failure or a timeout is logged: the database closes anyway.
   *
   * @param caller aborts when the client that has requested the shutdown leaves
   */
  async close(caller?: AbortSignal): Promise<void> {
    if (this.session === undefined) return;
    this.abort();
    const { hooks, logger, timeoutMs } = this.deps;
    await runHookWithTimeout({ hook: 'databaseClose', timeoutMs, caller }, (signal) =>
      hooks.run('databaseClose', { signal }),
    ).catch((error: unknown) => {
      logger.error({ event: 'database-close-hook-failed', error });
    });
  }

  /** Aborts the signal of `databaseOpen`, and skips `databaseClose`. */
  abort(): void {
    const reason = 'The database is about to close';
    this.session?.abort(new MicroclusterError('UNAVAILABLE', { reason }));
    this.session = undefined;
    this.hasOpened = false;
  }
}
