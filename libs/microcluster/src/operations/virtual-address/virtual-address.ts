/** The daemon's part in the virtual address. It answers keepalived's check, and never changes an interface itself. */
import { performance, sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { SingleFlight } from '../../async/single-flight.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import { Address } from '../../protocol/address.js';
import { isLoopback, ownIps } from '../../protocol/member-address.js';
import type { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberReport } from '../doctor/report.js';
import { cacheReport } from '../health/cache-report.js';
import type { HealthReport } from '../health/health-report.js';
import type { Health } from '../health/health.js';
import { CHECK_INTERVAL_MS, FAILURES_TO_ACT } from './holder-check.js';
import { rankOf } from './rank.js';

/** How long requests in flight may take before the address moves. The check waits meanwhile, and must not time out. */
const DRAIN_MS = CHECK_INTERVAL_MS / 2;
/** After this long, the previous results count. Otherwise, one slow readiness check would fail all of keepalived's. */
const RANK_WAIT_MS = 0.7 * CHECK_INTERVAL_MS;
const RELEASE_TIMEOUT_MS = (FAILURES_TO_ACT + 2) * CHECK_INTERVAL_MS;
/** After this long without a check, keepalived counts as stopped. */
const SILENCE_MS = 10 * CHECK_INTERVAL_MS;
const POLL_MS = 20;

export interface VirtualAddressDeps {
  readonly args: Pick<ParsedDaemonArgs, 'witness' | 'logger'>;
  readonly effective: Pick<EffectiveVirtualAddress, 'current' | 'ofCluster' | 'changedAt'>;
  readonly daemon: Pick<Daemon, 'isMember' | 'databaseStatus' | 'awaitsRestore'>;
  readonly checks: { readinessErrors(): Promise<unknown[]> };
  readonly health: Pick<Health, 'live'>;
  readonly listeners: Pick<ListenerSet, 'publicAddresses' | 'stopServingAt'>;
}

export class VirtualAddress {
  /** The time of keepalived's last check. Monotonic, in milliseconds. */
  private checkedAt = -Infinity;
  private releasing: Promise<void> | undefined;
  private checksSinceRelease = 0;
  private readonly errors = new SingleFlight(cacheReport(() => this.deps.checks.readinessErrors()));

  constructor(private readonly deps: VirtualAddressDeps) {}

  /** `undefined` if the daemon has no virtual address, or is a witness. */
  get status(): MemberReport['virtual_address'] {
    const { current: address, ofCluster, changedAt } = this.deps.effective;
    if (address === undefined || this.deps.args.witness) return undefined;
    return {
      address,
      ...(ofCluster !== undefined && { cluster_address: ofCluster }),
      held: ownIps().includes(address),
      keepalived_running: performance.now() - Math.max(this.checkedAt, changedAt) < SILENCE_MS,
      served: isServed(address, this.deps.listeners.publicAddresses),
    };
  }

  /** Tells keepalived whether this machine may hold the address. Never rejects. */
  async check(): Promise<Pick<HealthReport, 'status'>> {
    const { args, effective, daemon, health, listeners } = this.deps;
    if (args.witness) return { status: 'failed' };
    this.checkedAt = performance.now();
    const isLeaving = this.releasing !== undefined || daemon.databaseStatus().isDeclaredLost;
    if (!isLeaving)
      return daemon.isMember && !daemon.awaitsRestore ? health.live() : { status: 'failed' };
    this.checksSinceRelease += 1;
    // Close connections first: keepalived removes the address after this failure, and their clients would then hang.
    if (this.checksSinceRelease === FAILURES_TO_ACT && effective.current !== undefined) {
      await listeners.stopServingAt(effective.current, DRAIN_MS);
    }
    return { status: 'failed' };
  }

  /** Tells keepalived whether this member has `rank` or a better one. Never rejects. */
  async checkRank(rank: number): Promise<Pick<HealthReport, 'status'>> {
    const errors = this.deps.daemon.databaseStatus().open
      ? await this.errors.resultOrPrevious(timeLimit(RANK_WAIT_MS))
      : undefined;
    return { status: rankOf(errors) <= rank ? 'ok' : 'failed' };
  }

  /** Fails the check from now on, and waits until keepalived has removed the address. Idempotent, and never rejects. */
  release(): Promise<void> {
    return (this.releasing ??= this.waitForRemoval());
  }

  private async waitForRemoval(): Promise<void> {
    const deadline = performance.now() + RELEASE_TIMEOUT_MS;
    for (let { status } = this; status?.held === true; { status } = this) {
      if (!status.keepalived_running || performance.now() >= deadline) {
        this.deps.args.logger.warn({
          event: 'virtual-address-not-released',
          address: status.address,
        });
        return;
      }
      await sleep(POLL_MS);
    }
  }
}

/** A server on loopback or on a Unix socket is behind a proxy, whose addresses are unknown. */
function isServed(ip: string, servers: readonly string[]): boolean {
  const direct = servers.flatMap((text) =>
    isLoopback(text) ? [] : (Address.tryParse(text) ?? []),
  );
  return (
    direct.length === 0 ||
    direct.some((bound) => bound.covers(Address.parse(ip, { defaultPort: bound.port })))
  );
}
