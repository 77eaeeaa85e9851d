/**
 * Checks that a node's disk completes writes. It runs in the database process, whose thread pool the application cannot
 * occupy.
 */
import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage, isSystemError } from '../errors/thrown.js';
import { DISK_PROBE } from '../native/raft-files.js';
import { repeat } from '../timers.js';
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
  /** Changes when the node has made data durable, even a part of a long write. */
  readonly writeProgress: () => number;
  readonly report: (event: StorageEvent) => void;
}

/** Counts timer ticks instead of reading a clock, so that a pause of the machine is not a hang. */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  readonly #stop: () => void;
  #idleSeconds = 0;
  /** Defined while a test write runs. */
  #probeSeconds: number | undefined;
  #progress: number;
  #isWorking = false;
  #unreadableSnapshot = 0n;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    this.#progress = options.writeProgress();
    this.#stop = repeat(() => this.#tick(), 1_000);
  }

  close(): void {
    this.#stop();
  }

  #tick(): void {
    this.#reportUnreadableSnapshot();
    const before = this.#progress;
    this.#progress = this.#options.writeProgress();
    if (this.#progress !== before) return this.#recordProgress();
    this.#idleSeconds += 1;
    if (this.#probeSeconds === undefined) {
      if (this.#idleSeconds >= IDLE_SECONDS) void this.#probe();
      return;
    }
    this.#probeSeconds += 1;
    // The probe may only be waiting behind the node's writes, so those must have stopped too.
    const hungSeconds = Math.min(this.#probeSeconds, this.#idleSeconds - IDLE_SECONDS);
    if (hungSeconds !== TIMEOUT_SECONDS) return;
    this.#isWorking = false;
    const detail = `the disk has not completed a write within ${TIMEOUT_SECONDS} s`;
    this.#options.report({ kind: 'hung', detail });
  }

  async #probe(): Promise<void> {
    const { directory, report } = this.#options;
    this.#probeSeconds = 0;
    try {
      await writeFile(join(directory, DISK_PROBE), '\n', PROBE);
      // A probe that completes late does not end a hang. The next one tries again.
      if (this.#probeSeconds < TIMEOUT_SECONDS) this.#recordProgress();
    } catch (error) {
      if (SHORTAGES.some((code) => isSystemError(error, code))) return;
      report({ kind: 'failed', detail: `a write to the disk failed: ${errorMessage(error)}` });
    } finally {
      this.#probeSeconds = undefined;
    }
  }

  #recordProgress(): void {
    this.#idleSeconds = 0;
    if (!this.#isWorking) this.#options.report({ kind: 'working', detail: '' });
    this.#isWorking = true;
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
