/** Checks a node's files, and removes those that are not part of its log. All functions block. */
import { fsyncSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isSystemError } from '../../errors/thrown.js';
import { damagedFiles, describeFault, fileError } from '../damage.js';
import { DirectoryLock } from '../directory-lock.js';
import { withDescriptor } from '../file-system.js';
import { findLibrary } from '../library.js';
import { closedSegmentName, DAMAGE_MARKER, LOG_RECORD, METADATA_FILES } from '../raft-files.js';
import { rejectLaterFormat } from './later-format.js';
import { highest, planLog, type LogPlan } from './plan-log.js';
import { readLog, type StoredLog } from './read-log.js';
import { formatMetadata } from './votes.js';

/** A running node can rename a file, or complete a write, while it is read. */
const READ_ATTEMPTS = 5;

/** What {@link discardDamage} would lose. */
export interface LogDamage extends Pick<LogPlan, 'readableIndex' | 'storedIndex'> {
  /** The file, and what is wrong with it. */
  readonly description: string;
}

/**
 * Prepares the files for libdqlite. The caller must hold the directory lock.
 *
 * @returns the damaged files that it has deleted, because the log does not need them
 * @throws DqliteError `LATER_FORMAT` or `STATE_FILES`. Nothing has changed for the first, or if `damageOf` recognizes the
 * error.
 */
export function prepareLog(directory: string): string[] {
  return guard(directory, () => {
    const plan = planLog(readStoppedNode(directory));
    if (plan.damage !== undefined) throw damagedFiles(directory, plan.damage);
    apply(directory, plan);
    return plan.faults.map((fault) => describeFault(directory, fault));
  });
}

/** Describes the damaged files of a node, which may be running. @throws DqliteError `STATE_FILES` */
export function findDamagedFiles(directory: string): string[] {
  return guard(directory, () => {
    let suspects = new Set<string>();
    for (let attempt = 0; attempt < READ_ATTEMPTS; attempt += 1) {
      try {
        const { damage, faults } = planLog(readLog(directory, 'all'));
        const found = [...new Set([damage ?? [], faults].flat())];
        // Only a fault that the next read finds again is not the result of a race.
        const confirmed = found.filter(({ file }) => suspects.has(file));
        if (found.length === 0 || confirmed.length > 0) {
          return confirmed.map((fault) => describeFault(directory, fault));
        }
        suspects = new Set(found.map(({ file }) => file));
      } catch (error) {
        if (!isSystemError(error, 'ENOENT')) throw error;
      }
    }
    throw new Error('its files changed during every attempt to read them');
  });
}

/**
 * The damage that keeps a stopped node from starting, if there is any.
 *
 * @throws DqliteError `STATE_FILES`, `LATER_FORMAT`, `LIBRARY_MISSING`
 */
export function assessDamage(directory: string): LogDamage | undefined {
  // A recovery calls this before it records its plan, which the next start would complete.
  findLibrary();
  const { damage, readableIndex, storedIndex } = guard(directory, () =>
    planLog(readStoppedNode(directory)),
  );
  return damage && { description: describeFault(directory, damage), readableIndex, storedIndex };
}

/**
 * Cuts a stopped node's log off before the damage. The node then lacks entries or a vote that it has acknowledged, so
 * only a recovery may follow. Idempotent.
 *
 * @throws DqliteError `STATE_FILES`, `DIRECTORY_LOCKED`
 */
export function discardDamage(directory: string): void {
  using _lock = DirectoryLock.acquire(directory);
  guard(directory, () => {
    const log = readStoppedNode(directory);
    const plan = planLog(log);
    if (plan.hasLostVote) resetVote(directory, log);
    apply(directory, plan);
    for (const name of [LOG_RECORD, DAMAGE_MARKER]) rmSync(join(directory, name), { force: true });
    sync(directory);
  });
}

/** A running node needs no such check: it has opened its files, so any other format number in them is damage. */
function readStoppedNode(directory: string): StoredLog {
  rejectLaterFormat(directory);
  return readLog(directory, 'needed');
}

/** After a crash at any point, the next plan keeps the same entries. */
function apply(directory: string, { discarded, kept }: LogPlan): void {
  for (const name of discarded) rmSync(join(directory, name));
  for (const { name, first, terms, intactBytes, size } of kept) {
    const closedName = closedSegmentName(first, first + BigInt(terms.length) - 1n);
    if (name === closedName && intactBytes === size) continue;
    truncateSync(join(directory, name), intactBytes);
    sync(join(directory, name));
    renameSync(join(directory, name), join(directory, closedName));
  }
  sync(directory);
}

function resetVote(directory: string, { vote, snapshots, segments }: StoredLog): void {
  const term = highest(
    vote.term,
    snapshots[0]?.term,
    ...segments.flatMap((it) => [...new Set(it.terms)]),
  );
  for (const name of METADATA_FILES) rmSync(join(directory, name), { force: true });
  const options = { mode: 0o600, flush: true };
  writeFileSync(join(directory, METADATA_FILES[0]), formatMetadata(term + 1n), options);
}

function sync(path: string): void {
  withDescriptor(path, fsyncSync);
}

function guard<T>(directory: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw fileError(directory, cause);
  }
}
