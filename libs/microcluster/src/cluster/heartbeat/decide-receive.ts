/** Decides whether to accept a heartbeat, and the trust store's new content (protocol.md, "Heartbeats"). */
import { trustedOf, type MemberRow } from '../../database/tables/members-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { canonicalAddress } from '../../protocol/address.js';
import type { HeartbeatInfo } from '../../protocol/schemas.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';

/** The sender of a heartbeat: a client of the control socket, a trusted member, or an untrusted client. */
export type HeartbeatSender =
  | { readonly kind: 'local' }
  | { readonly kind: 'member'; readonly name: string }
  | { readonly kind: 'untrusted' };

/** The inputs of the decision. */
export interface ReceiveInput {
  /** This member's name. */
  readonly self: string;
  readonly sender: HeartbeatSender;
  /** The leader's address according to the local node; `undefined` if there is no leader. */
  readonly leader: string | undefined;
  readonly info: HeartbeatInfo;
  /** The rows of the member table, read from the database. */
  readonly rows: readonly MemberRow[];
  /** The trust store's current content. */
  readonly trusted: readonly TrustedMember[];
}

/** What to do with a heartbeat. */
export type ReceiveDecision =
  | { readonly kind: 'reject'; readonly reason: RejectionReason }
  | {
      readonly kind: 'accept';
      readonly trust: readonly TrustedMember[];
      /** Present when another member runs a newer schema than this member's row records. */
      readonly newer?: SchemaVersions;
    };

/** Why a heartbeat is rejected. A rejected heartbeat changes nothing. */
export type RejectionReason =
  | 'not-authorized'
  | 'no-leader'
  | 'not-leader'
  | 'no-members'
  | 'self-missing'
  | 'sender-missing'
  | 'own-row-missing';

/**
 * Decides the effect of a heartbeat. Only the leader's heartbeats are accepted, and they only say *which* members to
 * trust. Addresses and certificates come from the database.
 *
 * A trusted member that is still in the table stays trusted, even if it joined after the list was built. A member that
 * has left the table is dropped, even if it is still listed. Pure.
 */
export function decideReceive(input: ReceiveInput): ReceiveDecision {
  const { sender, rows, info } = input;
  if (sender.kind !== 'member') return reject('not-authorized');
  if (input.leader === undefined) return reject('no-leader');
  const senderRow = rows.find((row) => row.name === sender.name);
  if (senderRow === undefined) return reject('not-leader');
  if (canonicalAddress(senderRow.address) !== canonicalAddress(input.leader))
    return reject('not-leader');

  const listed = new Set(Object.values(info.cluster_members).map((member) => member.name));
  if (listed.size === 0) return reject('no-members');
  if (!listed.has(input.self)) return reject('self-missing');
  if (!listed.has(sender.name)) return reject('sender-missing');
  const ownRow = rows.find((row) => row.name === input.self);
  if (ownRow === undefined) return reject('own-row-missing');

  const known = new Set(input.trusted.map((member) => member.name));
  const trust = rows.filter((row) => listed.has(row.name) || known.has(row.name)).map(trustedOf);
  const newer = { internal: info.max_schema_internal, external: info.max_schema_external };
  const same = ownRow.schemaInternal === newer.internal && ownRow.schemaExternal === newer.external;
  return same ? { kind: 'accept', trust } : { kind: 'accept', trust, newer };
}

function reject(reason: RejectionReason): ReceiveDecision {
  return { kind: 'reject', reason };
}

/** The error for a rejected heartbeat. */
export function heartbeatError(reason: RejectionReason): MicroclusterError {
  switch (reason) {
    case 'not-authorized':
      return new MicroclusterError('NOT_AUTHORIZED', {});
    case 'no-leader':
      return specificError(
        'NO_LEADER',
        'Failed to respond to heartbeat: this member currently knows no leader',
        { verbatim: true },
      );
    case 'not-leader':
      return new MicroclusterError('FORBIDDEN', {
        reason: 'Failed to respond to heartbeat: the sender is not the leader of the cluster',
      });
    case 'no-members':
      return badList('it is empty');
    case 'self-missing':
      return badList('it does not include this member');
    case 'sender-missing':
      return badList('it does not include its sender');
    case 'own-row-missing':
      return new MicroclusterError('RECORD_NOT_FOUND', { what: 'CoreClusterMember' });
  }
}

function badList(reason: string): MicroclusterError {
  return badRequest(`The heartbeat's list of members cannot replace the trust store: ${reason}`);
}
