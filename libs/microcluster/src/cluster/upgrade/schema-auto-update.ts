/** Runs the operator's update program when the cluster has moved to a newer schema (protocol.md, "Heartbeats"). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { sleep } from '@microcluster/dqlite/internal/timers';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { AutoUpdateLock, Deferral } from './auto-update-lock.js';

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
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
  /** Milliseconds to wait before each attempt, so that members do not update all at once. */
  readonly delayMs: () => number;
  readonly lock: Pick<AutoUpdateLock, 'recordStart' | 'acquire' | 'release' | 'deferral'>;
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

  /** For the doctor. */
  get deferral(): Deferral | undefined {
    return this.options.lock.deferral;
  }

  /** Call this when the member begins to serve. @param version the number of the application's migrations */
  recordStart(version: number): void {
    const { program, lock } = this.options;
    if (program !== undefined)
      this.inBackground(() => lock.recordStart(version, this.closing.signal));
  }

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
    this.inBackground(() => this.update(program, newest));
  }

  /**
   * Stops waiting, and starts no more programs. A running program is not killed, because it may be the one that is
   * stopping this daemon to start the next release.
   */
  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
  }

  private inBackground(work: () => Promise<void>): void {
    const { program, logger } = this.options;
    const { signal } = this.closing;
    if (this.running !== undefined || signal.aborted) return;
    this.running = inRootContext(work)
      .catch((error: unknown) => {
        if (!signal.aborted) logger.warn({ event: 'schema-update-failed', program, error });
      })
      .finally(() => {
        this.running = undefined;
      });
  }

  private async update(program: string, newest: SchemaVersions): Promise<void> {
    const { logger, delayMs, lock } = this.options;
    const { signal } = this.closing;
    if (!(await lock.acquire(() => sleep(delayMs(), { signal }), signal))) return;
    signal.throwIfAborted();
    logger.log({ event: 'schema-update-started', program, newest });
    try {
      await runProgram(program, signal);
    } catch (error) {
      // Keep the lock while this member is stopping. A lock that cannot be released times out.
      if (!signal.aborted) await lock.release(signal).catch(() => undefined);
      throw error;
    }
    logger.log({ event: 'schema-update-finished', program });
  }
}

/** The program keeps running if `signal` aborts. */
async function runProgram(program: string, signal: AbortSignal): Promise<void> {
  const child = spawn(program, [], { stdio: 'ignore', detached: true });
  await once(child, 'exit', { signal }).finally(() => child.unref());
  if (child.exitCode === 0) return;
  throw new Error(`${program} exited with ${child.signalCode ?? `status ${child.exitCode}`}`);
}
