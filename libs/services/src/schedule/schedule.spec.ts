import { ClusterEvents } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LeaseNotices } from '../leases/lease-notices.js';
import { Leases } from '../leases/leases.js';
import { captureLog, deferred, startMember, untilAborted } from '../services.fixture.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './index.js';
import { ScheduleRunner } from './schedule-runner.js';
import { ScheduledJobs } from './scheduled-jobs.js';

const YEARLY = '0 0 1 1 *';

/** Starts a member with one job, `Jobs.tick`, which records each run and then calls `handle`. */
async function start(decorators, handle = (_run) => undefined, { nest = {}, ...options } = {}) {
  const runs = [];
  @Injectable()
  class Jobs {
    tick(run) {
      runs.push(run);
      return handle(run);
    }
  }
  for (const decorate of decorators)
    decorate(Jobs.prototype, 'tick', Object.getOwnPropertyDescriptor(Jobs.prototype, 'tick'));
  const member = await startMember({
    imports: [ScheduleModule.forRoot(nest), ClusterScheduleModule.forRoot(options)],
    providers: [Jobs],
  });
  const schedule = member.get(ClusterSchedule);
  const history = () => schedule.runs('Jobs.tick');
  const outcomes = async () => (await history()).map(({ outcome }) => outcome);
  const events = [];
  member.get(ClusterEvents).on('feature', ({ name }) => void events.push(name));
  return Object.assign(member, {
    events,
    runs,
    schedule,
    history,
    outcomes,
    times: () => runs.map(({ scheduledFor }) => +scheduledFor),
  });
}

/** Adds runs of a member whose lease no longer exists. */
function addHistory(sql, name, count, outcome = 'finished') {
  return sql(
    `INSERT INTO cluster_schedule_runs (name, scheduled_for, outcome, manual, member, lease)
       SELECT ?, key, ?, 0, 'n9', 99 FROM json_each(?)`,
    [name, outcome, JSON.stringify(Array.from({ length: count }))],
  );
}

describe('@OncePerCluster', () => {
  it.each(['above', 'below'])(
    'takes the method over from Nest when it is %s the other decorator',
    async (where) => {
      const decorators = [Interval(50), OncePerCluster()];
      const { times, get } = await start(where === 'above' ? decorators : decorators.toReversed());
      await expect.poll(() => times().length).toBeGreaterThan(3);
      expect(times().map((time) => time - times()[0])).toEqual(times().map((_, at) => 50 * at));
      expect(times()[0] % 50).toBe(0);
      expect(get(SchedulerRegistry).getIntervals()).toEqual([]);
    },
  );

  it('caps the history without letting a time run again, also after a restore', async () => {
    const { times, history, backUp, admin } = await start(
      [Interval(40), OncePerCluster()],
      undefined,
      { keepRuns: 3 },
    );
    const backup = await backUp();
    await expect.poll(() => times().length).toBeGreaterThan(5);
    await admin().restore(backup);
    const count = times().length;
    await expect.poll(() => times().length).toBeGreaterThan(count + 3);
    expect(new Set(times()).size).toBe(times().length);
    await expect.poll(history).toHaveLength(3);
  });

  it('records a failure, and goes on', async () => {
    const log = captureLog();
    const { command, history, findings, metrics } = await start(
      [Cron(YEARLY, { timeZone: 'UTC' }), OncePerCluster()],
      () => Promise.reject(new Error('no disk')),
    );
    await command('jobs run', 'Jobs.tick');
    await expect
      .poll(history)
      .toMatchObject([{ outcome: 'failed', detail: 'no disk', manual: true, member: 'n1' }]);
    expect(log).toEqual(['The scheduled job "Jobs.tick" failed: no disk']);
    expect(await findings()).toMatchObject([
      { check: 'schedule', repair: 'To run it now: microctl jobs run Jobs.tick' },
    ]);
    expect(await metrics()).toContain(
      'microcluster_schedule_runs_total{name="Jobs.tick",outcome="failed"} 1',
    );
  });

  it('overlaps as in Nest, unless that is switched off', async () => {
    const finish = deferred();
    const overlapping = await start([Interval(50), OncePerCluster()], () => finish);
    const exclusive = await start([Interval(50), OncePerCluster({ overlap: false })], () => finish);
    const waiting = await start(
      [Cron(YEARLY, { waitForCompletion: true }), OncePerCluster()],
      () => finish,
    );
    await waiting.schedule.runNow('Jobs.tick');
    await expect(waiting.schedule.runNow('Jobs.tick')).rejects.toMatchObject({ code: 'CONFLICT' });
    await expect.poll(() => overlapping.runs.length).toBeGreaterThan(1);
    await expect.poll(exclusive.outcomes).toContain('skipped');
    expect(exclusive.runs).toHaveLength(1);
    finish.resolve();
    await expect.poll(() => exclusive.runs.length).toBeGreaterThan(1);
  });

  it('runs the latest time after an outage, and records the others as one missed entry', async () => {
    captureLog();
    const { schedule, sql, history, times } = await start([
      Interval(86_400_000),
      OncePerCluster({ maxLateMs: 86_400_000 }),
    ]);
    await expect
      .poll(() => sql('UPDATE cluster_schedules SET mark = mark - 200 * 86400000'))
      .toBe(1);
    await schedule.resume('Jobs.tick');
    await expect
      .poll(history)
      .toMatchObject([
        { outcome: 'finished' },
        { outcome: 'missed', detail: expect.stringMatching(/^199 planned times/) },
      ]);
    expect(times()).toHaveLength(1);
  });

  it('leaves the times from just before its start to other members, unless none claims them', async () => {
    captureLog();
    const { schedule, sql, outcomes } = await start([Interval(1_000), OncePerCluster()]);
    const began = performance.now();
    await expect.poll(() => sql('UPDATE cluster_schedules SET mark = mark - 10000')).toBe(1);
    await schedule.resume('Jobs.tick');
    await expect.poll(outcomes).toContain('missed');
    expect(performance.now() - began).toBeGreaterThanOrEqual(2_000);
  });

  it('records the run of a dead member as interrupted, and keeps the jobs of other releases', async () => {
    captureLog();
    const { schedule, sql, command } = await start([Cron(YEARLY), OncePerCluster()]);
    await sql(`INSERT INTO cluster_schedules VALUES ('other', 'every 1 ms', 0, 0)`);
    await sql(
      `INSERT INTO cluster_schedule_runs (name, scheduled_for, outcome, manual, member, lease) VALUES ('other', 1, 'running', 0, 'n9', 99)`,
    );
    await schedule.resume('Jobs.tick');
    await expect
      .poll(() => schedule.runs('other'))
      .toMatchObject([{ outcome: 'interrupted', detail: 'n9 lost its lease' }]);
    expect((await command('jobs list')).rows).toMatchObject([
      {
        name: 'Jobs.tick',
        schedule: '0 0 1 1 * (UTC)',
        state: 'active',
        next: expect.stringContaining('-01-01T00:00:00'),
      },
      { name: 'other', state: 'unknown', next: null },
    ]);
    await expect(command('jobs remove', 'Jobs.tick')).rejects.toThrow('pause it instead');
    await command('jobs remove', 'other');
    await expect(command('jobs history', 'other')).rejects.toThrow('no scheduled job "other"');
  });

  it('reports a crashed run before it starts the next one, which may crash too', async () => {
    const log = captureLog();
    const { schedule, sql, db, events, metrics } = await start(
      [Interval(86_400_000), OncePerCluster({ maxLateMs: 86_400_000 })],
      () => log.push('started'),
    );
    await expect.poll(() => sql('SELECT 1 FROM cluster_schedules')).toHaveLength(1);
    await db.transaction(async () => {
      await sql('UPDATE cluster_schedules SET mark = mark - 86400000');
      await addHistory(sql, 'Jobs.tick', 1, 'running');
    });
    await schedule.resume('Jobs.tick');
    await expect.poll(() => log).toEqual([expect.stringContaining('n9 lost its lease'), 'started']);
    expect(events).toEqual(['run-interrupted']);
    expect(await metrics()).toContain('{name="Jobs.tick",outcome="interrupted"} 1');
  });

  it.each([
    ['obeys', ({ signal }) => untilAborted(signal)],
    ['ignores', () => deferred()],
  ])('reports a run that %s its signal at shutdown once', async (_, handle) => {
    const log = captureLog();
    const { schedule, close, events } = await start(
      [Cron(YEARLY, { disabled: true }), OncePerCluster()],
      handle,
      { shutdownGraceMs: 10 },
    );
    await schedule.runNow('Jobs.tick');
    await close();
    expect(log).toEqual(['The scheduled job "Jobs.tick" was interrupted by the shutdown']);
    expect(events).toEqual(['run-interrupted']);
  });

  it('prunes a long history less often, and deletes the oldest entries in batches', async () => {
    const { schedule, sql } = await start([Cron(YEARLY), OncePerCluster()], undefined, {
      keepRuns: 2_000,
    });
    const size = async () =>
      (await sql('SELECT count(*) AS count, min(id) AS oldest FROM cluster_schedule_runs'))[0];
    await addHistory(sql, 'Jobs.tick', 3_500);
    for (const [count, oldest] of [
      [2_501, 1_001],
      [2_502, 1_001],
      [2_000, 1_504],
    ]) {
      await schedule.runNow('Jobs.tick');
      expect(await size()).toEqual({ count, oldest });
    }
    await sql(`INSERT INTO cluster_schedules VALUES ('other', 'every 1 ms', 0, 0)`);
    await addHistory(sql, 'other', 2_500);
    await schedule.remove('other');
    expect(await size()).toMatchObject({ count: 2_000 });
  });

  it.each(['0 0 30 2 *', new Date(5)])(
    'starts with %s, and reports that it never runs',
    async (time) => {
      const log = captureLog();
      const { findings } = await start([Cron(time), OncePerCluster()]);
      await expect.poll(() => log).toEqual([expect.stringContaining('"Jobs.tick" will never run')]);
      expect(await findings()).toMatchObject([
        { problem: expect.stringContaining('will never run') },
      ]);
    },
  );

  it("warns if Nest's default zone would give other times", async () => {
    vi.stubEnv('TZ', 'Asia/Tokyo');
    onTestFinished(() => void vi.unstubAllEnvs());
    const log = captureLog();
    await start([Cron('*/5 * * * *', { name: 'often' }), OncePerCluster()]);
    await start([Cron(YEARLY, { name: 'explicit', utcOffset: 0 }), OncePerCluster()]);
    await start([Cron('* 9-17 * * *'), OncePerCluster()]);
    await expect.poll(() => log).toEqual([expect.stringContaining('"Jobs.tick" runs in UTC')]);
  });

  it('keeps a run that was taken for dead from committing', async () => {
    captureLog();
    const { schedule, sql, db, runs, outcomes } = await start(
      [Cron(YEARLY), OncePerCluster()],
      ({ signal }) => untilAborted(signal),
    );
    await schedule.runNow('Jobs.tick');
    await sql('DELETE FROM cluster_leases');
    await expect(db.transaction((manager) => runs[0].assertHeld(manager))).rejects.toMatchObject({
      code: 'LEASE_LOST',
    });
    await schedule.resume('Jobs.tick');
    await expect.poll(outcomes).toEqual(['interrupted']);
  });

  it('starts one run if two members claim the same time', async () => {
    const { get, sql, history } = await start([Cron(YEARLY, { disabled: true }), OncePerCluster()]);
    await sql(`INSERT INTO cluster_schedules VALUES ('Jobs.tick', ?, 0, 0)`, [YEARLY]);
    const job = get(ScheduledJobs).byName.get('Jobs.tick');
    const claim = () =>
      get(ScheduleRunner).claim(
        job,
        { lastClaimedTime: 0, periods: [] },
        { time: 1, shouldRun: true },
      );
    await Promise.all([claim(), claim()]);
    expect(await history()).toHaveLength(1);
  });

  it('aborts a run that loses its lease, and does not record it as finished', async () => {
    captureLog();
    const { schedule, get, sql, runs, outcomes, metrics } = await start(
      [Cron(YEARLY), OncePerCluster()],
      ({ signal }) => untilAborted(signal).catch(() => undefined),
    );
    const leases = () => sql('SELECT token FROM cluster_leases');
    for (const count of [1, 2]) {
      await schedule.runNow('Jobs.tick');
      const token = runs[count - 1].fencingToken;
      expect(await leases()).toEqual([{ token }]);
      get(LeaseNotices).announce({ token, reason: 'expired' });
      await expect.poll(leases).toEqual([]);
    }
    await schedule.resume('Jobs.tick');
    await expect.poll(outcomes).toEqual(['interrupted', 'interrupted']);
    expect(await metrics()).not.toContain('outcome="finished"');
  });

  it('does not start a run whose lease has just expired', async () => {
    captureLog();
    const { schedule, get, runs } = await start([Cron(YEARLY), OncePerCluster()]);
    const leases = get(Leases);
    const acquire = leases.acquireInTransaction.bind(leases);
    vi.spyOn(leases, 'acquireInTransaction').mockImplementationOnce(async (...args) => {
      const lease = await acquire(...args);
      lease.end('has expired while the event loop was blocked');
      return lease;
    });
    await schedule.runNow('Jobs.tick');
    expect(runs).toEqual([]);
  });

  it('does not report a run at shutdown that another member has recorded', async () => {
    const log = captureLog();
    const { schedule, sql, close } = await start(
      [Cron(YEARLY, { disabled: true }), OncePerCluster()],
      ({ signal }) => untilAborted(signal),
      { shutdownGraceMs: 10 },
    );
    await schedule.runNow('Jobs.tick');
    await sql(`UPDATE cluster_schedule_runs SET outcome = 'interrupted'`);
    await close();
    expect(log).toEqual([]);
  });

  it('gives every statement a deadline, so that a stalled one cannot stop the schedule', async () => {
    const { db, runs } = await start([Interval(30), OncePerCluster()]);
    const spies = ['run', 'acquire'].map((method) => vi.spyOn(db.driver.engine, method));
    const count = runs.length;
    await expect.poll(() => runs.length).toBeGreaterThan(count + 2);
    const deadlines = spies.flatMap(({ mock }) => mock.calls.map((call) => call.at(-1).deadlineMs));
    expect(deadlines.length).toBeGreaterThan(5);
    expect(deadlines.filter((ms) => !(ms <= 20_000))).toEqual([]);
  });

  it('neither runs nor misses the times of a pause', async () => {
    const { command, sql, times, outcomes } = await start([Interval(30), OncePerCluster()]);
    await command('jobs pause', 'Jobs.tick');
    const pausedAt = Date.now();
    await expect.poll(() => Date.now()).toBeGreaterThan(pausedAt + 150);
    const resumedAt = Date.now();
    expect(await sql('SELECT paused FROM cluster_schedules')).toEqual([{ paused: 1 }]);
    await command('jobs resume', 'Jobs.tick');
    await expect.poll(() => times().at(-1)).toBeGreaterThan(resumedAt);
    expect(times().filter((time) => time > pausedAt && time < resumedAt)).toEqual([]);
    expect(await outcomes()).not.toContain('missed');
  });

  it('reports and repairs a mark that a wrong clock has left in the future', async () => {
    const { db, sql, findings, command, runs } = await start([Interval(30), OncePerCluster()]);
    await expect.poll(() => runs.length).toBeGreaterThan(0);
    await db.transaction(async () => {
      await sql('UPDATE cluster_schedules SET mark = mark + 3600000');
      // An earlier release records no periods, so any time up to the mark may have started.
      await sql('DELETE FROM cluster_schedule_periods');
    });
    expect(await findings()).toMatchObject([
      { repair: expect.stringContaining('microctl jobs reset Jobs.tick') },
    ]);
    const count = runs.length;
    await command('jobs reset', 'Jobs.tick');
    await expect.poll(() => runs.length).toBeGreaterThan(count + 1);
  });

  it('lets a run finish at shutdown, and aborts one that exceeds the grace period', async () => {
    captureLog();
    const { schedule, close, runs } = await start(
      [Cron(YEARLY), OncePerCluster()],
      ({ signal }) => untilAborted(signal),
      { shutdownGraceMs: 10 },
    );
    await schedule.runNow('Jobs.tick');
    await close();
    expect(runs[0].signal.reason).toMatchObject({ code: 'SHUTTING_DOWN' });
  });

  it("honors Nest's name, disabled, initialDelay and module switches", async () => {
    const disabled = await start([
      Cron('* * * * * *', { name: 'named', disabled: true }),
      OncePerCluster(),
    ]);
    const switchedOff = await start([Interval(10), OncePerCluster()], undefined, {
      nest: { intervals: false },
    });
    const delayed = await start([
      Cron('* * * * * *', { initialDelay: 3_600_000 }),
      OncePerCluster(),
    ]);
    const ordinary = await start([Cron('* * * * * *'), OncePerCluster()]);
    await expect.poll(() => ordinary.runs.length).toBeGreaterThan(0);
    expect(await disabled.schedule.list()).toMatchObject([{ name: 'named', state: 'disabled' }]);
    expect([disabled.runs, switchedOff.runs, delayed.runs]).toEqual([[], [], []]);
  });

  it.each([
    [[], 'add either @Cron() or @Interval()'],
    [[Timeout(5)], '@Timeout() counts from the start of one process'],
    [[Cron('61 * * * *')], 'cannot schedule Jobs.tick(): CronPattern'],
    [[Cron(YEARLY, { timeZone: 'Mars/Olympus' })], 'Invalid time zone'],
    [[Interval(0)], 'Invalid interval'],
  ])(
    'keeps the application from starting with an invalid schedule (%#)',
    async (decorators, message) => {
      await expect(start([...decorators, OncePerCluster()])).rejects.toThrow(message);
    },
  );
});
