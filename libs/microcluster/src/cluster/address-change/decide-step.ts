/** The leader's decisions in a move, from the member table and the Raft configuration. Pure. */
import type { NodeInfo } from '@microcluster/dqlite';
import type { MemberRow } from '../../database/tables/members-table.js';
import { sameAddress } from '../../protocol/address.js';
import type { MoveRequest } from '../../protocol/member-move.js';
import { isTaken, reject, wait, type Objection } from './objections.js';

/** A request, with the name of the member that sent it. */
export interface Move extends MoveRequest {
  readonly name: string;
}

export interface MoveRecords {
  readonly rows: readonly Pick<MemberRow, 'name' | 'address'>[];
  readonly nodes: readonly Pick<NodeInfo, 'id' | 'address'>[];
}

export type MoveStep =
  /** Remove an old node from an address that a new node needs. */
  | { readonly kind: 'vacate'; readonly node: bigint }
  /** Write the new addresses to the table, in one transaction. */
  | { readonly kind: 'record' }
  | { readonly kind: 'add'; readonly move: Move }
  | { readonly kind: 'retire'; readonly node: bigint };

export type StepDecision =
  | MoveStep
  | Objection
  | { readonly kind: 'removed' }
  | { readonly kind: 'done' };

/**
 * The moves that must be made together with `move`, which comes first. There are several if each member wants the
 * address of the next, and the last wants the address of the first.
 *
 * @param waiting earlier requests of other members, by name
 */
export function cycleOf(
  move: Move,
  waiting: ReadonlyMap<string, Move>,
  records: MoveRecords,
): readonly [Move, ...Move[]] {
  const cycle: [Move, ...Move[]] = [move];
  for (let last = move; ;) {
    const owner = at(records.rows, last.address)?.name;
    if (owner === move.name) return cycle;
    const next = owner === undefined ? undefined : waiting.get(owner);
    if (next === undefined || cycle.includes(next) || !isCurrent(next, records)) return [move];
    cycle.push(next);
    last = next;
  }
}

/** The next step of `moves`. Call it again after each step, with the new records. */
export function decideStep(moves: readonly Move[], records: MoveRecords): StepDecision {
  const { rows, nodes } = records;
  const old = nodes.filter(({ id }) => moves.some(({ replaces }) => replaces.includes(id)));
  for (const move of moves) {
    const row = rows.find(({ name }) => name === move.name);
    if (row === undefined) return { kind: 'removed' };
    if (!isCurrent(move, records)) {
      return reject(
        `it has since moved to ${row.address}, so this state directory is an outdated copy. Start the current ` +
          'one, or remove the member, empty this directory and join again',
      );
    }
    const owner = at(rows, move.address)?.name;
    if (owner !== undefined && !moves.some(({ name }) => name === owner)) return isTaken(owner);
    const node = at(nodes, move.address);
    if (node !== undefined && node.id !== move.node && !old.includes(node)) {
      return wait('the leader has yet to remove a database node that was left at that address');
    }
  }
  const obstacle = old.find((node) => at(moves, node.address) !== undefined);
  if (obstacle !== undefined) return { kind: 'vacate', node: obstacle.id };
  if (moves.some(({ name, address }) => at(rows, address)?.name !== name)) {
    return { kind: 'record' };
  }
  const missing = moves.find((move) => !nodes.some(({ id }) => id === move.node));
  if (missing !== undefined) return { kind: 'add', move: missing };
  return old[0] === undefined ? { kind: 'done' } : { kind: 'retire', node: old[0].id };
}

/** Whether the member's node, if it has one, is among those that the request names. */
function isCurrent(move: Move, { rows, nodes }: MoveRecords): boolean {
  const row = rows.find(({ name }) => name === move.name);
  const node = row === undefined ? undefined : at(nodes, row.address);
  return node === undefined || node.id === move.node || move.replaces.includes(node.id);
}

function at<T extends { readonly address: string }>(
  list: readonly T[],
  address: string,
): T | undefined {
  return list.find((item) => sameAddress(item.address, address));
}
