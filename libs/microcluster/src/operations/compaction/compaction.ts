/** Compacts the database, and waits until the members have released their memory and disk space. */
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { readDatabaseSize } from '../../database/engine/database-size.js';
import type { CompactionReply } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { StorageSurvey, SurveyedMember } from '../resources/storage-survey.js';
import { cannotCompact, requireCompactable } from './decide-compaction.js';

const POLL_INTERVAL_MS = 250;
/** How long the response waits for the members. A spare begins at its next heartbeat interval. */
const RELEASE_TIMEOUT_MS = 120_000;

export interface CompactionDeps {
  readonly args: Pick<ParsedDaemonArgs, 'logger'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly survey: Pick<StorageSurvey, 'all' | 'of'>;
}

/**
 * Keeps no state. Each member releases its space when it applies the compaction, whatever happens to this call.
 *
 * @throws MicroclusterError `CANNOT_COMPACT` or `NO_ROOM_TO_COMPACT`, before anything has changed
 */
export async function compact(deps: CompactionDeps, signal: AbortSignal): Promise<CompactionReply> {
  const database = deps.runtime.opened;
  if (database.compact === undefined) {
    throw cannotCompact('this member uses the embedded engine; move it to dqlite first');
  }
  const members = await deps.survey.all(signal);
  const before = await readDatabaseSize(database.sql, { signal, priority: true });
  requireCompactable(before.total - before.free, members);
  const index = await database.compact(signal);
  const after = await readDatabaseSize(database.sql, { signal, priority: true });
  const timeout = timeLimit(RELEASE_TIMEOUT_MS);
  const released = await Promise.all(
    members.map((member) => hasReleased(deps, member, index, signal, timeout)),
  );
  const pending = members.filter((_, at) => !released[at]).map(({ name }) => name);
  const reply = { size_before: before.total, size_after: after.total, pending };
  deps.args.logger.log({ event: 'database-compacted', ...reply });
  return reply;
}

/** Waits until the member has no file from before the entry `index`. Gives up if it stops responding. */
async function hasReleased(
  deps: CompactionDeps,
  { address, storage: before }: SurveyedMember,
  index: number,
  signal: AbortSignal,
  timeout: AbortSignal,
): Promise<boolean> {
  if (before === 'offline') return false;
  while (!timeout.aborted) {
    const storage = await deps.survey.of(address, signal);
    if (typeof storage === 'string') break;
    if ((storage.oldest_index ?? Infinity) > index) return true;
    await sleep(POLL_INTERVAL_MS, { signal });
  }
  return false;
}
