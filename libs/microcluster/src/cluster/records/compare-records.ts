/**
 * Compares the three membership records: the member table, the trust store and the Raft configuration (protocol.md,
 * "Membership consistency").
 */
import { PENDING } from '../../database/tables/members-table.js';
import { canonicalAddress } from '../../protocol/address.js';

/** A member in any of the records. */
interface Known {
  readonly address: string;
}

/** The three records at about the same moment. */
export interface MembershipRecords {
  readonly rows: readonly (Known & { readonly role: string })[];
  readonly trusted: readonly Known[];
  readonly nodes: readonly Known[];
}

/** The outcome of the comparison. */
export type RecordsComparison =
  | { readonly kind: 'consistent' }
  /** The table and the Raft configuration agree, but the trust store is out of date. */
  | { readonly kind: 'trust-lags'; readonly text: string }
  | { readonly kind: 'inconsistent'; readonly text: string };

/**
 * Compares the records by address. Members that are still joining (role `PENDING`) are ignored, or two concurrent joins
 * would reject each other. Pure.
 *
 * @param leaving the address of a member that is to be removed. A trust store that lacks it counts as inconsistent.
 */
export function compareRecords(
  { rows, trusted, nodes }: MembershipRecords,
  leaving?: string,
): RecordsComparison {
  const joining = new Set(rows.filter((row) => row.role === PENDING).map(addressOf));
  const settled = (list: readonly Known[]) =>
    [...new Set(list.map(addressOf))].filter((address) => !joining.has(address)).toSorted();
  const [table, truststore, dqlite] = [settled(rows), settled(trusted), settled(nodes)];
  const text = `Microcluster node membership is inconsistent across core_cluster_members (${listed(table)}), truststore (${listed(truststore)}) and dqlite (${listed(dqlite)})`;
  if (listed(table) !== listed(dqlite)) return { kind: 'inconsistent', text };
  if (listed(table) !== listed(truststore)) {
    const target = leaving === undefined ? '' : canonicalAddress(leaving);
    const isGone = table.includes(target) && !truststore.includes(target);
    return { kind: isGone ? 'inconsistent' : 'trust-lags', text };
  }
  return { kind: 'consistent' };
}

function addressOf({ address }: Known): string {
  return canonicalAddress(address);
}

function listed(addresses: readonly string[]): string {
  return addresses.join(', ');
}
