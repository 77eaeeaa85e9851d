/**
 * Checks that a node's disk completes writes. It runs in the database process, whose thread pool the application cannot
 * occupy.
 */
import { constants } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage, isSystemError } from '../errors/thrown.js';
import { DISK_PROBE, LOG_RECORD } from '../native/raft-files.js';
import { clearInterval, setInterval } from '../timers.js';
import type { StorageEvent } from './messages.js';

/** Longer than the default heartbeat interval, so that a voter's own entries make the test write unnecessary. */
const IDLE_SECONDS = 12;
/** A disk that needs half a second for each flush must pass, also behind the flushes of a snapshot. */
const TIMEOUT_SECONDS = 7;
/** These say nothing about the disk's health. */
const SHORTAGES = ['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE', 'ENOMEM'];
/** It overwrites one block in place, which needs no free space. */
const PROBE = { flag: constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC, mode: 0o600 };

export interface DiskWatchOptions {
  readonly directory: string;
  /** The index of the last snapshot that the node could not read for a follower, or 0. */
  readonly unreadableSnapshot: () => bigint;
  readonly report: (event: StorageEvent) => void;
}

/** Counts timer ticks instead of reading a clock, so that a pause of the machine is not a hang. */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  readonly #timer: NodeJS.Timeout;
  #idleSeconds = 0;
  /** Defined while a check runs. */
  #pendingSeconds: number | undefined;
  #recordedAt: number | undefined;
  #isWorking = false;
  #unreadableSnapshot = 0n;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    this.#timer = setInterval(() => this.#tick(), 1_000);
    void this.#check();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    this.#reportUnreadableSnapshot();
    this.#idleSeconds += 1;
    if (this.#pendingSeconds === undefined) return void this.#check();
    this.#pendingSeconds += 1;
    if (this.#pendingSeconds !== TIMEOUT_SECONDS) return;
    this.#isWorking = false;
    const detail = `the disk has not completed a write within ${TIMEOUT_SECONDS} s`;
    this.#options.report({ kind: 'hung', detail });
  }

  async #check(): Promise<void> {
    const { directory, report } = this.#options;
    this.#pendingSeconds = 0;
    try {
      if (!(await this.#hasNodeWritten())) {
        if (this.#idleSeconds < IDLE_SECONDS) return;
        await writeFile(join(directory, DISK_PROBE), '\n', PROBE);
      }
      // A write that completes late does not end a hang. The next check tries again.
      if (this.#pendingSeconds >= TIMEOUT_SECONDS) return;
      this.#idleSeconds = 0;
      if (!this.#isWorking) report({ kind: 'working', detail: '' });
      this.#isWorking = true;
    } catch (error) {
      if (SHORTAGES.some((code) => isSystemError(error, code))) return;
      report({ kind: 'failed', detail: `a write to the disk failed: ${errorMessage(error)}` });
    } finally {
      this.#pendingSeconds = undefined;
    }
  }

  /** The pinned engine updates its record after each completed write. */
  async #hasNodeWritten(): Promise<boolean> {
    const before = this.#recordedAt;
    const record = await stat(join(this.#options.directory, LOG_RECORD)).catch(() => undefined);
    this.#recordedAt = record?.mtimeMs;
    return before !== undefined && record !== undefined && record.mtimeMs !== before;
  }

  #reportUnreadableSnapshot(): void {
    const { directory, unreadableSnapshot, report } = this.#options;
    const index = unreadableSnapshot();
    if (index <= this.#unreadableSnapshot) return;
    this.#unreadableSnapshot = index;
    const detail = `${directory}: its snapshot at entry ${index} is unreadable`;
    report({ kind: 'replaced', detail });
  }
}
