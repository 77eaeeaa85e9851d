/**
 * Updates the trust store from the member table when heartbeats cannot: after a start, and when the leader is not
 * trusted.
 */
import { trustedOf, type MemberRow } from '../../database/tables/members-table.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

/**
 * Replaces the trust store with the table's content. If the leader rotated its certificate while this member was
 * offline, its heartbeats are rejected. This member can still read the table, because its own certificate is trusted.
 *
 * @param self this member's name. A table that lacks it is ignored.
 * @param rows the whole table
 */
export async function trustFromTable(
  self: string,
  rows: readonly MemberRow[],
  trust: { replace(members: readonly TrustedMember[]): Promise<void> },
): Promise<void> {
  if (!rows.some((row) => row.name === self)) return;
  await trust.replace(rows.map(trustedOf));
}
