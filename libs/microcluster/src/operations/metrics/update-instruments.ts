/** Copies a snapshot's values into the instruments. */
import { PINNED_ENGINE } from '@microcluster/dqlite/internal';
import type { Counter } from 'prom-client';
import type { Instruments } from './instruments.js';
import type { MemberSnapshot } from './snapshot.js';

/** These roles are always exposed, so a role without members reports 0 instead of being absent. */
const ROLES = ['voter', 'stand-by', 'spare'];

/** A value that is no longer known is removed, so that it does not go stale. */
export function updateInstruments(to: Instruments, snapshot: MemberSnapshot): void {
  const { name, version, database, certificates, disk, optimistic } = snapshot;
  clearInstruments(to);
  to.info.set({ name, version, engine: database?.engine ?? '' }, 1);
  to.databaseOpen.set(Number(snapshot.databaseOpen));
  to.isLeader.set(Number(database?.isLeader ?? false));
  to.hasLeader.set(Number(database?.hasLeader ?? false));
  setCounter(to.leaderChanges, snapshot.leaderChanges);
  setCounter(to.optimisticAttempts, optimistic?.attempts ?? 0);
  setCounter(to.optimisticConflicts, optimistic?.conflicts ?? 0);
  setCounter(to.optimisticLocked, optimistic?.locked ?? 0);
  if (snapshot.heartbeatAgeSeconds !== undefined) to.heartbeatAge.set(snapshot.heartbeatAgeSeconds);
  for (const { name: certificate, expires } of certificates) {
    to.certificateExpiry.set({ certificate }, expires.getTime() / 1000);
  }
  if (disk !== undefined) {
    to.diskFree.set(disk.free);
    to.diskSize.set(disk.size);
  }
  if (database !== undefined) updateDatabaseInstruments(to, database);
  if (snapshot.bus !== undefined) updateBusInstruments(to, snapshot.bus);
  updateBackupInstruments(to, snapshot.backups ?? []);
}

function updateBackupInstruments(
  to: Instruments,
  backups: NonNullable<MemberSnapshot['backups']>,
): void {
  to.backupTime.reset();
  to.backupFailures.reset();
  for (const { destination, newest, failure, failures } of backups) {
    if (newest !== undefined) to.backupTime.set({ destination }, newest.getTime() / 1000);
    to.backupFailing.set({ destination }, Number(failure !== undefined));
    to.backupFailures.inc({ destination }, failures);
  }
}

function updateBusInstruments(
  to: Instruments,
  { totals, links }: NonNullable<MemberSnapshot['bus']>,
): void {
  to.busMessages.reset();
  for (const event of ['sent', 'dropped', 'received'] as const)
    to.busMessages.inc({ event }, totals[event]);
  setCounter(to.busGaps, totals.gaps);
  to.busConnected.reset();
  for (const [member, state] of links)
    to.busConnected.set({ member }, Number(state === 'connected'));
}

function updateDatabaseInstruments(
  to: Instruments,
  database: NonNullable<MemberSnapshot['database']>,
): void {
  const { engine, stats, sizeBytes, diskBytes } = database;
  if (engine === 'dqlite') {
    to.engineInfo.set({ library: 'libdqlite', version: PINNED_ENGINE.version, pinned: 'true' }, 1);
  }
  setCounter(to.stallRestarts, database.stallRestarts);
  for (const role of ROLES) {
    to.role.set({ role }, Number(role === database.role));
    to.members.set({ role }, database.members.filter((other) => other === role).length);
  }
  // These counters restart at 0 when the engine reopens. Prometheus handles counter resets.
  to.transactionRetries.reset();
  to.transactionRetries.inc({ cause: 'busy' }, stats.busy);
  to.transactionRetries.inc({ cause: 'leader' }, stats.retries - stats.busy);
  setCounter(to.localReads, stats.localReads ?? 0);
  setCounter(to.localReadFallbacks, stats.localReadFallbacks ?? 0);
  setCounter(to.unknownOutcomes, stats.unknownOutcomes);
  to.poolSize.set(stats.poolSize);
  to.poolConnections.set({ state: 'idle' }, stats.idleConnections);
  to.poolConnections.set({ state: 'used' }, stats.usedConnections);
  to.poolWaiting.set({ queue: 'connection' }, stats.waitingForConnection);
  to.poolWaiting.set({ queue: 'writer' }, stats.waitingWriters);
  if (sizeBytes !== undefined) to.databaseSize.set(sizeBytes);
  if (diskBytes !== undefined) to.databaseDisk.set(diskBytes);
}

function clearInstruments(to: Instruments): void {
  const { info, role, members, poolConnections, poolWaiting, certificateExpiry } = to;
  for (const labeled of [info, role, members, poolConnections, poolWaiting, certificateExpiry]) {
    labeled.reset();
  }
  to.engineInfo.reset();
  // Remove these gauges, because resetting one without labels would set it to 0.
  const { heartbeatAge, poolSize, databaseSize, databaseDisk, diskFree, diskSize } = to;
  for (const single of [heartbeatAge, poolSize, databaseSize, databaseDisk, diskFree, diskSize]) {
    single.remove({});
  }
}

function setCounter(counter: Counter, value: number): void {
  counter.reset();
  counter.inc(value);
}
