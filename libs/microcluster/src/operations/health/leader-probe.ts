/** `leaderz`, with which a load balancer finds the member that should get the writes. */
import { cacheReport } from './cache-report.js';
import { decideLeading } from './decide-health.js';
import { healthReport, type HealthReport } from './health-report.js';
import type { Health } from './health.js';
import type { LoadBalancerDrain } from './load-balancer-drain.js';
import type { ReadinessProbe } from './readiness-probe.js';

export interface LeaderProbeDeps {
  readonly args: { readonly witness: boolean; readonly timeouts: { readonly probe: number } };
  readonly identity: { readonly address: string };
  readonly daemon: { readonly isReady: boolean };
  readonly health: Pick<Health, 'ready'>;
  readonly probe: Pick<ReadinessProbe, 'withinTimeout'>;
  readonly drain: Pick<LoadBalancerDrain, 'recordProbe'>;
}

export class LeaderProbe {
  private readonly report = cacheReport(() => this.collect());

  constructor(private readonly deps: LeaderProbeDeps) {}

  /** Passes if this member leads, is ready, and is not a witness. Never rejects. */
  check(): Promise<HealthReport> {
    const { args, daemon, drain } = this.deps;
    if (daemon.isReady && !args.witness) drain.recordProbe();
    return this.report();
  }

  private async collect(): Promise<HealthReport> {
    const { args, identity, health, probe } = this.deps;
    // Ask the local node first, so that the probes of all other members cost the leader nothing.
    const view = await probe.withinTimeout(args.timeouts.probe, async (database, signal) => ({
      self: identity.address,
      leader: await database.knownLeader(signal),
    }));
    const leading = decideLeading({ view, isWitness: args.witness });
    // A deposed leader may not know it yet, but then fails the query of the readiness check.
    return healthReport([
      leading,
      ...(leading.status === 'ok' ? (await health.ready()).checks : []),
    ]);
  }
}
