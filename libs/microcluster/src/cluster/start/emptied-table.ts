/** Repairs a member table whose rows were all deleted by hand. A removal never leaves it empty. */
import type { Release } from '../../database/migrations/apply/check-versions.js';
import type { MembersTable } from '../../database/tables/members-table.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

/**
 * Inserts the trusted members into the table. Otherwise each would conclude at its next start that it was removed,
 * until none was left.
 *
 * @param release this member's release. A member with a different one updates its row when it starts.
 */
export async function refillTable(
  members: MembersTable,
  trusted: readonly TrustedMember[],
  { versions, extensions }: Release,
  now: Date,
): Promise<void> {
  for (const { name, address, certificate } of trusted) {
    const [schemaInternal, schemaExternal] = [versions.internal, versions.external];
    await members.insertPending({
      name,
      address,
      certificate,
      schemaInternal,
      schemaExternal,
      extensions,
    });
  }
  // None of them is still joining. The next heartbeat round writes the real roles.
  const rows = await members.list();
  await members.recordRound(rows.map(({ id }) => ({ id, role: 'spare', heartbeat: now })));
}
