/** One run: puts a cluster under load, injects the scheduled faults, and checks the histories. */
import { join } from 'node:path';
import { eventually } from '../support/eventually.js';
import { checkCopies } from './checkers/copies.js';
import { checkDoctor } from './checkers/doctor.js';
import { checkElections } from './checkers/elections.js';
import { checkLayout } from './checkers/layout.js';
import { checkMembership } from './checkers/membership.js';
import { checkSchema } from './checkers/schema.js';
import type { Verdict } from './checkers/violation.js';
import { Clients } from './clients.js';
import { FaultCluster, type FaultClusterOptions } from './cluster/fault-cluster.js';
import { DoctorProbes, LASTING_MS } from './doctor-probes.js';
import { LayoutProbes } from './layout-probes.js';
import { cutOff, killed, loseLeader } from './lost-leaders.js';
import { MembershipLog } from './membership-log.js';
import {
  BOOT_WITH_WRONG_CLOCKS,
  DELAY_REPLICATION,
  faultsIn,
  PARTITION_ALL,
  rollingUpgrade,
  SKEW_CLOCKS,
  STEP_CLOCKS,
  upgradeMembers,
} from './nemesis/faults/index.js';
import type { Fault } from './nemesis/fault.js';
import { Nemesis } from './nemesis/nemesis.js';
import { schedule, type FaultStep } from './nemesis/schedule.js';
import { Random } from './random.js';
import { MachineWatch } from './report/machine.js';
import type { RunReport, WorkloadReport, WriteGap } from './report/report.js';
import { SchemaWatch } from './schema-watch.js';
import { createWorkload, Session, type Workload, type WorkloadName } from './workloads/index.js';

/** A cluster without faults must recover within this time. */
const RECOVERY_TIMEOUT_MS = 120_000;

const OPERATIONS_PER_RESTORE = 20;
const NEXT_RECONCILER = join(import.meta.dirname, 'cluster/next-reconciler.mjs');

/** A seeded run begins with these steps, unless it excludes their faults. */
const OPENING_STEPS = [
  // The skew lasts, so all other faults happen while the clocks differ.
  { faults: [SKEW_CLOCKS.name], durationMs: 0, pauseMs: 0 },
  // The schedule may never inject it alone. Its second half is beyond the default of `maxStalenessMs`.
  { faults: [PARTITION_ALL.name], durationMs: 12_000, pauseMs: 1_000 },
  // Few other faults make local reads alternate between the copy and the leader.
  { faults: [DELAY_REPLICATION.name], durationMs: 12_000, pauseMs: 1_000 },
  // A run of five minutes is too short for every fault. These last long enough for jobs to run at the wrong date.
  { faults: [STEP_CLOCKS.name], durationMs: 12_000, pauseMs: 1_000 },
  { faults: [BOOT_WITH_WRONG_CLOCKS.name], durationMs: 20_000, pauseMs: 1_000 },
  // It must also include each kind of disk fault.
  ...['power-cut-all', 'damage-files', 'fail-disk', 'hang-disk'].map((name) => ({
    faults: [name],
    durationMs: 2_000,
    pauseMs: 1_000,
  })),
];

/** The steps for the layout's own faults follow them. These outlast a failover and the services' leases. */
const LAYOUT_STEP = { durationMs: 10_000, pauseMs: 1_000 };
const LASTING_STEP = { durationMs: LASTING_MS, pauseMs: 0, checksDoctor: true };

export interface RunOptions extends FaultClusterOptions {
  readonly seed: number;
  /** Milliseconds of load and faults. */
  readonly durationMs: number;
  readonly workloads: readonly WorkloadName[];
  /** The number of clients per workload and member. Concurrent clients exercise group commit. Default: 1. */
  readonly clients?: number;
  /** Names of the faults to choose from. Default: all. */
  readonly faults?: readonly string[];
  /** Fixed steps to use instead of a seeded schedule. */
  readonly steps?: readonly FaultStep[];
  /** Checks the doctor after every step, and during the lasting faults. */
  readonly doctor?: {
    /** Faults that follow the schedule, one at a time. */
    readonly lasting: readonly string[];
    /** Whether the run fails unless it has exercised each check. */
    readonly requiresEveryCheck: boolean;
  };
  /** How many leaders to kill at the end, one at a time, to measure unavailability. Default: 0. */
  readonly leaderKills?: number;
  /** How many leaders to partition after that. Default: 0. */
  readonly leaderCuts?: number;
  /** A release to which every member is upgraded during the run. */
  readonly upgradeTo?: string;
  /** Whether the workload `changes` continues, after the faults, through an upgrade that changes its reconciler. */
  readonly upgradesReconciler?: boolean;
  /** Stops the run early. The history so far is still checked. */
  readonly signal?: AbortSignal;
}

/** @returns a report, which includes the reason if the run did not finish */
export async function runUnderFaults(options: RunOptions): Promise<RunReport> {
  const cluster = await FaultCluster.form(options);
  let report: RunReport | undefined;
  try {
    report = await runOn(cluster, options);
    return report;
  } finally {
    // Return the report even if the cleanup fails.
    await cluster.close().catch((error: unknown) => {
      if (report === undefined) throw error;
      options.log(`closing the cluster failed: ${explain(error)}`);
    });
  }
}

/** Like {@link runUnderFaults}, on a cluster that the caller creates and closes. */
export async function runOn(cluster: FaultCluster, options: RunOptions): Promise<RunReport> {
  const random = new Random(options.seed);
  const machine = new MachineWatch();
  const began = performance.now();
  const clock = (): number => performance.now() - began;
  const workloads = options.workloads.map((name) =>
    createWorkload(name, clock, () => cluster.executions()),
  );
  const membership = new MembershipLog(cluster);
  const faults = faultsOf(options);
  const founders = cluster.serving;
  const recovered = (since: number): Promise<void> =>
    eventually('every member to serve requests again', RECOVERY_TIMEOUT_MS, async () => {
      for (const { host, name } of founders) {
        const last = Math.max(...workloads.map((workload) => workload.lastSuccess(host)));
        if (last < since) throw new Error(`${name} does not`);
      }
      for (const witness of cluster.witnesses) await witness.nodes();
    });
  const probes = new LayoutProbes(cluster, clock);
  const doctor = options.doctor && new DoctorProbes(cluster, clock);
  const nemesis = new Nemesis({
    ...options,
    cluster,
    membership,
    probes,
    doctor,
    faults,
    clock,
    recovered,
  });
  const schemas = new SchemaWatch(cluster, clock);
  const unavailabilityMs: number[] = [];
  const cutOffMs: number[] = [];
  let failure: string | undefined;
  let copiesVerdict: Verdict | undefined;
  let membershipVerdict: Verdict | undefined;
  try {
    for (const workload of workloads) {
      await eventually(`${workload.name} to be prepared`, RECOVERY_TIMEOUT_MS, async () =>
        workload.prepare?.(new Session(-1, await cluster.leader())),
      );
    }
    const clients = new Clients(
      founders,
      workloads,
      random,
      options.clients,
      options.writerPauseMs,
    );
    await underLoad(clients, async () => {
      await recovered(clock());
      await inject(nemesis, options, random, clock);
    });
    await cluster.clocks.synchronize();
    await cluster.settled();
    await cluster.ready();
    await finalReads(cluster, workloads);
    copiesVerdict = checkCopies(await cluster.copies());
    const reconciled = workloads.filter(({ name }) => name === 'changes');
    if (options.upgradesReconciler && reconciled.length > 0 && options.signal?.aborted !== true) {
      options.log('rolling upgrade of the reconciler');
      await underLoad(new Clients(cluster.serving, reconciled, random), () =>
        upgradeMembers(cluster.members, cluster, NEXT_RECONCILER),
      );
      await finalReads(cluster, reconciled);
    }
    const restorable = workloads.filter((workload) => workload.beforeBackup !== undefined);
    if (restorable.length > 0 && options.signal?.aborted !== true)
      await restoreUnderLoad(cluster, restorable, random, options.log);
    for (const { what, lose, count = 0, times } of [
      { what: 'killed', lose: killed, count: options.leaderKills, times: unavailabilityMs },
      { what: 'cut off', lose: cutOff, count: options.leaderCuts, times: cutOffMs },
    ]) {
      while (times.length < count && options.signal?.aborted !== true) {
        const ms = await loseLeader(cluster, lose);
        times.push(ms);
        const seconds = (ms / 1000).toFixed(1);
        options.log(`leader ${times.length} ${what}: a survivor wrote after ${seconds} s`);
      }
    }
    await cluster.settled();
    const [spare] = cluster.spares;
    if (spare && options.signal?.aborted !== true) await membership.joinObserved(spare);
    membershipVerdict = checkMembership(await membership.history());
  } catch (error) {
    failure = explain(error);
    const logs = await Promise.all(cluster.all.map(({ daemon }) => daemon.log(15)));
    options.log(logs.join('\n'));
  } finally {
    await schemas.stop();
  }
  const happened = nemesis.injected.filter(({ skipped }) => skipped.length === 0);
  const reports = workloads.map((workload) =>
    reportOf(workload, workload.check(happened, options)),
  );
  reports.push(
    reportOf(
      { name: 'schema', counts: { ok: schemas.observations.length, failed: 0, unknown: 0 } },
      checkSchema(schemas.observations),
    ),
  );
  const steps = { ok: happened.length, failed: 0, unknown: 0 };
  reports.push(reportOf({ name: 'elections', counts: steps }, checkElections(happened)));
  const isFinished = failure === undefined && options.signal?.aborted !== true;
  if (options.survives !== undefined) {
    const failed = probes.probes.filter((probe) => probe.failure !== undefined).length;
    const counts = { ok: probes.probes.length - failed, failed, unknown: 0 };
    const verdict = checkLayout({
      probes: probes.probes,
      required: isFinished ? requiredFaults(options) : [],
      witnessExecutions: cluster.witnesses.flatMap((witness) => witness.executions()),
    });
    reports.push(reportOf({ name: 'layout', counts }, verdict));
  }
  if (doctor !== undefined) {
    const { examinations, recoveries } = doctor;
    const requiresEveryCheck = isFinished && options.doctor?.requiresEveryCheck === true;
    const counts = { ok: examinations.length, failed: 0, unknown: 0 };
    const verdict = checkDoctor({ examinations, recoveries, requiresEveryCheck });
    reports.push(reportOf({ name: 'doctor', counts }, verdict));
  }
  if (copiesVerdict !== undefined) {
    const counts = { ok: cluster.members.length, failed: 0, unknown: 0 };
    reports.push(reportOf({ name: 'copies', counts }, copiesVerdict));
  }
  if (membershipVerdict !== undefined) {
    const counts = { ok: cluster.all.length, failed: 0, unknown: 0 };
    reports.push(reportOf({ name: 'membership', counts }, membershipVerdict));
  }
  return {
    seed: options.seed,
    members: options.members,
    network: cluster.network.kind,
    machine: machine.describe(),
    durationMs: clock(),
    workloads: reports,
    injected: nemesis.injected,
    writeGaps: gapsBetween(workloads.flatMap((workload) => workload.acknowledgedWrites())),
    unavailabilityMs,
    cutOffMs,
    ...(failure !== undefined && { failure }),
  };
}

function gapsBetween(times: readonly number[]): WriteGap[] {
  const sorted = times.toSorted((a, b) => a - b);
  return sorted.map((at, index) => ({ at, durationMs: (sorted[index + 1] ?? at) - at }));
}

/** The layout's faults with which the run begins. */
function requiredFaults({ survives = [], faults, steps }: RunOptions): readonly string[] {
  return steps ? [] : survives.filter((name) => faults?.includes(name) ?? true);
}

function faultsOf(options: RunOptions): Fault[] {
  const { upgradeTo } = options;
  return [...faultsIn(options), ...(upgradeTo === undefined ? [] : [rollingUpgrade(upgradeTo)])];
}

async function underLoad(clients: Clients, during: () => Promise<void>): Promise<void> {
  try {
    await during();
  } finally {
    await clients.stop();
  }
}

async function inject(
  nemesis: Nemesis,
  options: RunOptions,
  random: Random,
  clock: () => number,
): Promise<void> {
  const signal = options.signal ?? new AbortController().signal;
  const names = faultsOf(options)
    .map(({ name }) => name)
    .filter((name) => options.faults?.includes(name) ?? true);
  for (const step of options.steps ? [] : OPENING_STEPS) {
    if (!step.faults.every((name) => names.includes(name))) continue;
    await nemesis.carryOut({ ...step, seed: options.seed }, signal);
  }
  for (const name of requiredFaults(options)) {
    await nemesis.carryOut({ ...LAYOUT_STEP, faults: [name], seed: options.seed }, signal);
  }
  // Many faults need a leader in order to begin, and would wait for one until their timeout.
  const steps =
    options.steps ??
    schedule(random.fork('schedule'), names, PARTITION_ALL.name, 'power-cut', 'power-cut-all');
  for (const step of steps) {
    if (signal.aborted || (!options.steps && clock() > options.durationMs)) break;
    await nemesis.carryOut(step, signal);
  }
  for (const name of options.doctor?.lasting ?? []) {
    const { seed } = random.fork(name);
    await nemesis.carryOut({ ...LASTING_STEP, faults: [name], seed }, signal);
  }
}

/** The second restore starts the database's counters from the same values as the first, so they catch up. */
async function restoreUnderLoad(
  cluster: FaultCluster,
  workloads: readonly Workload[],
  random: Random,
  log: RunOptions['log'],
): Promise<void> {
  for (const workload of workloads) workload.beforeBackup?.();
  const file = await cluster.backUp();
  const succeeded = (): number => workloads.reduce((sum, { counts }) => sum + counts.ok, 0);
  const perform = (operations: number): Promise<void> => {
    const target = succeeded() + operations;
    return eventually(`${operations} operations`, RECOVERY_TIMEOUT_MS, () => {
      if (succeeded() < target) throw new Error(`${target - succeeded()} are missing`);
    });
  };
  for (const round of [1, 2]) {
    log(`restore ${round}`);
    await underLoad(new Clients(cluster.serving, workloads, random), async () => {
      await perform(OPERATIONS_PER_RESTORE);
      await cluster.restore(file);
      await perform(round * round * OPERATIONS_PER_RESTORE);
    });
    await finalReads(cluster, workloads);
  }
}

/** Reads all data one last time through every serving member. */
async function finalReads(cluster: FaultCluster, workloads: readonly Workload[]): Promise<void> {
  for (const workload of workloads) {
    for (const member of cluster.serving) {
      await eventually(`${workload.name} to be read at ${member.name}`, RECOVERY_TIMEOUT_MS, () =>
        workload.finish(new Session(-1, member)),
      );
    }
  }
}

function reportOf(
  { name, counts }: Pick<Workload, 'name' | 'counts'>,
  verdict: Verdict,
): WorkloadReport {
  return { name, counts, ...verdict };
}

function explain(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(explain).join('; ');
  return error instanceof Error ? error.message : String(error);
}
