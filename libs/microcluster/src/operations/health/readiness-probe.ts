/** Collects the facts for the readiness checks, for `readyz` and for the member's report. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { SingleFlight } from '../../async/single-flight.js';
import type { FormationStatus } from '../../cluster/formation/formation-status.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { readRejectedBytes } from '../../database/engine/database-size.js';
import { errorMessage } from '../../errors/causes.js';
import type { LaggingNode } from '../../protocol/lagging-node.js';
import { decideReady, type Outcome } from './decide-health.js';
import type { HealthCheck } from './health-report.js';

/** A few rows with their indexes. A larger write that does not fit says nothing about the others. */
const SMALL_WRITE_BYTES = 64 * 1024;

export interface HealthDeps {
  readonly daemon: Pick<Daemon, 'isReady' | 'isShuttingDown' | 'databaseStatus'> &
    Partial<Pick<Daemon, 'isDatabaseFull' | 'awaitsRestore'>>;
  readonly runtime: {
    readonly isOpen: boolean;
    readonly opened: Pick<
      MemberRuntime['opened'],
      | 'nodeStatus'
      | 'stalls'
      | 'leader'
      | 'knownLeader'
      | 'unavailableMembers'
      | 'sql'
      | 'space'
      | 'capacity'
    >;
  };
  readonly formation?: Pick<FormationStatus, 'waiting'>;
  readonly eventLoop: { readonly delayMs: number; readonly timeoutMs: number };
  /** Whether a shutdown is waiting for a load balancer. */
  readonly isDraining?: () => boolean;
  readonly isListening: () => boolean;
  /** Returns why this member cannot store entries, if it cannot. */
  readonly diskFailure?: () => string | undefined;
  /** Returns why this machine no longer has the member's address, if it has lost it. */
  readonly lostAddress?: () => Promise<string | undefined>;
  /** The certificates that this member presents, with their expiry times. */
  readonly certificates: () => Promise<
    readonly { readonly name: string; readonly expires: Date }[]
  >;
  /** Runs the readiness checks of libraries. */
  readonly extraChecks?: () => Promise<readonly HealthCheck[]>;
  readonly replication?: {
    readonly identity: { readonly address: string };
    /** Asks the leader at this address which nodes do not store new entries in time. */
    lagging(leader: string, signal: AbortSignal): Promise<readonly LaggingNode[]>;
  };
  /** The timeout of each database probe, in milliseconds. */
  readonly timeoutMs: number;
}

type RuntimeCall<T> = (
  database: HealthDeps['runtime']['opened'],
  signal: AbortSignal,
) => Promise<T>;

export interface ReadinessOptions {
  /** The timeout of each database probe, in milliseconds. */
  readonly timeoutMs: number;
  /** Returns the address of a leader that has just responded. */
  readonly findLeader: (signal: AbortSignal) => Promise<string | undefined>;
}

export class ReadinessProbe {
  /** It reads files, so a hung disk can block it. */
  private readonly certificates = new SingleFlight(() => outcomeOf(this.deps.certificates()));

  constructor(private readonly deps: HealthDeps) {}

  /** Never rejects. */
  async check({ timeoutMs, findLeader }: ReadinessOptions): Promise<HealthCheck[]> {
    const { daemon, runtime, isListening, extraChecks } = this.deps;
    const [leader, query, fullDisk, presented, lostAddress, extra = []] = await Promise.all([
      this.probe(timeoutMs, async (_, signal) => (await findLeader(signal)) ?? ''),
      this.query(timeoutMs),
      this.fullDisk(timeoutMs),
      this.certificates.resultOrPrevious(timeLimit(timeoutMs)),
      this.deps.lostAddress?.(),
      daemon.databaseStatus().open ? extraChecks?.() : [],
    ]);
    return [
      ...decideReady({
        isShuttingDown: daemon.isShuttingDown() || this.deps.isDraining?.() === true,
        hasStarted: daemon.isReady,
        isDatabaseFull: daemon.isDatabaseFull,
        awaitsRestore: daemon.awaitsRestore,
        formation: this.deps.formation?.waiting,
        database: daemon.databaseStatus(),
        leader,
        query,
        connectionsHeldBy: runtime.isOpen ? runtime.opened.sql.stats.connectionsHeldBy : undefined,
        fullDisk,
        diskFailure: this.deps.diskFailure?.(),
        isListening: isListening(),
        lostAddress,
        certificates: presented ?? {
          kind: 'failed',
          reason: `they were not read within ${timeoutMs} ms`,
        },
        now: currentDate(),
      }),
      ...extra,
    ];
  }

  private query(timeoutMs: number): Promise<Outcome<number>> {
    return this.probe(timeoutMs, async ({ sql }, signal) => {
      const startedAt = performance.now();
      await sql.run('SELECT 1', [], { signal, internal: true, consistency: 'leader' });
      return performance.now() - startedAt;
    });
  }

  /** A leader that is the only voter cannot transfer leadership, so its disk can block the writes of all members. */
  private async fullDisk(timeoutMs: number): Promise<string | undefined> {
    const { runtime } = this.deps;
    try {
      if (runtime.isOpen) runtime.opened.space.requireSpace();
      // A member that rejects only inserts stays ready, so that users can reach the application to delete rows.
      if (runtime.isOpen) runtime.opened.capacity?.requireRoomForUpdates();
    } catch (error) {
      return errorMessage(error);
    }
    const rejected = await this.probe(timeoutMs, ({ sql }, signal) =>
      readRejectedBytes(sql, { signal, internal: true }),
    );
    const bytes = rejected.kind === 'succeeded' ? rejected.value : 0;
    return bytes > 0 && bytes <= SMALL_WRITE_BYTES
      ? "even small writes do not fit on the leader's disk; free space there"
      : undefined;
  }

  /** Runs `call` if the application may use the database. */
  private async probe<T>(timeoutMs: number, call: RuntimeCall<T>): Promise<Outcome<T>> {
    return this.deps.daemon.databaseStatus().open
      ? this.withinTimeout(timeoutMs, call)
      : { kind: 'skipped' };
  }

  /** Runs `call` if the engine is open. */
  async withinTimeout<T>(timeoutMs: number, call: RuntimeCall<T>): Promise<Outcome<T>> {
    const { runtime } = this.deps;
    if (!runtime.isOpen) return { kind: 'skipped' };
    const deadline = timeLimit(timeoutMs);
    const outcome = await outcomeOf(call(runtime.opened, deadline));
    return deadline.aborted && outcome.kind === 'failed'
      ? { kind: 'failed', reason: `no response within ${timeoutMs} ms` }
      : outcome;
  }
}

async function outcomeOf<T>(cached: Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: 'succeeded', value: await cached };
  } catch (error) {
    return { kind: 'failed', reason: errorMessage(error) };
  }
}
