/** Checks the daemon's health for `livez`, `readyz`, the service manager and applications. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { errorMessage } from '../../errors/causes.js';
import { decideLive, decideReady, type Outcome } from './decide-health.js';
import { healthReport, type HealthCheck, type HealthReport } from './health-report.js';

/** How long a readiness report is reused. The endpoint is unauthenticated, so its cost must be bounded. */
const CACHE_TTL_MS = 500;

export interface HealthDeps {
  readonly daemon: Pick<Daemon, 'isReady' | 'isShuttingDown' | 'databaseStatus'>;
  readonly runtime: {
    readonly isOpen: boolean;
    readonly opened: Pick<MemberRuntime['opened'], 'nodeStatus' | 'stalls' | 'leader' | 'sql'>;
  };
  readonly eventLoop: { readonly delayMs: number; readonly timeoutMs: number };
  readonly isListening: () => boolean;
  /** The certificates that this member presents, with their expiry times. */
  readonly certificates: () => Promise<
    readonly { readonly name: string; readonly expires: Date }[]
  >;
  /** Runs the readiness checks of libraries. */
  readonly extraChecks?: () => Promise<readonly HealthCheck[]>;
  /** The timeout of each database probe, in milliseconds. */
  readonly timeoutMs: number;
}

/** Injectable. With `@nestjs/terminus`, use `MicroclusterHealthIndicator` from `@microcluster/nest/terminus`. */
export class Health {
  private cached: { readonly at: number; readonly report: Promise<HealthReport> } | undefined;

  constructor(private readonly deps: HealthDeps) {}

  /** Reports whether the daemon works. A failure means that restarting the daemon may help. */
  live(): HealthReport {
    const { runtime, eventLoop } = this.deps;
    return healthReport(
      decideLive({
        databaseProcess: runtime.isOpen ? runtime.opened.nodeStatus : undefined,
        stalls: runtime.isOpen ? runtime.opened.stalls : undefined,
        eventLoop,
      }),
    );
  }

  /**
   * Reports whether the daemon can serve requests that use the database. The result is cached for half a second. Never
   * rejects.
   */
  ready(): Promise<HealthReport> {
    const now = performance.now();
    if (this.cached === undefined || now - this.cached.at > CACHE_TTL_MS) {
      this.cached = { at: now, report: this.checkReadiness() };
    }
    return this.cached.report;
  }

  private async checkReadiness(): Promise<HealthReport> {
    const { daemon, isListening, certificates, extraChecks } = this.deps;
    const [leader, query, presented, extra = []] = await Promise.all([
      this.leader(),
      this.query(),
      outcomeOf(certificates()),
      daemon.databaseStatus().open ? extraChecks?.() : [],
    ]);
    return healthReport([
      ...decideReady({
        isShuttingDown: daemon.isShuttingDown(),
        hasStarted: daemon.isReady,
        database: daemon.databaseStatus(),
        leader,
        query,
        isListening: isListening(),
        certificates: presented,
        now: currentDate(),
      }),
      ...extra,
    ]);
  }

  private leader(): Promise<Outcome<string>> {
    return this.probe(async (engine, signal) => (await engine.leader(signal)) ?? '');
  }

  private query(): Promise<Outcome<number>> {
    return this.probe(async ({ sql }, signal) => {
      const startedAt = performance.now();
      await sql.run('SELECT 1', [], { signal, internal: true });
      return performance.now() - startedAt;
    });
  }

  private async probe<T>(
    call: (engine: HealthDeps['runtime']['opened'], signal: AbortSignal) => Promise<T>,
  ): Promise<Outcome<T>> {
    const { daemon, runtime, timeoutMs } = this.deps;
    if (!runtime.isOpen || !daemon.databaseStatus().open) return { kind: 'skipped' };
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
