/** Reads the clock of a member with which trust is broken, because a wrong clock is a common cause. */
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { shifted, type ClusterTime } from '../../cluster/clock/decide-time.js';
import { isDistrusted } from './fact-queries.js';
import type { MemberFacts } from './facts.js';

/** @param read `readClock` for an address */
export async function withClock(
  member: MemberFacts,
  read: (address: string) => Promise<ClusterTime | undefined>,
): Promise<MemberFacts> {
  const offset = isDistrusted(member) ? await read(member.address) : undefined;
  if (offset === undefined) return member;
  const { earliest, latest } = shifted(offset, performance.now() - currentDate().getTime());
  const clock = { skewMs: (earliest + latest) / 2, uncertaintyMs: (latest - earliest) / 2 };
  return { ...member, clock };
}
