/** Runs the operator's update program when the cluster has moved to a newer schema (protocol.md, "Heartbeats"). */
import { spawn } from 'node:child_process';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { sleep as delay } from '@microcluster/dqlite/internal/timers';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';

/** The longest delay before an update, in milliseconds. */
const LONGEST_DELAY = 30_000;
/** All members learn of an update within one heartbeat interval. Their updates are spread over this many. */
const DELAY_INTERVALS = 3;

/** Returns a random delay of less than 30 s for a given heartbeat interval. Both are in milliseconds. */
export function randomDelay(intervalMs: number): number {
  return Math.random() * Math.min(LONGEST_DELAY, DELAY_INTERVALS * intervalMs);
}

export interface SchemaAutoUpdateOptions {
  /** The program's path, from the environment variable `SCHEMA_UPDATE`. If `undefined`, only a warning is logged. */
  readonly program: string | undefined;
  readonly logger: { log(event: object): void; warn(event: object): void };
  /** Milliseconds to wait first, so that members do not update all at once. */
  readonly delayMs: () => number;
}

/**
 * At most one update runs at a time. It runs in the background, so that the heartbeat that triggered it does not time
 * out.
 */
export class SchemaAutoUpdate {
  private readonly closing = new AbortController();
  private running: Promise<void> | undefined;
  private warnedOf = '';

  constructor(private readonly options: SchemaAutoUpdateOptions) {}

  /** Call this for each heartbeat that reports newer versions. Returns immediately. */
  notice(newest: SchemaVersions): void {
    const { program, logger } = this.options;
    if (program === undefined) {
      // Warn only once, although every heartbeat reports it.
      const versions = JSON.stringify(newest);
      if (versions !== this.warnedOf) logger.warn({ event: 'schema-behind', newest });
      this.warnedOf = versions;
      return;
    }
    if (this.running !== undefined || this.closing.signal.aborted) return;
    this.running = inRootContext(() => this.update(program, newest))
      .catch((error: unknown) => {
        if (!this.closing.signal.aborted)
          logger.warn({ event: 'schema-update-failed', program, error });
      })
      .finally(() => {
        this.running = undefined;
      });
  }

  /**
   * Stops waiting, and starts no more programs. A running program is not killed, because it may be the one that is
   * stopping this daemon to start the next release.
   */
  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
  }

  private async update(program: string, newest: SchemaVersions): Promise<void> {
    const { logger, delayMs } = this.options;
    const { signal } = this.closing;
    await delay(delayMs(), undefined, { signal });
    logger.log({ event: 'schema-update-started', program, newest });
    await new Promise<void>((resolve, reject) => {
      const child = spawn(program, [], { stdio: 'ignore', detached: true });
      signal.addEventListener(
        'abort',
        () => {
          child.unref();
          reject(signal.reason);
        },
        { once: true },
      );
      child.once('error', reject);
      child.once('exit', (code, killedBy) => {
        if (code === 0) resolve();
        else
          reject(
            new Error(`${program} exited with ${code === null ? killedBy : `status ${code}`}`),
          );
      });
    });
    logger.log({ event: 'schema-update-finished', program });
  }
}
