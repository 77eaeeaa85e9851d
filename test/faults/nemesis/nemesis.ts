/** Injects the faults of a schedule, and measures how long the cluster takes to recover from each step. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Span } from '../checkers/real-time.js';
import type { FaultCluster } from '../cluster/fault-cluster.js';
import type { DoctorProbes } from '../doctor-probes.js';
import type { LayoutProbes } from '../layout-probes.js';
import type { MembershipLog } from '../membership-log.js';
import { Random } from '../random.js';
import type { Fault, Heal, FaultContext } from './fault.js';
import type { FaultStep } from './schedule.js';

/** The result of one step of the schedule. */
export interface Injected extends FaultStep {
  /** Milliseconds since the run began. */
  readonly at: number;
  /** From when all faults were in effect until their healing began. */
  readonly inEffect: Span;
  /** The faults that could not be injected, with the reasons. */
  readonly skipped: readonly string[];
  /** The time from healing the faults until a request succeeded on every serving member. */
  readonly recoveryMs: number;
  /** The increase of the Raft term from the injection until the recovery, or until a check of the doctor killed a voter. */
  readonly elections: number;
}

export interface NemesisOptions {
  readonly cluster: FaultCluster;
  readonly membership: MembershipLog;
  readonly probes: LayoutProbes;
  /** Absent if the run does not check the doctor. */
  readonly doctor: DoctorProbes | undefined;
  readonly faults: readonly Fault[];
  readonly clock: () => number;
  /** Resolves when a request that started after `since` has succeeded on every serving member. Rejects on timeout. */
  readonly recovered: (since: number) => Promise<void>;
  readonly log: (text: string) => void;
}

export class Nemesis {
  readonly injected: Injected[] = [];

  constructor(private readonly options: NemesisOptions) {}

  /** @throws Error if the cluster does not recover or a member does not restart */
  async carryOut(step: FaultStep, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const { clock, log, recovered, cluster, probes, doctor } = this.options;
    const before = step.checksDoctor ? await doctor?.baseline() : undefined;
    const at = clock();
    const termBefore = cluster.term();
    log(`${(at / 1000).toFixed(1)} s: ${step.faults.join(' and ')}`);
    const { heals, skipped, context } = await this.begin(step);
    const began = clock();
    const [termAtKill] =
      heals.length === 0
        ? []
        : await Promise.all([
            before && doctor?.examine(step.faults, before, context, signal),
            this.hold(step, context, signal),
          ]);
    const inEffect = { began, ended: clock() };
    await healAll(heals);
    const healedAt = clock();
    await recovered(healedAt);
    const recoveryMs = clock() - healedAt;
    // The witness may lead until a machine is fit again, so wait for the findings first.
    await doctor?.awaitRecovery(step.faults);
    await probes.awaitServingLeader(cluster.serving, step.faults);
    const elections = Number((termAtKill ?? cluster.term()) - termBefore);
    this.injected.push({ ...step, at, inEffect, skipped, recoveryMs, elections });
    for (const why of skipped) log(`  skipped ${why}`);
    log(`  recovered within ${(recoveryMs / 1000).toFixed(1)} s, elections: ${elections}`);
    await pause(step.pauseMs, signal);
  }

  /** Keeps the faults in effect for the step's duration, and until the survivors have written at its start and its end. */
  private async hold(step: FaultStep, context: FaultContext, signal: AbortSignal): Promise<void> {
    const { probes } = this.options;
    // A second fault may remove the quorum.
    const survivors = context.isAlone ? (context.survivors ?? []) : [];
    const duration = pause(step.durationMs, signal);
    await probes.awaitWrites(survivors, step.faults);
    if (!context.needsWitnessAsLeader) await probes.awaitServingLeader(survivors, step.faults);
    await duration;
    await probes.awaitWrites(survivors, step.faults);
  }

  private async begin(
    step: FaultStep,
  ): Promise<{ heals: Heal[]; skipped: string[]; context: FaultContext }> {
    const { cluster, membership, faults } = this.options;
    const random = new Random(step.seed);
    const isAlone = step.faults.length === 1;
    const context: FaultContext = { cluster, membership, random, isAlone, taken: new Set() };
    const heals: { readonly isLast: boolean; readonly heal: Heal }[] = [];
    const skipped: string[] = [];
    for (const name of step.faults) {
      const fault = faults.find((it) => it.name === name);
      try {
        if (fault?.isPossible(cluster) !== true) throw new Error('not possible here');
        const heal = await fault.begin(context);
        heals.push({ isLast: fault.concerns === 'members', heal });
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        skipped.push(`${name}: ${reason.split('\n', 1)[0]}`); // further lines can contain logs
      }
    }
    const inOrder = heals.toSorted((a, b) => Number(a.isLast) - Number(b.isLast));
    return { heals: inOrder.map(({ heal }) => heal), skipped, context };
  }
}

/** Heals every fault, even if one of them fails. */
async function healAll(heals: readonly Heal[]): Promise<void> {
  const errors: unknown[] = [];
  for (const heal of heals) {
    try {
      await heal();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw new AggregateError(errors, 'a fault could not be healed');
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => undefined); // an abort only shortens the pause
}
