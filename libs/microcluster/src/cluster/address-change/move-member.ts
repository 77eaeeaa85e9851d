/** Moves this member to its configured address before its database starts (protocol.md, "Moves"). */
import type { NodeInfo } from '@microcluster/dqlite';
import { generateNodeId, setDamagedFilesAside } from '@microcluster/dqlite/internal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { isGoPeer } from '../../client/peer-kind.js';
import { StoppedNode } from '../../database/engine/stopped-node.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address, sameAddress } from '../../protocol/address.js';
import {
  MOVE_PATH,
  moveReplySchema,
  moveRequestSchema,
  type MoveCheck,
  type MoveReply,
  type MoveRequest,
} from '../../protocol/member-move.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { causeOf, type RepairCause } from '../../state/repair-cause.js';
import type { RepairHistory } from '../../state/repair-history.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { Failpoints } from '../member/failpoints.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { Peers } from '../peers/peers.js';
import { decideAttempt, leaderIn } from './decide-attempt.js';
import { currentAddress, followsIp, type Delay, type FollowDeps } from './follow-ip.js';
import { collectFindings, hostNameObjection, isRunningElsewhere } from './move-checks.js';
import { moveJournal, type AcceptedMove } from './move-journal.js';
import { NOTICES } from './notices.js';
import { isCopy, lacksSupport, wait, type Objection } from './objections.js';

/** The mean pause between two attempts, in milliseconds. */
const RETRY_MS = 1_000;
/** The leader may have to copy the database to a member that replaces the mover as a voter. */
const MOVE_TIMEOUT_MS = 5 * 60_000;

export interface MoveDeps extends FollowDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly runtime: MemberRuntime;
  readonly peers: Peers;
  readonly lifecycle: Pick<DaemonState, 'name' | 'accepts' | 'transition'>;
  readonly repairs: Pick<RepairHistory, 'read' | 'add'>;
  readonly failpoints: Failpoints;
  readonly logger: EventLogger;
}

/** One start's move. The member's listeners are closed before and after {@link run}. */
export class MemberMove {
  private readonly node: StoppedNode;
  private ownConfiguration: readonly NodeInfo[] | undefined;
  private obstacle: string | undefined;
  private startTimeout: AbortSignal | undefined;
  private isOverdue = false;
  /** It lasts until the next start, because a copy would take the original's place as soon as that restarts. */
  private rejection: Objection | undefined;

  constructor(private readonly deps: MoveDeps) {
    this.node = new StoppedNode(deps.state.databasePath);
  }

  /**
   * Completes a move that was interrupted after the cluster had accepted it.
   *
   * @returns whether the member must move, because it is configured with another address
   */
  async resume(): Promise<boolean> {
    const { state, identity } = this.deps;
    const record = await moveJournal.pending(state.path);
    if (record?.phase === 'accepted') await this.switchFiles(record);
    return !(await this.isTarget(identity.address, identity.address));
  }

  /** Whether a leader may have removed this member's node for a move that was not completed. */
  async wasRequested(): Promise<boolean> {
    return (await moveJournal.pending(this.deps.state.path))?.phase === 'requested';
  }

  /**
   * Retries until the member has moved. The daemon's status says why it waits.
   *
   * @param options.hasLostNode whether the member needs a new node even at its recorded address
   * @throws MicroclusterError `MOVE_REJECTED`, `MEMBER_REMOVED`, or the error of the listener
   */
  async run(signal: AbortSignal, { hasLostNode = false } = {}): Promise<void> {
    const { args, identity, management, logger } = this.deps;
    const from = identity.address;
    let accepted: AcceptedMove | undefined;
    // The service manager would kill a start that takes too long, and the console with it.
    if (management.hasSetup) this.startTimeout = timeLimit(args.timeouts.ready);
    while (accepted === undefined) {
      const to = await this.awaitTarget(from, signal);
      if (sameAddress(to, from) && !hasLostNode) return;
      accepted = await this.runAt(to, signal);
    }
    await this.complete(accepted);
    logger.warn({ event: 'address-changed', from, to: accepted.address });
  }

  /**
   * Asks `leader` once to replace this member's stopped node at the same address. The listener must be open.
   *
   * @returns `undefined` if the directory now belongs to the new node
   * @throws MicroclusterError `MEMBER_REMOVED`
   */
  async replaceDamagedNode(
    leader: string,
    cause: RepairCause,
    signal: AbortSignal,
  ): Promise<Objection | undefined> {
    const { name, address } = this.deps.identity;
    const request = await this.recordRequest(address);
    const reply = await this.send(leader, request, signal);
    if (reply.kind === 'removed') throw new MicroclusterError('MEMBER_REMOVED', { name });
    if (reply.kind !== 'moved') return reply;
    const { node } = request;
    await this.complete({
      phase: 'accepted',
      method: 'repair',
      ...cause,
      address,
      node,
      nodes: reply.nodes,
    });
    return undefined;
  }

  private async complete(accepted: AcceptedMove): Promise<void> {
    await moveJournal.begin(this.deps.state.path, accepted);
    await this.deps.failpoints.reach('move:accepted');
    await this.switchFiles(accepted);
  }

  /** @returns `undefined` if this machine's address has changed again */
  private async runAt(to: string, signal: AbortSignal): Promise<AcceptedMove | undefined> {
    const { identity, runtime, management } = this.deps;
    const { name, address: from } = identity;
    const check = { name, from, to };
    const ips = [Address.parse(from).hostname, Address.parse(to).hostname] as const;
    const keepsConsole = management.hasSetup && followsIp(this.deps);
    try {
      identity.address = to;
      await runtime.openListener();
      const request = await this.recordRequest(to);
      do {
        const outcome = this.rejection ?? (await this.attempt(check, request, signal));
        if ('phase' in outcome) return outcome;
        signal.throwIfAborted();
        const { kind, reason } = outcome;
        if (kind === 'reject' && !outcome.needsUpgrade) this.rejection = outcome;
        if (kind === 'reject' && !keepsConsole)
          throw new MicroclusterError('MOVE_REJECTED', { ...check, reason });
        this.report({
          reason: `cannot move this member from ${from} to ${to} yet: ${reason}`,
          ...(keepsConsole && {
            notice: NOTICES[kind === 'reject' ? 'moveRejected' : 'moveDelayed'](...ips),
          }),
        });
        await sleep(RETRY_MS * (0.5 + Math.random()), { signal });
      } while (await this.isTarget(from, to));
      return undefined;
    } finally {
      await runtime.closeListeners({ drainMs: 0, awaitServers: true });
      identity.address = from;
      this.report(undefined);
    }
  }

  private async isTarget(recorded: string, address: string): Promise<boolean> {
    const target = await currentAddress(this.deps, recorded);
    return typeof target === 'string' && sameAddress(target, address);
  }

  private async awaitTarget(recorded: string, signal: AbortSignal): Promise<string> {
    for (;;) {
      const target = await currentAddress(this.deps, recorded);
      this.report(typeof target === 'string' ? undefined : target);
      if (typeof target === 'string') return target;
      await sleep(RETRY_MS, { signal });
    }
  }

  /** Each address gets its own node ID. A leader may have added the ID of any earlier request. */
  private async recordRequest(address: string): Promise<MoveRequest> {
    const { state, failpoints } = this.deps;
    const record = await moveJournal.pending(state.path);
    const earlier = record?.phase === 'requested' ? record.request : undefined;
    if (earlier?.address === address) return earlier;
    const replaces = earlier ? [...earlier.replaces, earlier.node] : [await this.node.id()];
    const request = { address, node: generateNodeId(address), replaces };
    await moveJournal.begin(state.path, { phase: 'requested', request });
    await failpoints.reach('move:requested');
    return request;
  }

  private async attempt(
    check: MoveCheck,
    request: MoveRequest,
    signal: AbortSignal,
  ): Promise<AcceptedMove | Objection> {
    const { deps } = this;
    const [isRunning, findings] = await Promise.all([
      isRunningElsewhere(deps, check, signal),
      collectFindings(deps, deps.peers.others(), check, signal),
    ]);
    signal.throwIfAborted();
    if (isRunning) return isCopy(check);
    const accepted = { phase: 'accepted', address: check.to } as const;
    const leader = leaderIn(findings);
    if (leader !== undefined) {
      const reply = await this.send(leader, request, signal);
      if (reply.kind === 'removed') throw new MicroclusterError('MEMBER_REMOVED', check);
      return reply.kind === 'moved'
        ? { ...accepted, method: 'replace', node: request.node, nodes: reply.nodes }
        : reply;
    }
    const self = await this.node.id();
    this.ownConfiguration ??= await this.node.configuration(check.from, signal);
    const decision = decideAttempt({ check, findings, self, nodes: this.ownConfiguration });
    if (decision.kind !== 'rewrite') return decision;
    const objection = await hostNameObjection(deps, check, signal);
    return objection ?? { ...accepted, method: 'rewrite', node: self, nodes: [...decision.nodes] };
  }

  private async send(
    leader: string,
    request: MoveRequest,
    signal: AbortSignal,
  ): Promise<MoveReply> {
    const { peers, trust } = this.deps;
    const body = encodeValue(moveRequestSchema, request);
    try {
      const reply = await peers.with(leader, (client) =>
        client.request('PUT', MOVE_PATH, { body, signal, timeoutMs: MOVE_TIMEOUT_MS }),
      );
      return parseValue(moveReplySchema, reply, 'reply');
    } catch (error) {
      const name = trust.byAddress(leader)?.name ?? leader;
      return isGoPeer(error)
        ? lacksSupport({ name }, 'cannot move a member as the leader')
        : wait(`the request to the leader "${name}" failed: ${errorMessage(error)}`);
    }
  }

  /** Idempotent. */
  private async switchFiles({
    method,
    kind = 'damaged',
    damage = '',
    address,
    node,
    nodes,
  }: AcceptedMove): Promise<void> {
    const { state, identity, trust, repairs, failpoints } = this.deps;
    if (method === 'repair') {
      const cause = causeOf({ kind, damage });
      await setDamagedFilesAside(state.databasePath, node, cause.kind === 'damaged');
      await repairs.add(cause, node);
    }
    if (method === 'rewrite') await this.node.rewrite(nodes);
    else await this.node.replace({ id: node, address }, nodes);
    const config = await state.readDaemonConfig();
    await state.writeDaemonConfig({ name: identity.name, servers: {}, ...config, address });
    await trust.setAddress(identity.name, address);
    identity.address = address;
    await moveJournal.begin(state.path, { phase: 'switched' });
    await failpoints.reach('move:switched');
  }

  private report(delay: Delay | undefined): void {
    const { lifecycle, logger } = this.deps;
    const { reason: obstacle, notice } = delay ?? {};
    const isOverdue = this.startTimeout?.aborted === true;
    const event = { type: 'delay', obstacle, notice, ...(isOverdue && { isOverdue }) } as const;
    const isKnown = obstacle === this.obstacle && isOverdue === this.isOverdue;
    if (isKnown || !lifecycle.accepts(event)) return;
    this.obstacle = obstacle;
    this.isOverdue = isOverdue;
    if (obstacle !== undefined) logger.warn({ event: 'move-delayed', reason: obstacle });
    lifecycle.transition(event);
  }
}
