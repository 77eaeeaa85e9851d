/** Reads a member's state for one scrape. */
import { readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { SqlEngineStats } from '@microcluster/dqlite';
import type { OptimisticStats } from '@microcluster/dqlite/internal';
import type { BusTransport } from '../../cluster/bus/bus-transport.js';
import { readDatabaseSize } from '../../database/engine/database-size.js';
import type { DiskSpace } from '../../database/engine/decide-space.js';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import { readSpace } from '../../database/engine/space-guard.js';
import type { BackupStatus } from '../../protocol/backup-status.js';
import type { LeadershipTracker } from './leadership-tracker.js';

/** The timeout of each database query. A value that is not available in time is omitted. */
const QUERY_TIMEOUT_MS = 1_000;

/** A member's state at one moment. `undefined` means that a value is currently unknown. */
export interface MemberSnapshot {
  readonly name: string;
  readonly version: string;
  readonly databaseOpen: boolean;
  readonly certificates: readonly { readonly name: string; readonly expires: Date }[];
  readonly heartbeatAgeSeconds: number | undefined;
  readonly leaderChanges: number;
  readonly bus?: Pick<BusTransport, 'totals' | 'links'> | undefined;
  readonly backups?: readonly BackupStatus[] | undefined;
  readonly optimistic?: OptimisticStats | undefined;
  readonly disk?: DiskSpace | undefined;
  /** Present only while the database engine is open. */
  readonly database:
    | {
        readonly engine: string;
        readonly stallRestarts: number;
        readonly hasLeader: boolean;
        readonly isLeader: boolean;
        /** This member's role; `undefined` before the first round. */
        readonly role: string | undefined;
        readonly members: readonly string[];
        readonly stats: SqlEngineStats;
        readonly sizeBytes: number | undefined;
        readonly diskBytes: number | undefined;
      }
    | undefined;
}

export interface SnapshotSources {
  readonly identity: { readonly name: string; readonly address: string };
  readonly version: string;
  readonly daemon: { databaseStatus(): { readonly open: boolean } };
  readonly runtime: {
    readonly isOpen: boolean;
    readonly opened: Pick<DatabaseRuntime, 'name' | 'stalls' | 'leader' | 'sql'>;
  };
  readonly watch: LeadershipTracker;
  readonly heartbeats: { readonly heartbeatAgeMs: number | undefined };
  readonly bus?: MemberSnapshot['bus'];
  readonly optimistic?: OptimisticStats;
  readonly backups?: { readonly status: readonly BackupStatus[] };
  readonly certificates: () => Promise<MemberSnapshot['certificates']>;
  /** The database directory. */
  readonly databasePath: string;
}

/**
 * Reads all values, and omits those that cannot be read instead of rejecting. Takes little more than a second at most.
 */
export async function takeSnapshot(sources: SnapshotSources): Promise<MemberSnapshot> {
  const { identity, heartbeats, watch } = sources;
  const [database, certificates, disk] = await Promise.all([
    readDatabase(sources),
    // Ignore invalid certificate files, which `readyz` reports, so that the other metrics are still served.
    sources.certificates().catch(() => []),
    // A full disk can keep the database from opening, and its directory does not exist before initialization.
    readSpace(sources.databasePath)
      .catch(() => readSpace(path.dirname(sources.databasePath)))
      .catch(() => undefined),
  ]);
  const ageMs = heartbeats.heartbeatAgeMs;
  return {
    name: identity.name,
    version: sources.version,
    databaseOpen: sources.daemon.databaseStatus().open,
    certificates,
    heartbeatAgeSeconds: ageMs === undefined || database === undefined ? undefined : ageMs / 1000,
    leaderChanges: watch.leaderChanges,
    bus: sources.bus,
    optimistic: sources.optimistic,
    backups: sources.backups?.status,
    disk,
    database,
  };
}

async function readDatabase(sources: SnapshotSources): Promise<MemberSnapshot['database']> {
  const { runtime, daemon, watch, identity } = sources;
  if (!runtime.isOpen) return undefined;
  const { opened } = runtime;
  const isOpen = daemon.databaseStatus().open;
  const options = { signal: timeLimit(QUERY_TIMEOUT_MS), internal: true };
  const [leader, size, diskBytes] = await Promise.all([
    opened.leader(timeLimit(QUERY_TIMEOUT_MS)).catch(() => undefined),
    isOpen ? readDatabaseSize(opened.sql, options).catch(() => undefined) : undefined,
    directorySize(sources.databasePath).catch(() => undefined),
  ]);
  watch.recordLeader(leader ?? '');
  return {
    engine: opened.name,
    stallRestarts: opened.stalls?.restarts ?? 0,
    hasLeader: leader !== undefined,
    isLeader: leader === identity.address,
    role: watch.members.get(identity.address),
    members: [...watch.members.values()],
    stats: opened.sql.stats,
    sizeBytes: size?.total,
    diskBytes,
  };
}

async function directorySize(directory: string): Promise<number> {
  const entries = await readdir(directory, { withFileTypes: true, recursive: true });
  const sizes = await Promise.all(
    entries
      .filter((entry) => entry.isFile())
      // Tolerate a missing file, because snapshots and log segments can be deleted at any time.
      .map((entry) => stat(path.join(entry.parentPath, entry.name)).catch(() => undefined)),
  );
  return sizes.reduce((sum, found) => sum + (found?.size ?? 0), 0);
}
