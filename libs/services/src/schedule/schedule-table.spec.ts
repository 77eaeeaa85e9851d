/** The statements of members that race, or have lost a lease. No worker runs, so only the test changes the rows. */
import { MicroclusterModule } from '@microcluster/nest';
import { expect, it } from 'vitest';
import { LeasesModule } from '../leases/leases.module.js';
import { Leases } from '../leases/leases.js';
import { startMember } from '../services.fixture.js';
import { createPeriods, createSchedules, ScheduleTable } from './schedule-table.js';

const HOUR_MS = 3_600_000;

/** Starts with the job `tick`, whose last claimed time is `mark`. */
async function start(lastClaimedTime = 0) {
  const feature = MicroclusterModule.forFeature({
    name: 'schedule',
    migrations: [createSchedules, createPeriods],
  });
  const { get, sql } = await startMember({
    imports: [LeasesModule, feature],
    providers: [ScheduleTable],
  });
  await sql(`INSERT INTO cluster_schedules VALUES ('tick', 'every 1 ms', ?, 0)`, [lastClaimedTime]);
  const table = get(ScheduleTable);
  return {
    table,
    claimedTime: async () => (await table.read()).rows[0].lastClaimedTime,
    outcomes: async () => (await table.runs('tick', 10)).map(({ outcome }) => outcome).toReversed(),
    expire: (lease) => sql('DELETE FROM cluster_leases WHERE token = ?', [lease]),
    /** @returns the run's lease */
    async startRun() {
      const { token: lease } = await get(Leases).acquireAnonymous('schedule', HOUR_MS);
      await table.addRun({
        name: 'tick',
        member: 'n1',
        scheduledFor: 0,
        outcome: 'running',
        lease,
      });
      return lease;
    },
  };
}

it('claims a time only from the current mark, once it is due, and unless the job is paused', async () => {
  const { table, claimedTime } = await start();
  expect(await table.advance('tick', 0, 10)).toBe(true);
  expect(await table.advance('tick', 0, 20)).toBe(false);
  expect(await table.advance('tick', 10, Date.now() + HOUR_MS)).toBe(false);
  await table.pause('tick');
  expect(await table.advance('tick', 10, 20)).toBe(false);
  expect(await claimedTime()).toBe(10);
});

it('does not move a mark back after the clock has gone back', async () => {
  const lastClaimedTime = Date.now() + HOUR_MS;
  const { table, claimedTime } = await start(lastClaimedTime);
  await table.register('tick', 'every 2 ms');
  await table.pause('tick');
  await table.resume('tick');
  expect(await claimedTime()).toBe(lastClaimedTime);
});

it('skips no due time for a command that changes nothing', async () => {
  const { table, claimedTime } = await start();
  await table.register('tick', 'every 1 ms');
  await table.resume('tick');
  expect(await claimedTime()).toBe(0);
});

it('interrupts only the run that has lost its lease, which then cannot store an outcome', async () => {
  const { table, outcomes, expire, startRun } = await start();
  const [finished, lost] = [await startRun(), await startRun(), await startRun()];
  expect(await table.finishRun(finished, 'finished', null)).toBe(true);
  await expire(finished);
  await expire(lost);
  expect(await table.markAbandoned()).toHaveLength(1);
  expect(await table.finishRun(lost, 'finished', null)).toBe(false);
  expect(await outcomes()).toEqual(['finished', 'interrupted', 'running']);
});

it('counts a run as running until its lease ends, even if the history is pruned', async () => {
  const { table, expire, startRun } = await start();
  const lease = await startRun();
  await table.addRun({ name: 'tick', member: 'n1', scheduledFor: 1, outcome: 'skipped' });
  await table.prune('tick', 1);
  expect(await table.isRunning('tick')).toBe(true);
  await expire(lease);
  expect(await table.isRunning('tick')).toBe(false);
});
