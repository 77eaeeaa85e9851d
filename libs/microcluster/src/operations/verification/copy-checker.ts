/** This member's part in a verification: it hashes its data, checks its files, and acts on the verdict. */
import { oldestStoredIndex, type NodeStorage } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { SerialQueue } from '../../async/serial-queue.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { OnlineRepair } from '../../cluster/repair/online-repair.js';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { CheckRequest, CopyCheck, VerdictRequest } from '../../protocol/verification.js';
import { damaged } from '../../state/repair-cause.js';
import type { RepairHistory } from '../../state/repair-history.js';
import type { StateDirectory } from '../../state/state-directory.js';

/** For the marker to arrive, and for the hash. */
const HASH_TIMEOUT_MS = 60_000;
/** For a snapshot of the whole database, and for reading it again. */
const REWRITE_TIMEOUT_MS = 5 * 60_000;
const REWRITE_POLL_MS = 1_000;

export interface CopyCheckerDeps {
  readonly state: Pick<StateDirectory, 'databasePath'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly repairs: Pick<RepairHistory, 'add' | 'setUnrepaired'>;
  readonly repair: Pick<OnlineRepair, 'discardCopy'>;
  readonly logger: Pick<EventLogger, 'error'>;
}

/** @throws MicroclusterError `CANNOT_VERIFY` on the embedded engine */
export function storageOf({ node }: DatabaseRuntime): NodeStorage {
  if (node !== undefined) return node.storage;
  const reason = 'this member uses the embedded engine; run "PRAGMA integrity_check" instead';
  throw new MicroclusterError('CANNOT_VERIFY', { reason });
}

/** Takes part in one verification at a time. A new one replaces the previous one. */
export class CopyChecker {
  private marker: string | undefined;
  private readonly fileChecks = new SerialQueue();

  constructor(private readonly deps: CopyCheckerDeps) {}

  async expect(marker: string, signal: AbortSignal): Promise<void> {
    this.marker = marker;
    await this.storage.expectMarker(numberOf(marker), signal);
  }

  async check(
    { marker, is_spare: isSpare }: CheckRequest,
    signal: AbortSignal,
  ): Promise<CopyCheck> {
    this.requireCurrent(marker);
    const hashed = isSpare ? {} : await this.hash(marker, signal);
    const damage = await this.fileChecks.run(() => this.checkFiles(isSpare, signal), signal);
    return { ...hashed, ...(damage && { damage }) };
  }

  async accept({ marker, status, detail }: VerdictRequest): Promise<void> {
    const { repair, repairs, logger } = this.deps;
    this.requireCurrent(marker);
    if (status === 'unchecked') return;
    if (status === 'repairing') return repair.discardCopy(detail);
    if (status === 'failed') logger.error({ event: 'database-damaged', damage: detail });
    await repairs.setUnrepaired(status === 'failed' ? detail : undefined);
  }

  private get storage(): NodeStorage {
    return storageOf(this.deps.runtime.opened);
  }

  private requireCurrent(marker: string): void {
    if (marker === this.marker) return;
    const reason = 'another verification has begun, or the member has restarted; try again';
    throw new MicroclusterError('CANNOT_VERIFY', { reason });
  }

  private async hash(marker: string, signal: AbortSignal): Promise<CopyCheck> {
    const { storage } = this;
    if (storage.failure !== undefined)
      throw new MicroclusterError('CANNOT_VERIFY', { reason: storage.failure });
    const timeout = timeLimit(HASH_TIMEOUT_MS);
    try {
      const { index, value } = await storage.hash(numberOf(marker), anySignal(signal, timeout));
      if (index === 0n) return { failure: 'too much data changed while it was hashed; try again' };
      return { hash: { index: Number(index), value: value.toString(16).padStart(8, '0') } };
    } catch (error) {
      signal.throwIfAborted();
      this.requireCurrent(marker);
      return {
        failure: timeout.aborted
          ? 'it has not caught up with the leader in time'
          : errorMessage(error),
      };
    }
  }

  private async checkFiles(isSpare: boolean, signal: AbortSignal): Promise<CopyCheck['damage']> {
    const { state, repairs } = this.deps;
    if (isSpare && (await oldestStoredIndex(state.databasePath)) === undefined) return undefined;
    const [description] = await this.storage.findDamagedFiles(state.databasePath, signal);
    if (description === undefined) return undefined;
    const isReplaced = !isSpare && (await this.rewriteFiles(signal));
    if (isReplaced) await repairs.add(damaged(description));
    return { description, is_replaced: isReplaced };
  }

  /** The node has all data in memory, so this needs no other member. Returns whether the files are intact afterwards. */
  private async rewriteFiles(signal: AbortSignal): Promise<boolean> {
    const timeout = anySignal(signal, timeLimit(REWRITE_TIMEOUT_MS));
    try {
      await this.storage.rewriteFiles(timeout);
      for (let pauseMs = REWRITE_POLL_MS; ; pauseMs *= 1.5) {
        await sleep(pauseMs, { signal: timeout });
        const damaged = await this.storage.findDamagedFiles(this.deps.state.databasePath, timeout);
        if (damaged.length === 0) return true;
      }
    } catch (error) {
      signal.throwIfAborted();
      this.deps.logger.error({ event: 'repair-failed', error });
      return false;
    }
  }
}

function numberOf(marker: string): bigint {
  return Buffer.from(marker, 'hex').readBigUInt64LE();
}
