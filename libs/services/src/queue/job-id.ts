import { randomUUID } from 'node:crypto';
import { currentDate } from '@microcluster/nest/timers';

/**
 * A version 7 UUID, which starts with the time. Jobs that are added or deleted together then share pages of the index on
 * `id`. With random ids, each job changes a page of its own, and Raft replicates whole pages.
 *
 * Nothing else depends on the order, so a wrong clock does no harm.
 */
export function newJobId(nowMs = currentDate().getTime()): string {
  const time = nowMs.toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}
