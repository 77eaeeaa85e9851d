/** A member of a dqlite cluster. It manages the node, its files and its role, and joins and leaves the cluster. */
import { anySignal } from '../any-signal.js';
import { timeLimit } from '../time-limit.js';
import { DEFAULT_DEADLINE_MS } from '../client/deadline.js';
import { LeaderConnector, DqliteClient, type DqliteClientOptions } from '../client/index.js';
import { LeaderSearch } from '../client/leader/leader-search.js';
import { TermCheck } from '../client/leader/term-check.js';
import { REFRESH_INTERVAL_MS, Replica } from '../client/local/replica.js';
import { DqliteError, isDqliteError } from '../errors/index.js';
import type { NodeChange } from '../node-host.js';
import { alignedMs } from '../timers.js';
import { untilAbort } from '../until-abort.js';
import type { Dial, NodeInfo, NodeRole } from '../values.js';
import { NodeDirectory, type StartPlan } from './files/index.js';
import { handOver } from './handover.js';
import { holdClients } from './hold-clients.js';
import { callLocalNode } from './local-node.js';
import { callLeader, retryTransient, type ClusterView } from './leader-session.js';
import { DeclaredWeight } from './leadership/declared-weight.js';
import { Leadership } from './leadership/leadership.js';
import type { MemberContext } from './member-context.js';
import { NodeReplacement, restartNode, startNode } from './node-lifecycle.js';
import { OpenTransactions } from './open-transactions.js';
import { resolveOptions, type DqliteAppOptions } from './options.js';
import { Prober } from './probe.js';
import { resumeAdoption } from './recovery/adoption.js';
import { removeMember } from './removal.js';
import { isLeaving, mayStopVoting } from './roles/index.js';
import { BackgroundLoop } from '../background-loop.js';
import { RoleManager } from './role-manager.js';
import { findSuccessor, untilPromotionIsKnown } from './transfer.js';

/** Options for calls that wait. */
export interface AppWaitOptions {
  readonly signal?: AbortSignal | undefined;
}

const CHANGE_TIMEOUT_MS = 60_000;

/** `open` at first, `removed` once this node has been removed from the cluster, and `closed` after `close()`. */
export type AppStatus = 'open' | 'removed' | 'closed';

/**
 * A member of a cluster. Opening it starts the node. A background loop then joins the cluster and keeps the member list
 * up to date. On the leader, it also adjusts the members' roles.
 *
 * Methods reject with a `DqliteError`: `CLOSED` after {@link close}, and `NODE_REMOVED` once this node has been
 * removed.
 */
export class DqliteApp {
  /** @internal */
  readonly leadership: Leadership;
  /** @internal */
  readonly nodeReplacement: NodeReplacement;
  readonly #context: MemberContext;
  readonly #readiness = Promise.withResolvers<void>();
  readonly #loop: BackgroundLoop;
  readonly #replica: Replica;
  readonly #terms: TermCheck;
  readonly #replicaLoop: BackgroundLoop;
  readonly #transactions = new OpenTransactions((isOpen) =>
    this.#context.options.host.reportTransaction?.(isOpen),
  );
  readonly #removalListeners = new Set<() => void>();
  readonly #stopWatchingHost: () => void;
  #status: AppStatus = 'open';
  #stopping: Promise<void> | undefined;

  private constructor(context: MemberContext, plan: StartPlan) {
    this.#context = context;
    // Prevent an unhandled rejection if no caller waits.
    this.#readiness.promise.catch(() => undefined);
    const { address, dial } = context;
    this.nodeReplacement = new NodeReplacement(context, () => this.#pause());
    const servers = (): readonly NodeInfo[] => context.members;
    const onError = (error: unknown): void => context.emit({ type: 'round-failed', error });
    const retryDelayMs = 1000;
    this.#replica = new Replica({ address, dial, servers });
    this.#terms = new TermCheck({ address, dial, servers });
    this.#replicaLoop = new BackgroundLoop({
      round: () => this.#replica.refresh().then(() => alignedMs(REFRESH_INTERVAL_MS)),
      retryDelayMs,
      onError,
    });
    const roleManager = new RoleManager({
      context,
      joining: plan.joining,
      onReady: ({ role }) => {
        this.#replicaLoop.wake();
        this.leadership.start();
        this.#readiness.resolve();
        context.emit({ type: 'ready', role });
      },
      onRemoved: () => void this.#stopAfterRemoval(),
    });
    this.#loop = new BackgroundLoop({
      round: (signal) => roleManager.run(signal),
      retryDelayMs,
      onError,
    });
    this.leadership = new Leadership({ context, replica: this.#replica, roles: this.#loop });
    this.#stopWatchingHost = context.options.host.onStatus((status, reason) => {
      context.weight.invalidate();
      if (status !== 'failed') return;
      const details = { cause: reason };
      const text = reason?.message ?? 'the database process failed';
      this.#readiness.reject(
        new DqliteError('NODE_START_FAILED', { address, reason: text }, details),
      );
    });
  }

  /**
   * Starts the node. Depending on the directory and the options, it bootstraps a cluster, joins one, or restarts.
   * Resolves when the node is running. Use {@link ready} to wait until it has joined and assumed its role.
   *
   * @throws DqliteError `STATE_FILES`, `NODE_REMOVED`, `DIRECTORY_LOCKED`, `NODE_START_FAILED`, `MISUSE`
   */
  static async open(given: DqliteAppOptions, { signal }: AppWaitOptions = {}): Promise<DqliteApp> {
    const options = resolveOptions(given);
    const { host, address, dial: dialOthers } = options;
    await resumeAdoption(options.directory);
    const directory = new NodeDirectory(options.directory);
    const plan = await directory.prepareStart(address, options.join);
    await startNode(options, directory, plan, signal);
    const dial: Dial = (to, timeout) =>
      to === address ? host.dialLocal(timeout) : dialOthers(to, timeout);
    const searchOptions = { dial, servers: (): NodeInfo[] => leaderCandidates(context) };
    const search = new LeaderSearch(searchOptions);
    const context: MemberContext = {
      id: plan.id,
      address,
      options,
      directory,
      members: plan.servers,
      connector: new LeaderConnector(searchOptions, search),
      search,
      dial,
      prober: new Prober(dial),
      weight: new DeclaredWeight(options),
      policy: {
        isUnfit: () => false,
        unfitAmong: () => [],
        onFailure: (error) => options.onEvent?.({ type: 'round-failed', error }),
      },
      emit: (event) => options.onEvent?.(event),
      clients: new Set(),
    };
    const app = new DqliteApp(context, plan);
    app.#loop.wake();
    return app;
  }

  /** This node's id in the Raft configuration. */
  get id(): bigint {
    return this.#context.id;
  }

  /** This node's address in the Raft configuration. */
  get address(): string {
    return this.#context.address;
  }

  get status(): AppStatus {
    return this.#status;
  }

  /** The cached member list, as a leader last reported it. */
  get knownMembers(): readonly NodeInfo[] {
    return this.#context.members;
  }

  /**
   * Resolves after the first complete round, when the node is a member and has assumed a vacant role, if there was one.
   */
  async ready(signal?: AbortSignal): Promise<void> {
    if (signal === undefined) return this.#readiness.promise;
    if (await untilAbort(this.#readiness.promise, signal)) return;
    const what = `Waiting until the node at ${this.address} is ready`;
    throw new DqliteError('ABORTED', { what }, { cause: signal.reason });
  }

  /** The leader, or `undefined` if none is found within 20 s. */
  async leader(signal?: AbortSignal): Promise<NodeInfo | undefined> {
    return (await this.view(signal))?.leader;
  }

  /** The leader and its current member list, or `undefined` if there is no leader. */
  async view(signal?: AbortSignal): Promise<ClusterView | undefined> {
    try {
      return await this.#request(signal, (session) => session.view());
    } catch (error) {
      if (isDqliteError(error, 'NO_LEADER', 'TIMEOUT')) return undefined;
      throw error;
    }
  }

  /** The leader's current member list. */
  async members(signal?: AbortSignal): Promise<NodeInfo[]> {
    return this.#request(signal, async (session) => [...((await session.view())?.members ?? [])]);
  }

  /** Probes the leader's current members, and returns those that are offline or about to stop. */
  async unavailableMembers(signal?: AbortSignal): Promise<NodeInfo[]> {
    const { members } = await this.#request(signal, (session) => session.states());
    return members
      .filter((member) => !member.online || isLeaving(member))
      .map(({ id, address, role }) => ({ id, address, role }));
  }

  /** Whether this node considers itself the leader. A partitioned leader still does for up to two election timeouts. */
  async isLeader(signal?: AbortSignal): Promise<boolean> {
    this.#checkOpen();
    const { id } = this;
    // A node that does not respond in time does not count as the leader.
    return (await this.#localLeader(signal).catch(() => undefined))?.id === id;
  }

  /**
   * The address of the leader that this node follows, without a request to another node. It may be outdated.
   *
   * @throws DqliteError if this node does not respond
   */
  async knownLeader(signal?: AbortSignal): Promise<string | undefined> {
    this.#checkOpen();
    return (await this.#localLeader(signal))?.address;
  }

  /**
   * Creates a client for `database` that follows the leader. It is closed with the app, unless you close it earlier.
   */
  client(
    database: string,
    options: Omit<DqliteClientOptions, 'dial' | 'servers' | 'database'> = {},
  ): DqliteClient {
    this.#checkOpen();
    const { dial, search, clients } = this.#context;
    const servers = () => leaderCandidates(this.#context);
    const onTransaction = (isOpen: boolean): void => {
      this.#transactions.changed(isOpen);
      options.onTransaction?.(isOpen);
    };
    // Give a client with its own timing its own search, because it cannot share the member's.
    const timing = options.attemptTimeoutMs ?? options.staggerMs ?? options.maxBackoffMs;
    const client = new DqliteClient(
      { ...options, dial, servers, database, onTransaction },
      this.#replica,
      timing === undefined ? search : undefined,
      this.#terms,
    );
    clients.add(client);
    return client;
  }

  /**
   * Makes this member's later local reads see everything that is committed now, such as a write that another member has
   * made on its behalf. They need a quorum until the member has confirmed its copy, which takes one round trip.
   */
  requireCurrentCopy(): void {
    this.#replica.requireCurrent();
  }

  /**
   * Adds a node as a spare. The node need not be running yet. Also succeeds if it is already a member at this address.
   */
  async add(node: Pick<NodeInfo, 'id' | 'address'>, signal?: AbortSignal): Promise<void> {
    await this.#change(signal, (timeout) =>
      retryTransient(timeout, () =>
        this.#request(timeout, (session) => session.add(node.id, node.address)),
      ),
    );
  }

  /**
   * Assigns a role to a member. For a new voter, it waits until the node has the whole log.
   *
   * @throws DqliteError `LAST_VOTER` if the cluster needs the member's vote, or `MEMBERSHIP`
   */
  async assign(id: bigint, role: NodeRole, signal?: AbortSignal): Promise<void> {
    const change = (timeout: AbortSignal): Promise<void> =>
      this.#request(timeout, async (session) => {
        const { members } = await session.states();
        const member = members.find((candidate) => candidate.id === id);
        if (member?.role === role) return;
        if (member !== undefined && role !== 'voter' && !mayStopVoting(members, member)) {
          throw new DqliteError('LAST_VOTER', { id });
        }
        // libdqlite promotes a stand-by that has the whole log without contacting it.
        if (role === 'voter' && member?.role === 'stand-by' && !member.online) {
          const reason = `the stand-by at ${member.address} is offline`;
          throw new DqliteError('MEMBERSHIP', { address: session.address, reason });
        }
        await session.assign(id, role);
      });
    await this.#change(signal, (timeout) => retryTransient(timeout, () => change(timeout)));
  }

  /**
   * Removes a member. As needed, it first transfers leadership away from the member, promotes a replacement voter, and
   * demotes the member. Does nothing if `id` is not a member.
   *
   * @throws DqliteError `REMOVAL_REFUSED` if the remaining members would have no quorum
   */
  async remove(id: bigint, signal?: AbortSignal): Promise<void> {
    await this.#change(signal, (timeout) => removeMember(this.#context, id, timeout));
    this.refresh();
  }

  /** Transfers leadership to voter `id`, or to the best voter: a fit one with the lowest weight, if there is one. */
  async transfer(id?: bigint, signal?: AbortSignal): Promise<void> {
    await this.#change(signal, async (timeout) => {
      const successor = await this.#request(timeout, (session) =>
        findSuccessor(this.#context, session, id, timeout),
      );
      if (successor !== undefined) await untilPromotionIsKnown(this.#context, successor, timeout);
      const resumeClients = await holdClients(this.#context.clients, timeout);
      try {
        await this.#request(timeout, (session) => session.transfer(id ?? successor?.id ?? 0n));
      } finally {
        await resumeClients();
      }
    });
  }

  /**
   * Restarts the node to apply settings that libdqlite reads only at startup. A leader first transfers leadership to
   * another voter. If there is none, clients wait during the restart.
   *
   * @throws DqliteError if the restart is not possible. The node then keeps its previous settings.
   */
  async restart(change: NodeChange, signal?: AbortSignal): Promise<void> {
    await this.#change(signal, (timeout) => restartNode(this.#context, change, timeout));
  }

  /**
   * Prepares a graceful shutdown by transferring this node's role and leadership to other members, if there are any.
   * The background loop stays paused afterward.
   *
   * @param timeoutMs - Default 60,000. If it expires, the steps completed so far leave the cluster in a working state.
   */
  async handover({
    signal,
    timeoutMs = CHANGE_TIMEOUT_MS,
  }: AppWaitOptions & { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#checkOpen();
    const timeout = anySignal(timeLimit(timeoutMs), signal);
    const resume = await this.#pause();
    try {
      await handOver(this.#context, timeout);
    } catch (error) {
      resume();
      throw error;
    }
  }

  /** Runs the next round now instead of at its scheduled time. */
  refresh(): void {
    this.#loop.wake();
  }

  /**
   * Calls `listener` after this node has been removed from the cluster and stopped. Returns an unsubscribe function.
   */
  onRemoved(listener: () => void): () => void {
    this.#removalListeners.add(listener);
    return () => this.#removalListeners.delete(listener);
  }

  /** Stops the loop, drains and closes the clients, and stops the node. Idempotent. */
  async close(): Promise<void> {
    if (this.#status === 'open') this.#readiness.reject(this.#closedError());
    this.#status = 'closed';
    await this.#stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #stopAll(): Promise<void> {
    this.#stopWatchingHost();
    await Promise.all([this.leadership.close(), this.#loop.stop()]);
    const { search, clients, options } = this.#context;
    search.close();
    const closed = await Promise.allSettled([...clients].map((client) => client.close()));
    await this.#terms.close();
    this.#replica.close();
    await this.#replicaLoop.stop();
    await options.host.stop();
    for (const result of closed) if (result.status === 'rejected') throw result.reason;
  }

  /** Stops the node permanently. The round that detected the removal must not wait, because it has to end first. */
  async #stopAfterRemoval(): Promise<void> {
    if (this.#status !== 'open') return;
    this.#status = 'removed';
    const context = this.#context;
    this.#readiness.reject(this.#removedError());
    const attempt = async (step: () => unknown): Promise<void> => {
      try {
        await step();
      } catch (error) {
        context.emit({ type: 'round-failed', error });
      }
    };
    await attempt(() => context.directory.markRemoved());
    // A removed node must stop even if the marker could not be written.
    await attempt(() => this.#stop());
    context.emit({ type: 'removed' });
    for (const listener of this.#removalListeners) await attempt(listener);
  }

  /** The leader that this node follows, if any. */
  #localLeader(signal?: AbortSignal): Promise<Pick<NodeInfo, 'id' | 'address'> | undefined> {
    const wait = { signal, deadlineMs: 2000 };
    return callLocalNode(this.#context.options, wait, (node) => node.leader(wait));
  }

  #request<T>(
    signal: AbortSignal | undefined,
    work: Parameters<typeof callLeader<T>>[2],
  ): Promise<T> {
    this.#checkOpen();
    // Twice the leader discovery timeout, to distinguish a missing leader from one that does not respond.
    const timeout = signal ?? timeLimit(2 * DEFAULT_DEADLINE_MS);
    return callLeader(this.#context, timeout, work, DEFAULT_DEADLINE_MS);
  }

  /** Runs a membership change while the background loop is paused, so that only one change runs at a time. */
  async #change(
    signal: AbortSignal | undefined,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    this.#checkOpen();
    const resume = await this.#pause();
    try {
      await work(signal ?? timeLimit(CHANGE_TIMEOUT_MS));
    } finally {
      resume();
    }
  }

  /** Pauses both loops that change the cluster, until the returned function is called. */
  async #pause(): Promise<() => void> {
    const resumes = await Promise.all([this.leadership.loop.pause(), this.#loop.pause()]);
    return () => resumes.forEach((resume) => resume());
  }

  #checkOpen(): void {
    if (this.#status === 'closed') throw this.#closedError();
    if (this.#status === 'removed') throw this.#removedError();
  }

  #closedError(): DqliteError {
    return new DqliteError('CLOSED', { what: `The dqlite node at ${this.address}` });
  }

  #removedError(): DqliteError {
    const { id, address, directory } = this.#context;
    return new DqliteError('NODE_REMOVED', { id, address, directory: directory.path });
  }
}

/** The known members, then the discovered addresses. Those count as spares, so they are polled last. */
function leaderCandidates({ members, options: { discover } }: MemberContext): NodeInfo[] {
  const discovered = discover().map((address): NodeInfo => ({ id: 0n, address, role: 'spare' }));
  return [...members, ...discovered];
}
