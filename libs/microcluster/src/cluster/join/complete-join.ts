/** The last step of a join, in the tables: from then on it cannot be undone by others. */
import { currentDate } from '@microcluster/dqlite/timers';
import { checkRelease, type Release } from '../../database/schema/check-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { isSameCertificate } from '../../state/certificates/inspect.js';
import type { ClusterRecords, Tables } from '../records/cluster-records.js';

/**
 * Spends the joiner's token and gives it its first sign of life. Until then the leader may take it for one that died.
 *
 * @param certificate PEM of the joiner's server certificate
 * @param release what the joiner runs. Others did not wait for it so far, and may have been upgraded
 * @throws MicroclusterError when the leader has taken the joiner for dead and removed it, or when the joiner
 *   is behind meanwhile
 */
export function completeJoin(
  records: Pick<ClusterRecords, 'writeEarly'>,
  certificate: string,
  release: Release,
  now: Date = currentDate(),
): Promise<void> {
  const complete = (tables: Tables) => completeIn(tables, certificate, release, now);
  return records.writeEarly(complete, { idempotent: true });
}

async function completeIn(
  { members, tokens }: Tables,
  certificate: string,
  release: Release,
  now: Date,
): Promise<void> {
  const rows = await members.list();
  const check = checkRelease('schema', release, rows);
  if (check.kind === 'behind') {
    throw specificError('RELEASE_DIFFERS', check.message, { verbatim: true });
  }
  // Not by its text: the leader has stored the first certificate of the file alone, as Node writes it.
  const row = rows.find((one) => isSameCertificate(one.certificate, certificate));
  if (row === undefined) {
    throw new MicroclusterError('FAILED', {
      reason: 'The cluster removed this member while it was joining; join again with a new token',
    });
  }
  await members.recordRound([{ id: row.id, role: row.role, heartbeat: now }]);
  await tokens.confirm(row.certificate);
}
