/** Notices that a full database has gained room, so that a startup hook which has failed can be tried again. */
import { sleep } from '@microcluster/dqlite/internal/timers';
import { readClusterLimits } from '../../database/migrations/dry-run/cluster-limits.js';
import type { MemberRuntime } from './member-runtime.js';

/** Smaller changes are noise. */
const MIN_GAIN = { bytes: 4 * 2 ** 20, share: 0.05 };

/**
 * Resolves when the members have had more memory or disk space, or less data, at two polls in a row.
 *
 * @throws the reason of `signal`
 */
export async function untilMoreRoom(
  runtime: Pick<MemberRuntime, 'opened'>,
  intervalMs: number,
  signal: AbortSignal,
): Promise<void> {
  const measure = async (): Promise<number[]> => {
    const { sql, space } = runtime.opened;
    const { size, ...limits } = await readClusterLimits(sql, Infinity, { signal, internal: true });
    const ownDisk = space.hasSpace ? Infinity : 0;
    return [
      limits.memory,
      limits.largestTransaction,
      limits.spareCapacity,
      size.free - size.total,
      ownDisk,
    ];
  };
  let before: number[] | undefined;
  for (let gains = 0; gains < 2; await sleep(intervalMs, { signal })) {
    // Without a leader, the next poll decides.
    const now = await measure().catch(() => undefined);
    before ??= now;
    const hasGained = before?.some(
      (amount, at) =>
        (now?.[at] ?? amount) - amount >
        Math.max(MIN_GAIN.bytes, Math.abs(amount) * MIN_GAIN.share),
    );
    gains = hasGained ? gains + 1 : 0;
  }
}
