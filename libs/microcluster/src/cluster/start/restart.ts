/** Restarts an initialized member from its state directory (protocol.md, "Restart"). */
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { isDqliteError } from '@microcluster/dqlite';
import { damageOf } from '@microcluster/dqlite/internal';
import { isSmallCluster } from '@microcluster/dqlite/internal/cluster-size';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { OpenPlan } from '../../database/engine/database-runtime.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import { causesOf, errorMessage } from '../../errors/causes.js';
import { statusOf } from '../../errors/error-mapping.js';
import { failedWith } from '../../errors/failed-with.js';
import { isMicroclusterError, MicroclusterError } from '../../errors/microcluster-error.js';
import { certificatesIn, holdsPrivateKey } from '../../protocol/pem.js';
import { isSameCertificate, publicKeyIdOf } from '../../state/certificates/inspect.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import { damaged } from '../../state/repair-cause.js';
import { pendingIdentityFile } from '../certificates/pending-identity.js';
import { guessIdentity, settleIdentity } from '../certificates/settle-identity.js';
import { forgetMember } from '../member/forget-member.js';
import { StepRun, type Step } from '../member/steps.js';
import { followsIp, rememberInterface } from '../address-change/follow-ip.js';
import { MemberMove, type MoveDeps } from '../address-change/move-member.js';
import { NOTICES } from '../address-change/notices.js';
import { announceAddress, claimAddress } from '../address-change/settle-move.js';
import type { CoreTables } from '../records/core-tables.js';
import type { Rebuild } from '../records/rebuild.js';
import { trustFromTable } from '../records/trust-from-table.js';
import { asideName } from '../removal/member-reset.js';
import type { SelfRepair } from '../repair/self-repair.js';
import type { UpgradeCoordinator, Waiting } from '../upgrade/upgrade-coordinator.js';
import { sendUpgradeNotice } from '../upgrade/upgrade-notices.js';
import { restoreFence } from './archive-fence.js';
import { certificateFaults } from './certificate-faults.js';
import { refillTable } from './emptied-table.js';
import { requireKeyPair } from './is-initialized.js';
import { requireCompleteConfig, requireSameIdentity } from './identity-mismatch.js';
import { movedMembers } from './moved-members.js';
import type { RecoveryEvidence } from './recovery-evidence.js';
import { isAccepted, untilRejected } from './rejection-watch.js';

export interface RestartDeps extends MoveDeps {
  readonly upgrades: UpgradeCoordinator;
  readonly coreTables: CoreTables;
  readonly rebuild: Pick<Rebuild, 'load'>;
  readonly evidence: Pick<RecoveryEvidence, 'found' | 'checkAtStart'>;
  readonly repair: Pick<SelfRepair, 'run'>;
  readonly management: { readonly isEnabled: boolean; readonly hasSetup: boolean };
}

/**
 * Starts the member. If the cluster has removed it in the meantime, moves its state aside and leaves an uninitialized
 * daemon, rather than one that fails at every start.
 *
 * @returns whether the daemon is still a member, or a recovery has declared it lost
 * @throws MicroclusterError if the database is unreachable or the member's identity was edited. The process should exit
 * and be restarted.
 */
export async function restartMember(
  deps: RestartDeps,
  canceled: AbortSignal,
  waiting: Waiting,
): Promise<'member' | 'removed' | 'lost'> {
  const { evidence, identity, logger, state } = deps;
  const signal = anySignal(canceled, evidence.found);
  let isListening = false;
  try {
    const move = new MemberMove(deps);
    await new StepRun(deps).run(listenerSteps(deps, move, signal));
    isListening = true;
    await retryWithoutQuorum(deps, databaseSteps(deps, move, signal, waiting), signal);
    evidence.found.throwIfAborted();
    return 'member';
  } catch (error) {
    if (evidence.found.aborted && !canceled.aborted) {
      // The other members of the old side learn of the recovery from this listener.
      if (!isListening) await deps.runtime.openListener();
      return 'lost';
    }
    if (!isRemovalError(error)) throw error;
    requireSameIdentity(state.path, identity, deps.trust);
    const aside = asideName(currentDate());
    const { name } = identity;
    await state.removalMark.set();
    await forgetMember(deps, aside);
    logger.warn({ event: 'removed-while-away', name, stateKeptIn: path.join(state.path, aside) });
    return 'removed';
  }
}

/**
 * Opens the listener and the database of a member whose bootstrap or join was interrupted. Unlike a restart, it changes
 * nothing in the cluster.
 *
 * @throws MicroclusterError if the cluster has removed the member, or if another release has begun the operation
 */
export async function reopenForRollback(deps: RestartDeps, signal: AbortSignal): Promise<void> {
  const { identity, runtime, upgrades } = deps;
  await identify(deps, signal);
  await runtime.openListener();
  await unlessRemoved(deps, signal, (timeout) =>
    runtime.openDatabase({ kind: 'restart' }, timeout),
  );
  await upgrades.passUnchanged(identity.name, signal);
}

/** No step needs an undo. A failed start closes everything, and leaves the disk as the next start expects it. */
function listenerSteps(deps: RestartDeps, move: MemberMove, signal: AbortSignal): readonly Step[] {
  return [
    {
      done: 'restart:identified',
      async run() {
        await identify(deps, signal);
        await Promise.all([deps.evidence.checkAtStart(signal), restoreFence(deps, signal)]);
        signal.throwIfAborted();
      },
    },
    {
      done: 'restart:address-settled',
      async run() {
        if (await move.resume()) await unlessRemoved(deps, signal, (timeout) => move.run(timeout));
        if (!deps.management.hasSetup || !followsIp(deps)) return;
        // Ignore a failure, because a member must start with a full disk. The next start tries again.
        await rememberInterface(deps.state.path, deps.identity.address).catch(() => undefined);
      },
    },
    { done: 'restart:listening', run: () => deps.runtime.openListener() },
  ];
}

function databaseSteps(
  deps: RestartDeps,
  move: MemberMove,
  signal: AbortSignal,
  waiting: Waiting,
): readonly Step[] {
  return [
    {
      done: 'restart:database-opened',
      run: () =>
        unlessRemoved(deps, signal, (timeout) => openDatabase(deps, move, timeout)).catch(
          async (error: unknown) =>
            failedWith('Failed to re-establish cluster connection')(
              await withCertificateFaults(deps, error, signal),
            ),
        ),
    },
    { done: 'restart:row-found', run: () => requireOwnRow(deps, signal) },
    {
      done: 'restart:schema-passed',
      async run() {
        await awaitSchema(deps, signal, waiting);
        await deps.rebuild.load();
      },
    },
  ];
}

/** An exit would close the management server and drop the virtual address, which matter most without a quorum. */
function waitsForQuorum({ management, virtualAddress }: RestartDeps): boolean {
  return management.isEnabled || virtualAddress.current !== undefined;
}

/** A member that must not exit runs the steps again if it loses the quorum after it has found one. */
async function retryWithoutQuorum(
  deps: RestartDeps,
  steps: readonly Step[],
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    try {
      return await new StepRun(deps).run(steps);
    } catch (error) {
      if (signal.aborted || !waitsForQuorum(deps) || !isQuorumError(error)) throw error;
    }
    await reportOverdue(deps, signal);
    await deps.runtime.closeDatabase();
    signal.throwIfAborted();
  }
}

/** Reads this member's identity from the state directory. */
async function identify(deps: RestartDeps, signal: AbortSignal): Promise<void> {
  const { state, identity } = deps;
  const config = await state.readDaemonConfig();
  const cluster = await loadKeyPair(state.path, 'cluster');
  if (cluster === undefined) await requireKeyPair(state.path, 'cluster');
  if (config === undefined || cluster === undefined) {
    throw new MicroclusterError('STATE_FILE_UNREADABLE', {
      file: config === undefined ? state.daemonConfigPath : `${state.path}/cluster.crt`,
      reason: 'it is missing although this member has a database; restore it from a backup',
    });
  }
  requireCompleteConfig(state.daemonConfigPath, config, deps.trust);
  identity.name = config.name;
  identity.address = config.address;
  identity.cluster = cluster;
  await guessIdentity(deps, () => isAccepted(deps, signal));
}

/**
 * The member needs a new node if its files are damaged. It also does if it has abandoned a move for which a leader has
 * removed its node, and then moves to its old address.
 */
async function openDatabase(
  deps: RestartDeps,
  move: MemberMove,
  signal: AbortSignal,
): Promise<void> {
  const { runtime } = deps;
  let overdue: Promise<void> | undefined;
  const plan: OpenPlan = {
    kind: 'restart',
    ...(waitsForQuorum(deps) && { onReadyTimeout: () => (overdue = reportOverdue(deps, signal)) }),
  };
  try {
    await runtime.openDatabase(plan, signal);
  } catch (error) {
    if (signal.aborted) throw error;
    const damage = damageOf(error);
    if (damage !== undefined) await deps.repair.run(damaged(damage), signal);
    else if (isRemovalError(error) && (await move.wasRequested())) {
      await runtime.close();
      await move.run(signal, { hasLostNode: true });
      await runtime.openListener();
    } else throw error;
    await runtime.openDatabase(plan, signal);
  }
  const resumed = { type: 'delay', obstacle: undefined } as const;
  if (overdue !== undefined && deps.lifecycle.accepts(resumed)) deps.lifecycle.transition(resumed);
}

/** Only the log gets the certificate faults, because the application's clients can read the obstacle. */
async function reportOverdue(deps: RestartDeps, signal: AbortSignal): Promise<void> {
  const obstacle = 'this member has not reached a quorum yet';
  const event = { type: 'delay', obstacle, notice: NOTICES.noQuorum(), isOverdue: true } as const;
  if (!deps.lifecycle.accepts(event)) return;
  deps.lifecycle.transition(event);
  const faults = await certificateFaults({ ...deps, probeMs: deps.args.timeouts.probe }, signal);
  deps.logger.warn({ event: 'start-delayed', reason: [obstacle, ...faults].join('; ') });
}

/** Runs `work`, and aborts it if the peers show in the meantime that this member was removed. */
async function unlessRemoved(
  deps: RestartDeps,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { identity } = deps;
  const watching = new AbortController();
  const opening = new AbortController();
  const rejection = untilRemoved(deps, anySignal(signal, watching.signal)).then(
    () => opening.abort(new MicroclusterError('MEMBER_REMOVED', { name: identity.name })),
    // The watch ends when the work is done, or the daemon stops.
    () => undefined,
  );
  try {
    await work(anySignal(signal, opening.signal));
  } catch (error) {
    opening.signal.throwIfAborted();
    throw error;
  } finally {
    watching.abort();
    await rejection;
  }
}

/**
 * Resolves once the peers reject this member. After an interrupted rotation they must reject both key pairs, because
 * this member could not find out which one they trust while they were offline.
 */
async function untilRemoved(deps: RestartDeps, signal: AbortSignal): Promise<void> {
  const { identity, runtime, state } = deps;
  await untilRejected(deps, signal);
  const present = identity.server;
  const pending = await pendingIdentityFile.read(state.path);
  if (pending === undefined || isSameCertificate(pending.certificate, present.certificate)) return;
  identity.server = pending;
  await runtime.refreshTrust();
  await untilRejected(deps, signal);
  identity.server = present;
}

/** Adds any certificate faults to the error's message. */
async function withCertificateFaults(
  { args, identity, peers, state }: RestartDeps,
  error: unknown,
  signal: AbortSignal,
): Promise<unknown> {
  if (peers.others().length === 0) return error;
  const deps = { identity, peers, state, probeMs: args.timeouts.probe };
  const faults = await certificateFaults(deps, signal);
  if (faults.length === 0) return error;
  return new MicroclusterError(
    'FAILED',
    { reason: [errorMessage(error), ...faults].join('; ') },
    { cause: error, status: statusOf(error) },
  );
}

/** A member that can still reach the database may have no row, or its name may now belong to another member. */
async function requireOwnRow(deps: RestartDeps, signal: AbortSignal): Promise<void> {
  const { identity, coreTables, trust } = deps;
  const rows = await repairedRows(deps).catch(() => undefined);
  // If the database predates the table, the version check handles it.
  if (rows === undefined) return;
  const own = rows.find((row) => row.name === identity.name);
  if (await settleIdentity(deps, own?.certificate)) await deps.runtime.refreshTrust();
  if (!own || !isSameCertificate(own.certificate, identity.server.certificate)) {
    throw new MicroclusterError('MEMBER_REMOVED', { name: identity.name });
  }
  const isMoving = await claimAddress(deps);
  const current = isMoving ? await coreTables.readEarly(({ members }) => members.list()) : rows;
  // A recovery's patch revokes members. The trust store already reflects that, and the table does not yet.
  if (!(await deps.upgrades.hasPatch())) {
    await trustFromTable(identity.name, await withNewAddresses(deps, current, signal), trust);
  }
  if (isMoving) await announceAddress(deps, signal);
}

/** Reads the member table. Only a repair does so under the write lock, because all members may start at once. */
async function repairedRows({
  coreTables,
  upgrades,
  trust,
}: RestartDeps): Promise<readonly MemberRow[]> {
  // Wait for the write lock, which a commit of this member's previous process may still hold.
  await coreTables.writeEarly(async () => undefined, { idempotent: true });
  const rows = await coreTables.readEarly(({ members }) => members.list());
  if (rows.length > 0 && !rows.some(({ certificate }) => holdsPrivateKey(certificate))) return rows;
  return coreTables.writeEarly(async ({ members, exposedKeys }) => {
    const found = await members.list();
    if (found.length === 0) await refillTable(members, trust.list(), upgrades, currentDate());
    const all = found.length === 0 ? await members.list() : found;
    // Remove private keys, because earlier releases stored the certificate file verbatim.
    for (const row of all.filter(({ certificate }) => holdsPrivateKey(certificate))) {
      const key = publicKeyIdOf(row.certificate);
      if (key !== undefined) await exposedKeys.add({ key, how: 'table', member: row.name });
      await members.replaceCertificate(row.id, certificatesIn(row.certificate));
    }
    return all;
  });
}

/**
 * Updates the table if a recovery has moved members. The old rows would overwrite the new addresses in the trust store.
 */
async function withNewAddresses(
  { coreTables, runtime, trust }: RestartDeps,
  rows: readonly MemberRow[],
  signal: AbortSignal,
): Promise<readonly MemberRow[]> {
  const trusted = trust.list();
  const isAtOdds = rows.some((row) => (trust.byName(row.name) ?? row).address !== row.address);
  if (!isAtOdds) return rows;
  // If there is no leader now, the member that ran the recovery updates the table later.
  const nodes = await runtime.opened.members(signal).catch(() => []);
  return coreTables.writeEarly(async ({ members }) => {
    for (const { name, address } of movedMembers(await members.list(), trusted, nodes)) {
      await members.updateAddress(name, address);
    }
    return members.list();
  });
}

/**
 * Wakes the waiting members twice: when this member has recorded its release, and when it has migrated the schema. In a
 * large cluster, only the member that ends their wait does. Any member that it misses checks again by itself.
 */
async function awaitSchema(
  { args, identity, upgrades, peers }: RestartDeps,
  signal: AbortSignal,
  waiting: Waiting,
): Promise<void> {
  const notify = () => sendUpgradeNotice(peers, args.timeouts.probe);
  let announced: Promise<void> | undefined;
  const isSmall = isSmallCluster(peers.others().length + 1);
  let endsWait: boolean;
  try {
    endsWait = await upgrades.pass(identity.name, signal, (blockedBy, failure) => {
      waiting(blockedBy, failure);
      if (isSmall && failure === undefined) announced ??= notify();
    });
  } finally {
    await announced;
  }
  if (isSmall || endsWait) await notify();
}

/** A statement of the start gets these errors only after its deadline, so a retry needs no pause. */
function isQuorumError(error: unknown): boolean {
  return [...causesOf(error)].some((cause) =>
    isDqliteError(cause, 'NO_LEADER', 'TIMEOUT', 'OUTCOME_UNKNOWN'),
  );
}

function isRemovalError(error: unknown): boolean {
  return [...causesOf(error)].some(
    (cause) => isMicroclusterError(cause, 'MEMBER_REMOVED') || isDqliteError(cause, 'NODE_REMOVED'),
  );
}
