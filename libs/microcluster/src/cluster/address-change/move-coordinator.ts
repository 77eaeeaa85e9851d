/** Moves other members while this member is the leader (protocol.md, "Moves"). */
import { trustedOf, type MemberRow } from '../../database/tables/members-table.js';
import type { EventLogger } from '../../errors/log-events.js';
import { sameAddress } from '../../protocol/address.js';
import type { MoveReply } from '../../protocol/member-move.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Failpoints } from '../member/failpoints.js';
import type { CoreTables } from '../records/core-tables.js';
import type { MembershipQueue } from '../records/membership-queue.js';
import { cycleOf, decideStep, type Move, type MoveStep } from './decide-step.js';
import { collectFindings, hostNameObjection, reportOn, type CheckDeps } from './move-checks.js';
import { objectionOf, wait, type Objection } from './objections.js';

export interface CoordinatorDeps extends CheckDeps {
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly queue: MembershipQueue;
  readonly failpoints: Pick<Failpoints, 'reach'>;
  readonly logger: Pick<EventLogger, 'log'>;
}

export class MoveCoordinator {
  /** The last request of each member that has not been moved. Movers retry, so a new leader collects them again. */
  private readonly waiting = new Map<string, Move>();

  constructor(private readonly deps: CoordinatorDeps) {}

  /**
   * Carries out a move, or the rest of an interrupted one.
   *
   * @param signal must abort when the mover disconnects, because it may then restart with its old node
   */
  move(move: Move, signal: AbortSignal): Promise<MoveReply> {
    return this.deps.queue.run(async () => {
      this.waiting.set(move.name, move);
      const reply = await this.lead(move, signal);
      if (reply.kind !== 'wait') this.waiting.delete(move.name);
      return reply;
    }, signal);
  }

  private async lead(move: Move, signal: AbortSignal): Promise<MoveReply> {
    const { identity, runtime, failpoints } = this.deps;
    const leader = await runtime.opened.leader(signal);
    if (!sameAddress(leader ?? '', identity.address)) return wait('the leader has changed');
    let records = await this.readRecords(signal);
    const moves = cycleOf(move, this.waiting, records);
    let resumeRoles: (() => void) | undefined;
    try {
      for (let isChecked = false; ; records = await this.readRecords(signal)) {
        const step = decideStep(moves, records);
        if (step.kind === 'done') return { kind: 'moved', nodes: [...records.nodes] };
        if (step.kind === 'removed' || 'reason' in step) return step;
        if (isChecked) {
          await this.take(step, moves, signal);
          continue;
        }
        for (const each of moves) {
          const objection = await this.check(each, records.rows, signal);
          if (objection === undefined) continue;
          return each === move ? objection : wait(`"${each.name}" is not ready to swap addresses`);
        }
        isChecked = true;
        await failpoints.reach('move:checked');
        // Until the new node is added, three members are two nodes, of which the leader would demote the other one.
        if (step.kind === 'vacate') resumeRoles = await runtime.opened.node?.pauseRoles();
      }
    } finally {
      resumeRoles?.();
    }
  }

  private async readRecords(signal: AbortSignal) {
    const { coreTables, runtime } = this.deps;
    const rows = await coreTables.read(({ members }) => members.list(), { signal });
    return { rows, nodes: await runtime.opened.members(signal) };
  }

  private async check(
    { name, address: to }: Move,
    rows: readonly MemberRow[],
    signal: AbortSignal,
  ): Promise<Objection | undefined> {
    const { name: self, address } = this.deps.identity;
    const check = { name, from: rows.find((row) => row.name === name)?.address ?? to, to };
    const others = rows.filter((row) => row.name !== name && row.name !== self).map(trustedOf);
    const [report, findings] = await Promise.all([
      reportOn(this.deps, check, signal),
      collectFindings(this.deps, others, check, signal),
    ]);
    const own = { name: self, address, kind: 'report', report } as const;
    return objectionOf(check, [own, ...findings]) ?? hostNameObjection(this.deps, check, signal);
  }

  private async take(step: MoveStep, moves: readonly Move[], signal: AbortSignal): Promise<void> {
    const { runtime, coreTables, failpoints, logger } = this.deps;
    signal.throwIfAborted();
    switch (step.kind) {
      case 'vacate':
        await runtime.opened.removeMember(step.node, signal);
        return failpoints.reach('move:vacated');
      case 'record':
        await coreTables.write(
          async ({ members }) => {
            for (const { name, address } of moves) await members.updateAddress(name, address);
          },
          { idempotent: true },
        );
        for (const { name, address } of moves) {
          logger.log({ event: 'member-moved', member: name, address });
        }
        return failpoints.reach('move:recorded');
      case 'add':
        await runtime.opened.addMember({ id: step.move.node, address: step.move.address }, signal);
        return failpoints.reach('move:added');
      case 'retire':
        await runtime.opened.removeMember(step.node, signal);
        return failpoints.reach('move:retired');
    }
  }
}
