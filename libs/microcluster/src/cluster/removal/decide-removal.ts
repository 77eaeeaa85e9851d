/**
 * Resolves the target of a removal from the three membership records, and decides whether it may be removed. No I/O
 * (protocol.md, "Removal").
 */
import type { NodeInfo } from '@microcluster/dqlite';
import { PENDING, type MemberRow } from '../../database/tables/members-table.js';
import type { RemovalRecord } from '../../database/tables/removals-table.js';
import type { ErrorReason } from '../../errors/reasons.js';
import { canonicalAddress } from '../../protocol/address.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

/** The inputs of the decision, read on the leader. */
export interface RemovalInput {
  readonly name: string;
  /** The address in the request, for a member that exists only in the Raft configuration. */
  readonly address: string | undefined;
  /** The address of the leader, which makes the decision. */
  readonly self: string;
  readonly rows: readonly Pick<MemberRow, 'name' | 'address' | 'role'>[];
  readonly trusted: readonly Pick<TrustedMember, 'name' | 'address'>[];
  readonly nodes: readonly Pick<NodeInfo, 'id' | 'address'>[];
  /** The record of an earlier removal of this name. */
  readonly record: RemovalRecord | undefined;
}

/** The member to remove. */
export interface RemovalTarget {
  readonly name: string;
  readonly address: string;
  readonly nodeId: bigint | undefined;
  /** Whether an earlier attempt has taken irreversible steps. If so, work that is already done is not an error. */
  readonly isRetry: boolean;
  /** Whether the member is withdrawing its own join. Default `false`. */
  readonly isWithdrawal?: boolean;
}

export type RemovalDecision =
  | {
      readonly kind: 'reject';
      readonly status: number;
      readonly reason: string;
      readonly errorReason?: ErrorReason;
    }
  /** An earlier request has completed the removal. */
  | { readonly kind: 'done' }
  /** The target is the leader. It must transfer leadership and forward the request. */
  | { readonly kind: 'step-down' }
  | { readonly kind: 'remove'; readonly target: RemovalTarget };

/** Decides a removal. Pure. */
export function decideRemoval(input: RemovalInput): RemovalDecision {
  const { name, rows, nodes } = input;
  const open = input.record?.isDone === false ? input.record : undefined;
  const known = addressOf(input, open);
  const given = input.address === undefined ? undefined : canonicalAddress(input.address);
  if (known === undefined && given === undefined) {
    if (input.record?.isDone === true) return { kind: 'done' };
    const reason = `Cluster member "${name}" not found in truststore; please provide a node address`;
    return { kind: 'reject', status: 404, reason, errorReason: 'MEMBER_NOT_FOUND' };
  }
  if (known !== undefined && given !== undefined && given !== known) {
    const reason = `Provided address "${given}" does not match address "${known}" of cluster member "${name}"`;
    return reject(400, reason);
  }
  const address = known ?? given ?? '';
  const node = nodes.find((candidate) => canonicalAddress(candidate.address) === address);
  const row = rows.find((candidate) => canonicalAddress(candidate.address) === address);
  if (row !== undefined && row.name !== name) {
    const reason = `Provided address "${address}" does not match cluster member "${name}": it belongs to "${row.name}"`;
    return reject(400, reason);
  }
  if (known === undefined && node === undefined) {
    if (input.record?.isDone === true) return { kind: 'done' };
    const reason = `Address "${address}" of cluster member "${name}" not found in dqlite or database`;
    return reject(404, reason);
  }
  if (!rows.some((candidate) => isSettled(candidate, nodes))) {
    const reason = 'Cannot remove cluster members, there are no remaining non-pending members';
    return reject(500, reason);
  }
  const isSelf = address === canonicalAddress(input.self);
  if (nodes.length < 2 && (node !== undefined || isSelf)) {
    return reject(500, `Cannot leave a cluster with ${nodes.length} members`);
  }
  if (isSelf) return { kind: 'step-down' };
  const target = {
    name,
    address,
    nodeId: node?.id ?? open?.nodeId,
    isRetry: open !== undefined,
  };
  return { kind: 'remove', target };
}

/** The table is authoritative. If the member has no row, use an unfinished removal or the trust store. */
function addressOf(
  { name, rows, trusted }: RemovalInput,
  open: RemovalRecord | undefined,
): string | undefined {
  const found =
    rows.find((row) => row.name === name) ?? open ?? trusted.find((member) => member.name === name);
  return found === undefined ? undefined : canonicalAddress(found.address);
}

/** Right after a bootstrap, the first member is still `PENDING` although it runs the cluster. */
function isSettled(
  row: Pick<MemberRow, 'address' | 'role'>,
  nodes: readonly Pick<NodeInfo, 'address'>[],
): boolean {
  const address = canonicalAddress(row.address);
  return row.role !== PENDING || nodes.some((node) => canonicalAddress(node.address) === address);
}

function reject(status: number, reason: string): RemovalDecision {
  return { kind: 'reject', status, reason };
}
