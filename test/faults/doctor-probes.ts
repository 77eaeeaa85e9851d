/** Asks every member for its diagnosis, tests what the cluster can really do, and records both for the doctor checker. */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../support/eventually.js';
import { isRecovered } from './checkers/doctor.js';
import { LIMITS_MS } from './checkers/layout.js';
import type { FaultCluster } from './cluster/fault-cluster.js';
import type { Member } from './cluster/member.js';
import type { Diagnosis, Examination, Kill, Reached, Recovery } from './history/doctor.js';
import { writeThrough } from './lost-leaders.js';
import type { FaultContext } from './nemesis/fault.js';

/** The doctor must know of a fault that has lasted this long. */
export const LASTING_MS = 30_000;
/** How long before the diagnoses the writes begin. A single failed write needs no finding. */
const WRITING_MS = 10_000;
const RETRY_MS = 250;
/** How long a critical finding may remain after every member serves again. */
const CLEARING_MS = 60_000;

export class DoctorProbes {
  readonly examinations: Examination[] = [];
  readonly recoveries: Recovery[] = [];

  constructor(
    private readonly cluster: FaultCluster,
    private readonly clock: () => number,
  ) {}

  /** The diagnoses before a fault. Waits for all voters, because a finding about an earlier fault could hide a new one. */
  async baseline(): Promise<Diagnosis[]> {
    await this.cluster.redundant();
    return this.diagnose();
  }

  /**
   * Waits until the faults have lasted {@link LASTING_MS}, and examines the cluster. Call it when they take effect.
   *
   * @returns the Raft term just before it killed a voter, if it did
   */
  async examine(
    faults: readonly string[],
    before: readonly Diagnosis[],
    context: FaultContext,
    signal: AbortSignal,
  ): Promise<bigint | undefined> {
    const { cluster } = this;
    await sleep(LASTING_MS - WRITING_MS, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) return undefined;
    const diagnosed = new AbortController();
    const writes = cluster.serving.map((member) => keepsFailing(member, diagnosed.signal));
    await sleep(WRITING_MS);
    const at = this.clock();
    const during = await this.diagnose();
    diagnosed.abort();
    const term = cluster.term();
    const kill = await this.testTolerance(during, context);
    const failedWriters = (await Promise.all(writes)).flat();
    const reached = this.reached(during);
    const examination = {
      faults,
      at,
      before,
      during,
      failedWriters,
      reached,
      ...(kill && { kill }),
    };
    this.examinations.push(examination);
    cluster.options.log(`  ${summaryOf(examination)}`);
    await this.save(examination);
    return kill && term;
  }

  /** Waits until no member has a critical finding. */
  async awaitRecovery(faults: readonly string[]): Promise<void> {
    let after: Diagnosis[] = [];
    // A timeout here is not an error: the checker judges the last diagnoses.
    await eventually('the critical findings to clear', CLEARING_MS, async () => {
      after = await this.askAll('overview');
      if (!after.every(isRecovered)) throw new Error('some remain');
    }).catch(() => undefined);
    const recovery = { faults, at: this.clock(), after };
    this.recoveries.push(recovery);
    await this.save(recovery);
  }

  /** Asks for the overviews last, so that a kill tests a current claim. */
  private async diagnose(): Promise<Diagnosis[]> {
    return [...(await this.askAll('command')), ...(await this.askAll('overview'))];
  }

  private askAll(source: Diagnosis['source']): Promise<Diagnosis[]> {
    const diagnoses = this.cluster.members.map(async (member): Promise<Diagnosis> => {
      const observer = member.name;
      try {
        if (source === 'command') return { observer, source, findings: await member.doctor() };
        const { problems, ...overview } = await member.overview();
        return { observer, source, findings: problems, overview };
      } catch (error) {
        return { observer, source, findings: [], failure: String(error) };
      }
    });
    return Promise.all(diagnoses);
  }

  /** If any overview tolerates a failure, kills the voter that the faults affect least. The cluster needs it most. */
  private async testTolerance(
    diagnoses: readonly Diagnosis[],
    { taken, random }: FaultContext,
  ): Promise<Kill | undefined> {
    const { cluster } = this;
    const promises = diagnoses.filter(({ overview }) => (overview?.quorum.tolerated ?? 0) > 0);
    const listed = promises.flatMap(({ overview }) => overview?.members ?? []);
    const faultyLinks = (member: Member): number =>
      cluster.members.filter((other) => cluster.hasFaultyLink(member, other)).length;
    const [victim] = random
      .shuffled(cluster.members)
      .filter(({ name }) => listed.some((it) => it.name === name && it.role === 'voter'))
      .toSorted(
        (a, b) => Number(taken.has(a)) - Number(taken.has(b)) || faultyLinks(a) - faultyLinks(b),
      );
    if (victim === undefined) return undefined;
    await victim.daemon.destroy();
    const killedAt = this.clock();
    const survivors = cluster.serving.filter((member) => member !== victim);
    const outcome = await cluster
      .anywhere('a write', writeThrough, LIMITS_MS.write, survivors)
      .then(
        () => ({}),
        (error: unknown) => ({ failure: String(error) }),
      );
    const waitedMs = this.clock() - killedAt;
    // Do not wait for it, because it may need the faults to be healed.
    victim.daemon.spawn();
    const promisedBy = promises.map(({ observer }) => observer);
    return { victim: victim.name, promisedBy, waitedMs, ...outcome };
  }

  /** Two responding daemons reach each other if their link has no fault. Otherwise their overviews decide. */
  private reached(diagnoses: readonly Diagnosis[]): Reached[] {
    const overviewOn = ({ name }: Member): Diagnosis['overview'] =>
      diagnoses.find((it) => it.observer === name && it.source === 'overview')?.overview;
    const running = this.cluster.members.filter(overviewOn);
    return running.flatMap((member) => {
      const reaches = (other: Member): boolean =>
        !this.cluster.hasFaultyLink(member, other) ||
        overviewOn(other)?.members.find(({ name }) => name === member.name)?.status === 'online';
      const others = running.filter((other) => other !== member);
      const by = others.filter(reaches).map(({ name }) => name);
      const notBy = others.filter((other) => !reaches(other)).map(({ name }) => name);
      return by.length === 0 ? [] : [{ member: member.name, by, notBy }];
    });
  }

  /** The date relates the record to the daemons' logs. */
  private async save(record: Examination | Recovery): Promise<void> {
    const line = JSON.stringify({ date: new Date(), ...record });
    await appendFile(join(this.cluster.directory, 'doctor.jsonl'), `${line}\n`);
  }
}

/** Writes until the member acknowledges a write or the signal aborts. Only in the second case, returns the member. */
async function keepsFailing(
  member: Member,
  signal: AbortSignal,
): Promise<Examination['failedWriters']> {
  for (;;) {
    try {
      await writeThrough(member);
      // The kill of a voter may be what has let a pending write through.
      return signal.aborted ? [{ member: member.name, failure: 'acknowledged too late' }] : [];
    } catch (error) {
      await sleep(RETRY_MS);
      if (signal.aborted) return [{ member: member.name, failure: String(error) }];
    }
  }
}

function summaryOf({ failedWriters, kill }: Examination): string {
  const writers = `cannot write: ${failedWriters.map(({ member }) => member).join(', ') || 'none'}`;
  if (kill === undefined) return `${writers}; no overview tolerates a failure`;
  const outcome = kill.failure === undefined ? 'a write' : 'no write';
  return `${writers}; killed ${kill.victim}, ${outcome} after ${(kill.waitedMs / 1000).toFixed(1)} s`;
}
