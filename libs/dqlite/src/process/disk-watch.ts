/**
 * Checks that a node's disk completes writes. It runs in the database process, whose thread pool the application cannot
 * occupy.
 */
import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage, isSystemError } from '../errors/thrown.js';
import type { NativeStorage } from '../native/native-storage.js';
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

/**
 * Counts timer ticks instead of reading a clock, so that a pause of the machine is not a hang.
 *
 * @returns a function that stops the checks
 */
export function watchDisk(
  directory: string,
  storage: NativeStorage,
  report: (event: StorageEvent) => void,
): () => void {
  for (const detail of storage.droppedFiles) report({ kind: 'replaced', detail });
  let idleSeconds = 0;
  /** Defined while a test write runs. */
  let probeSeconds: number | undefined;
  let progress = storage.writeProgress;
  let isWorking = false;
  let reportedSnapshot = 0n;

  const recordProgress = (): void => {
    idleSeconds = 0;
    if (!isWorking) report({ kind: 'working', detail: '' });
    isWorking = true;
  };
  const reportUnreadableSnapshot = (): void => {
    const index = storage.unreadableSnapshot;
    if (index <= reportedSnapshot) return;
    reportedSnapshot = index;
    const detail = `${directory}: its snapshot at entry ${index} is unreadable`;
    report({ kind: 'replaced', detail });
  };
  const probe = async (): Promise<void> => {
    probeSeconds = 0;
    try {
      await writeFile(join(directory, DISK_PROBE), '\n', PROBE);
      // A probe that completes late does not end a hang. The next one tries again.
      if (probeSeconds < TIMEOUT_SECONDS) recordProgress();
    } catch (error) {
      if (SHORTAGES.some((code) => isSystemError(error, code))) return;
      report({ kind: 'failed', detail: `a write to the disk failed: ${errorMessage(error)}` });
    } finally {
      probeSeconds = undefined;
    }
  };
  const tick = (): void => {
    reportUnreadableSnapshot();
    const before = progress;
    progress = storage.writeProgress;
    if (progress !== before) return recordProgress();
    idleSeconds += 1;
    if (probeSeconds === undefined) {
      if (idleSeconds >= IDLE_SECONDS) void probe();
      return;
    }
    probeSeconds += 1;
    // The probe may only be waiting behind the node's writes, so those must have stopped too.
    const hungSeconds = Math.min(probeSeconds, idleSeconds - IDLE_SECONDS);
    if (hungSeconds !== TIMEOUT_SECONDS) return;
    isWorking = false;
    const detail = `the disk has not completed a write within ${TIMEOUT_SECONDS} s`;
    report({ kind: 'hung', detail });
  };
  return repeat(tick, 1_000);
}
