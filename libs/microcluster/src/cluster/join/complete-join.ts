/** The last step of a join. After it, the leader no longer removes the member as a failed join. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { checkRelease, type Release } from '../../database/migrations/apply/check-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { isSameCertificate } from '../../state/certificates/inspect.js';
import type { CoreTables, Tables } from '../records/core-tables.js';
import { canJoinOnline } from '../upgrade/plan-upgrade.js';

/**
 * Marks the token as used and writes the member's first heartbeat. Until then, the leader may remove it as a failed
 * join.
 *
 * @param certificate the joiner's member certificate, in PEM format
 * @param release the joiner's release. Upgrades do not wait for a joiner, so the cluster may have moved on.
 * @throws MicroclusterError if the leader has removed the joiner, or if the joiner's release is now outdated
 */
export function completeJoin(
  coreTables: Pick<CoreTables, 'writeEarly'>,
  certificate: string,
  release: Release,
  now: Date = currentDate(),
): Promise<void> {
  const complete = async ({ members, tokens, formation, schemaState }: Tables): Promise<void> => {
    const rows = await members.list();
    // Do not compare the strings: the leader stored only the file's first certificate, as Node formats it.
    const row = rows.find((entry) => isSameCertificate(entry.certificate, certificate));
    if (row === undefined) {
      throw new MicroclusterError('FAILED', {
        reason: 'The cluster removed this member while it was joining; join again with a new token',
      });
    }
    const check = checkRelease('schema', release, rows);
    if (check.kind === 'behind' && !canJoinOnline(row.name, release, await schemaState())) {
      throw specificError('RELEASE_DIFFERS', check.message, { verbatim: true });
    }
    await members.recordRound([{ id: row.id, role: row.role, heartbeat: now }]);
    await tokens.confirm(row.certificate);
    await formation.addMember(row.name);
  };
  return coreTables.writeEarly(complete, { idempotent: true });
}
