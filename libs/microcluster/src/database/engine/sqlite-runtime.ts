/** The embedded engine: one SQLite file without replication, for a member that has no peers. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { SqliteEngine, type NodeInfo } from '@microcluster/dqlite';
import { BOOTSTRAP_ID } from '@microcluster/dqlite/internal';
import { clearInterval, setInterval } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { OnRound } from './dqlite-runtime.js';
import type { DatabaseRuntime, OpenOptions } from './database-runtime.js';
import { readDatabaseSize } from './database-size.js';
import { guardedEngine } from './engine-wrappers.js';
import type { SpaceGuard } from './space-guard.js';

/** The database file in the database directory. */
export const EMBEDDED_FILE = 'embedded.db';

/**
 * Checks that the member's database file exists. SQLite would silently create an empty one.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE`
 */
export function requireEmbeddedFile(directory: string): void {
  const file = path.join(directory, EMBEDDED_FILE);
  if (existsSync(file)) return;
  const reason = 'it is missing although this member has a database; restore it from a backup';
  throw new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason });
}

/** Opens the database file in `options.directory`, and reports rounds as the leader of a single-member cluster. */
export function openSqlite(
  args: Pick<
    ParsedDaemonArgs,
    'heartbeatIntervalMs' | 'timeouts' | 'poolSize' | 'voters' | 'witness'
  >,
  options: OpenOptions,
  onRound: OnRound,
  guard: SpaceGuard,
): DatabaseRuntime {
  if (options.plan.kind === 'join') {
    throw new MicroclusterError('ENGINE_CANNOT_JOIN', {});
  }
  const file = path.join(options.directory, EMBEDDED_FILE);
  if (options.plan.kind === 'restart') requireEmbeddedFile(options.directory);
  const sql = new SqliteEngine({
    file,
    deadlineMs: args.timeouts.statement,
    ...(args.poolSize !== undefined && { poolSize: args.poolSize }),
  });
  guard.countReusable(
    async (signal) => (await readDatabaseSize(sql, { signal, internal: true })).free,
  );
  const self: NodeInfo = { id: BOOTSTRAP_ID, address: options.address, role: 'voter' };
  let running = Promise.resolve();
  const round = () => {
    running = running.then(() =>
      onRound({ isLeader: true, leader: self.address, members: [self] }),
    );
  };
  const timer = setInterval(round, args.heartbeatIntervalMs);
  timer.unref();
  return {
    name: 'sqlite',
    processId: undefined,
    nodeStatus: 'running',
    sql: guardedEngine(sql, { space: guard }),
    writeLoad: sql.writeLoad,
    space: guard,
    ready: () => Promise.resolve(),
    leader: () => Promise.resolve(self.address),
    replication: () => Promise.resolve(undefined),
    knownLeader: () => Promise.resolve(self.address),
    view: () => Promise.resolve({ leader: self.address, members: [self] }),
    members: () => Promise.resolve([self]),
    layout: () =>
      Promise.resolve({
        voters: args.voters,
        nodes: [{ address: self.address, voters: args.voters, witness: args.witness }],
      }),
    unavailableMembers: () => Promise.resolve([]),
    addMember: () => Promise.reject(new MicroclusterError('ENGINE_HAS_NO_PEERS', {})),
    removeMember: () => Promise.reject(new MicroclusterError('ENGINE_HAS_NO_PEERS', {})),
    transferLeadership: () => Promise.reject(new MicroclusterError('ENGINE_HAS_NO_PEERS', {})),
    requireCurrentCopy: () => undefined,
    refreshRoles: () => undefined,
    onRemoved: () => undefined,
    acceptRaw: (socket) => socket.destroy(),
    acceptStream: (stream) => stream.destroy(),
    dialLocal: () => Promise.reject(new MicroclusterError('ENGINE_HAS_NO_PEERS', {})),
    updateTrust: () => Promise.resolve(),
    useFailureDomain: () => Promise.resolve(),
    handover: () => Promise.resolve(),
    async close() {
      clearInterval(timer);
      await running;
      await guard.close();
      await sql.close();
    },
  };
}
