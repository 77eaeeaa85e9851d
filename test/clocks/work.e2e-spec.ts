/** Scheduled jobs, delayed jobs and tokens on real daemons, while clocks are stepped. */
import { readdir } from 'node:fs/promises';
import { expect, it } from 'vitest';
import type { FaultCluster } from '../faults/cluster/fault-cluster.js';
import type { Member } from '../faults/cluster/member.js';
import { DAY, formCluster, secondsUntil, setClocks, YEAR } from './support.js';

const HOUR_MS = 3_600_000;

/** The planned times of the job that runs twice a second. */
const plannedTimes = (cluster: FaultCluster) =>
  cluster
    .executions()
    .flatMap((it) =>
      it.kind === 'run-started' && it.name === 'overlapping' ? [it.scheduledFor] : [],
    );

const attemptsOf = (cluster: FaultCluster, job: number) =>
  cluster.executions().filter((it) => it.kind === 'job-started' && it.job === job).length;

function addJob(member: Member, job: number, delayMs: number, failsOnce = false) {
  const jobs = [{ job, workMs: 0, failsOnce, options: { delayMs } }];
  return member.request('POST', '/1.0/workload/queue', { kind: 'add', jobs, transaction: 'none' });
}

/** Waits for four further runs at the machine's time plus `seconds`. */
function runsAt(cluster: FaultCluster, seconds = 0) {
  const from = Date.now() + seconds * 1_000;
  const count = () =>
    plannedTimes(cluster).filter((time) => time > from && time < from + HOUR_MS).length;
  return expect.poll(count).toBeGreaterThan(3);
}

/** Forms a cluster with running schedules, a join token, and job 1, which is due in an hour. */
async function start(members: number) {
  const cluster = await formCluster(members);
  const leader = await cluster.leader();
  await leader.request('POST', '/1.0/workload/scheduling', { paused: false });
  await addJob(leader, 1, HOUR_MS);
  await leader.daemon.control('tokens', 'add', 'later');
  await runsAt(cluster);
  return { cluster, leader };
}

/** What a wrong clock must not have caused. */
async function damageIn(cluster: FaultCluster) {
  const times = plannedTimes(cluster);
  return {
    runsAtWrongDates: times.filter((time) => Math.abs(time - Date.now()) > HOUR_MS).length,
    repeatedRuns: times.length - new Set(times).size,
    earlyJobs: attemptsOf(cluster, 1),
    hasLostToken: !(await cluster.members[0].daemon.control('tokens', 'list')).includes('later'),
  };
}
const NO_DAMAGE = { runsAtWrongDates: 0, repeatedRuns: 0, earlyJobs: 0, hasLostToken: false };

it('ignores the clock of one leader after another, which transfers leadership', async () => {
  const { cluster } = await start(3);
  for (const [job, seconds] of [
    [2, YEAR],
    [4, -DAY],
  ]) {
    const leader = await cluster.leader();
    await setClocks(cluster, [leader], seconds);
    await Promise.all([addJob(leader, job, 100, true), addJob(leader, job + 1, HOUR_MS)]);
    await expect.poll(async () => (await cluster.leader()).name).not.toBe(leader.name);
    // The first attempt may lose its lease before it starts, so look for a later one instead of counting.
    const isRetry = (it) => it.kind === 'job-started' && it.job === job && it.attempt > 1;
    await expect.poll(() => cluster.executions().some(isRetry)).toBe(true);
    await runsAt(cluster);
    await setClocks(cluster, [leader], 0);
    await expect.poll(() => leader.daemon.log(1_000)).toMatch(/clock-wrong[^]*clock-corrected/);
    await runsAt(cluster);
    expect(attemptsOf(cluster, job + 1)).toBe(0);
  }
  expect(await damageIn(cluster)).toEqual(NO_DAMAGE);
});

it('keeps the time when the leader leaves one right clock and one wrong, also after a restart', async () => {
  const { cluster, leader } = await start(3);
  const [right, wrong] = cluster.members.filter((member) => member !== leader);
  await setClocks(cluster, [wrong], -DAY);
  await expect.poll(() => wrong.daemon.log(1_000)).toContain('clock-wrong');
  // A member compares the clocks at its start, and otherwise only once a minute.
  await right.daemon.kill();
  await right.daemon.start();
  await expect.poll(() => readdir(right.daemon.stateDir)).toContain('clocks.json');

  await leader.daemon.kill();
  await runsAt(cluster);
  await right.daemon.kill();
  await right.daemon.start();
  await addJob(right, 2, 100);
  await expect.poll(() => attemptsOf(cluster, 2)).toBeGreaterThan(0);
  await runsAt(cluster);
  expect(wrong.daemon.log(1_000)).not.toContain('clock-corrected');
  await leader.daemon.start();
  expect(await damageIn(cluster)).toEqual(NO_DAMAGE);
});

it('lets the witness lead while the only machine is in the year 2000', async () => {
  const cluster = await formCluster(3, 2);
  const [machine, dead] = cluster.members.filter(({ isWitness }) => !isWitness);
  const yearInSql = () => machine.daemon.control('sql', "SELECT strftime('year %Y')");
  const leader = async () =>
    (await machine.daemon.request('GET', '/core/internal/presence')).metadata.leader;
  await dead.daemon.kill();
  await expect.poll(leader).toBe(machine.daemon.address);

  await setClocks(cluster, [machine], secondsUntil('2000-06-01'));
  await expect.poll(leader).toBe(cluster.witnesses[0].daemon.address);
  expect(await yearInSql()).not.toContain('year 2000');

  await setClocks(cluster, [machine], 0);
  await expect.poll(leader).toBe(machine.daemon.address);
});

it('starts nothing early if the only voter of two members boots a year ahead', async () => {
  const { cluster, leader } = await start(2);
  await leader.daemon.kill();
  await setClocks(cluster, [leader], YEAR);
  await leader.daemon.start();
  await addJob(leader, 2, 100, true);
  await expect.poll(() => attemptsOf(cluster, 2)).toBeGreaterThan(1);
  await runsAt(cluster);
  await setClocks(cluster, [leader], 0);
  await runsAt(cluster);
  expect(await damageIn(cluster)).toEqual(NO_DAMAGE);
});

it('follows a step of all clocks, also with a job that has never run', async () => {
  const cluster = await formCluster(3);
  const leader = await cluster.leader();
  await addJob(leader, 1, HOUR_MS);
  await setClocks(cluster, cluster.members, DAY);
  await leader.request('POST', '/1.0/workload/scheduling', { paused: false });
  await runsAt(cluster, DAY);
  await expect.poll(() => attemptsOf(cluster, 1)).toBe(1);
});

it('resumes on a single member after its clock was behind and ahead', async () => {
  const { cluster, leader } = await start(1);
  for (const seconds of [secondsUntil('2000-01-01'), 0]) {
    await setClocks(cluster, [leader], seconds);
    await runsAt(cluster, seconds);
  }
  expect(attemptsOf(cluster, 1)).toBe(0);

  await setClocks(cluster, [leader], YEAR);
  await runsAt(cluster, YEAR);
  await addJob(leader, 2, 10_000);
  await addJob(leader, 3, HOUR_MS);
  await leader.daemon.kill();
  await setClocks(cluster, [leader], 0);
  await leader.daemon.start();
  await runsAt(cluster);
  await expect.poll(() => attemptsOf(cluster, 2)).toBe(1);
  expect(attemptsOf(cluster, 3)).toBe(0);
  expect(await damageIn(cluster)).toMatchObject({ repeatedRuns: 0, hasLostToken: false });
});
