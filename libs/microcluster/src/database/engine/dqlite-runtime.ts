/** The replicated engine: a supervised dqlite node, its role management and its client. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import {
  DqliteApp,
  DqliteEngine,
  DqliteProcess,
  type Dial,
  type TunnelTrust,
} from '@microcluster/dqlite';
import {
  compactDatabase,
  dialPinned,
  LeaderConnector,
  readReplication,
  routeTo,
  watchLostPeer,
} from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { damaged, OUTDATED_FILES } from '../../state/repair-cause.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../sql/bulk-transaction.js';
import { TABLE_REGISTRY } from '../tables/table-registry.js';
import { CapacityGuard } from './capacity-guard.js';
import { exhaustedBelow } from './decide-space.js';
import type { RuntimeRound, DatabaseRuntime, OpenOptions } from './database-runtime.js';
import { guardedEngine, withPriority } from './engine-wrappers.js';
import { trustWhileHung } from './hung-disk.js';
import { logDatabaseProcess } from './log-database-process.js';
import { MemoryGuard } from './memory-guard.js';
import { SharedLayout } from './shared-layout.js';
import { readSpace, type SpaceGuard } from './space-guard.js';
import { announceCompaction, SpareRefresh } from './spare-refresh.js';
import { handleFullDisk } from './full-disk.js';

/** The name of the only database in dqlite (protocol.md, "Tables"). */
export const DATABASE_NAME = 'db.bin';

/** Called after each round of the node's background loop, which drives heartbeats and role checks. */
export type OnRound = (round: RuntimeRound) => Promise<void>;

const CATCH_UP_TIMEOUT_MS = 60_000;

/**
 * Starts this member's node. It must become ready within `timeouts.ready` of this call.
 *
 * @throws DqliteError if the node fails to start, or MicroclusterError `UNAVAILABLE` if it times out
 */
export async function openDqlite(
  args: ParsedDaemonArgs,
  options: OpenOptions,
  onRound: OnRound,
  guard: SpaceGuard,
): Promise<DatabaseRuntime> {
  const host = new DqliteProcess({ stallTimeoutMs: args.timeouts.stall });
  logDatabaseProcess(host, args.logger);
  const storage = host.storage;
  storage.reservedTables = [...TABLE_REGISTRY.names, ...(options.exemptFromMemoryLimit ?? [])];
  storage.reservedUpdates = options.exemptUpdates ?? [];
  storage.on('replaced', (damage) =>
    options.onDamage?.({ cause: damaged(damage), isReplaced: true }),
  );
  storage.on('damaged', (damage) =>
    options.onDamage?.({ cause: damaged(damage), isReplaced: false }),
  );
  const { routes = {} } = args;
  let trust: TunnelTrust = { ...options.trust, routes };
  const dial: Dial = async (address, signal) => {
    if (address === options.address) return host.dialLocal(signal);
    const { stream, fingerprint } = await dialPinned({
      address: routeTo(address, trust),
      recipient: address,
      identity: trust.identity,
      trusted: trust.trustedServers,
      signal,
    });
    options.onDialed?.(stream, address, fingerprint);
    return watchLostPeer(stream);
  };
  const timeout = timeLimit(args.timeouts.ready);
  let spare: SpareRefresh | undefined;
  let layout: SharedLayout | undefined;
  const app = await DqliteApp.open(
    {
      directory: options.directory,
      address: options.address,
      ...(options.plan.kind === 'join' ? { join: [...options.plan.addresses] } : {}),
      ...(options.memberAddresses && { discover: options.memberAddresses }),
      host,
      dial,
      transport: { kind: 'tunnel', ...trust },
      networkLatencyMs: args.networkLatencyMs,
      voters: args.voters,
      currentVoters: async (members, signal) => layout?.votersFor(members, signal) ?? args.voters,
      witness: args.witness,
      failureDomain: args.failureDomain,
      adjustIntervalMs: args.heartbeatIntervalMs,
      reservedBytes: exhaustedBelow(await readSpace(options.directory), args.minimumFreeBytes),
      onEvent: ({ type, ...fields }) => {
        args.logger.log({ event: `database-${type}`, ...fields });
      },
      onRound: async ({ isLeader, leader, members, signal }) => {
        spare?.onRound(members);
        await layout?.record(signal);
        return onRound({ isLeader, leader: leader.address, members });
      },
    },
    { signal: anySignal(options.signal, timeout) },
  ).catch(explainTimeout(timeout, args));
  const { logger, timeouts } = args;
  const client = app.client(DATABASE_NAME, {
    deadlineMs: timeouts.statement,
    groupCommit: true,
    ...(args.poolSize !== undefined && { poolSize: args.poolSize }),
  });
  const sql = new DqliteEngine({ client });
  const memory = new MemoryGuard({
    exemptTables: options.exemptFromMemoryLimit,
    processId: () => host.pid,
    sql,
    storage,
    logger,
  });
  spare = new SpareRefresh({ app, host, sql, directory: options.directory, logger });
  layout = new SharedLayout({ args, app, sql });
  const { directory } = options;
  guard.on('low', () => app.leadership.loop.wake());
  const fullDisk = handleFullDisk({
    directory,
    app,
    host,
    guard,
    logger,
    handoverMs: timeouts.handover,
  });
  const capacity =
    args.minimumFreeBytes === 0
      ? undefined
      : new CapacityGuard({
          directory,
          sql,
          storage,
          space: guard,
          isNodeStopped: () => fullDisk.isSuspended() || storage.lacksSpace,
          onNewCopyFits: () => options.onDamage?.({ cause: OUTDATED_FILES, isReplaced: false }),
          logger,
        });
  const pushTrust = (): Promise<void> => host.updateTrust(trustWhileHung(trust, app, storage));
  storage.on('change', () => {
    if (storage.failure === undefined) logger.log({ event: 'disk-recovered' });
    else logger.error({ event: 'disk-failed', reason: storage.failure });
    pushTrust().catch((error: unknown) => logger.error({ event: 'trust-update-failed', error }));
  });
  const closing = new AbortController();
  let replacing: Promise<void> | undefined;
  let { failureDomain } = args;
  return {
    name: 'dqlite',
    node: {
      storage,
      leadership: app.leadership,
      pauseRoles: app.nodeReplacement.pauseRounds,
      replace(switchFiles, caller) {
        const signal = anySignal(caller, closing.signal);
        const settings = () => ({
          transport: { kind: 'tunnel', ...trust } as const,
          failureDomain,
        });
        replacing = app.nodeReplacement.run(() => switchFiles(signal), settings, signal);
        return replacing;
      },
    },
    get processId() {
      return host.pid;
    },
    get nodeStatus() {
      return host.status;
    },
    get stalls() {
      return host.stalls;
    },
    sql: guardedEngine(sql, { space: guard, growth: memory }),
    writeLoad: client.writeLoad,
    space: guard,
    capacity,
    async compact(signal) {
      const connector = new LeaderConnector({ dial, servers: () => app.knownMembers });
      const wait = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
      const index = await compactDatabase(connector, DATABASE_NAME, wait);
      await announceCompaction({ sql: withPriority(sql), logger }, index, signal);
      return index;
    },
    async ready(signal) {
      await app.ready(anySignal(signal, timeout)).catch(async (error: unknown) => {
        const { plan } = options;
        if (!timeout.aborted || plan.kind !== 'restart' || plan.onReadyTimeout === undefined) {
          return explainTimeout(timeout, args)(error);
        }
        await plan.onReadyTimeout();
        return app.ready(signal);
      });
      await layout.record(signal);
      if (options.plan.kind !== 'restart') return;
      await catchUp(app, host, anySignal(signal, timeout, timeLimit(CATCH_UP_TIMEOUT_MS)));
      signal.throwIfAborted();
    },
    async leader(signal) {
      return (await app.leader(signal))?.address;
    },
    knownLeader: (signal) => app.knownLeader(signal),
    replication: (signal) => readReplication(dial, options.address, { signal }),
    async view(signal) {
      const view = await app.view(signal);
      return { leader: view?.leader.address, members: view?.members ?? [] };
    },
    members: (signal) => app.members(signal),
    layout: (signal) => layout.read(signal),
    unavailableMembers: (signal) => app.unavailableMembers(signal),
    addMember: (node, signal) => app.add(node, signal),
    removeMember: (id, signal) => app.remove(id, signal),
    transferLeadership: (signal, id) => transferLeadership(app, signal, id),
    requireCurrentCopy: () => app.requireCurrentCopy(),
    refreshRoles: () => app.refresh(),
    onRemoved: (listener) => void app.onRemoved(listener),
    acceptRaw: (socket, head) => host.acceptRaw(socket, head),
    acceptStream: (stream, certificate) => host.acceptStream(stream, certificate),
    dialLocal: (signal) => host.dialLocal(signal),
    async updateTrust(next) {
      trust = { ...next, routes };
      await pushTrust();
    },
    async useFailureDomain(domain, signal) {
      await app.restart({ failureDomain: domain }, signal);
      failureDomain = domain;
    },
    handover: (signal) => app.handover({ signal }),
    async close() {
      closing.abort();
      await Promise.allSettled([replacing]);
      await guard.close();
      await memory.close();
      await capacity?.close();
      await spare.close();
      await sql.close();
      await app.close();
    },
  };
}

/**
 * A rolling restart stops the next voter as soon as this member is ready, and every commit then needs this member's log.
 */
async function catchUp(app: DqliteApp, host: DqliteProcess, signal: AbortSignal): Promise<void> {
  const isVoter = app.knownMembers.some(({ id, role }) => id === app.id && role === 'voter');
  try {
    if (isVoter && !(await app.isLeader(signal))) await host.waitForCatchUp(signal);
  } catch {
    // Continue, because a member that lags can still serve.
  }
}

/** A handler for `promise.catch()` that tells the operator which timeout expired and that it can be raised. */
function explainTimeout(
  timeout: AbortSignal,
  { timeouts }: ParsedDaemonArgs,
): (error: unknown) => never {
  return (error) => {
    if (!timeout.aborted) throw error;
    throw new MicroclusterError(
      'UNAVAILABLE',
      {
        reason:
          `The database was not ready within ${timeouts.ready} ms. Check for a slow disk or offline members, or ` +
          'raise timeouts.ready',
      },
      { cause: error },
    );
  };
}

/**
 * A cluster of two has only one voter, so the other member may need a promotion first (dqlite-protocol.md,
 * "Membership").
 */
async function transferLeadership(app: DqliteApp, signal: AbortSignal, id?: bigint): Promise<void> {
  const members = await app.members(signal);
  const candidates = members.filter((it) => (id === undefined ? it.id !== app.id : it.id === id));
  const [first] = candidates;
  if (first === undefined) {
    throw new MicroclusterError('FAILED', { reason: 'Found no voters to transfer leadership to' });
  }
  if (!candidates.some(({ role }) => role === 'voter')) await app.assign(first.id, 'voter', signal);
  await app.transfer(id, signal);
}
