import { ClusterBus } from '@microcluster/nest';
import { describe, expect, it, vi } from 'vitest';
import { ClusterQueueModule } from '../queue/index.js';
import { captureLog, deferred, untilAborted } from '../services.fixture.js';
import { ChangeLog } from './change-log.js';
import {
  CREATE_DEVICES,
  Device,
  insertDevices,
  NAME,
  provider,
  reconciling,
  start,
  statements,
  withDevices,
} from './changes.fixture.js';
import { ClusterChangesModule, OnChange, Reconcile, watchTable } from './index.js';
import { ReconcilerJobs } from './reconciler-jobs.js';

describe('@Reconcile()', () => {
  it('runs for existing rows at the first start, and for each changed row', async () => {
    const { seen, sql, untilIdle } = await reconciling(undefined, {}, withDevices(2));
    await expect.poll(() => seen).toEqual([1, 2]);
    await untilIdle();

    await sql('INSERT INTO devices (id) VALUES (3)');
    await sql('DELETE FROM devices WHERE id = 1');

    await expect.poll(() => seen).toEqual([1, 2, 3, 1]);
  });

  it('runs once more, and not at the same time, for changes during a run', async () => {
    const release = deferred();
    const { seen, sql, queue, untilIdle } = await reconciling(
      ({ key }) => key.id === 1 && release,
      { concurrency: 9 },
    );
    await untilIdle();
    await sql(insertDevices(1, 1));
    await expect.poll(() => seen).toEqual([1]);

    for (const status of ['a', 'b', 'c']) await sql('UPDATE devices SET status = ?', [status]);
    await sql(insertDevices(2, 2));
    await expect.poll(() => seen).toEqual([1, 2]);
    expect(await queue.list(NAME, { state: 'waiting' })).toHaveLength(1);
    release.resolve();

    await untilIdle();
    expect(seen).toEqual([1, 2, 1]);
  });

  it('is not run again by its own write of an equal value', async () => {
    const member = await reconciling(({ key, assertHeld }) =>
      member.db.transaction(async (manager) => {
        await assertHeld();
        await manager.update(Device, key, { status: 'done' });
      }),
    );
    await member.untilIdle();

    for (const id of [1, 2]) {
      await member.sql(insertDevices(id, id));
      await expect.poll(() => member.seen.filter((it) => it === id)).toHaveLength(2);
      await member.untilIdle();
    }

    expect(member.seen).toEqual([1, 1, 2, 2]);
  });

  it('retries a row until it succeeds, and the doctor reports it despite resyncs', async () => {
    const log = captureLog();
    let isBroken = true;
    const { sql, findings, queue, seen } = await reconciling(
      ({ key }) => isBroken && key.id > 1 && Promise.reject(new Error('no route')),
      { resyncMs: 100 },
      withDevices(3),
    );

    await expect
      .poll(async () => {
        for (const { id } of await queue.list(NAME, { state: 'delayed' }))
          await queue.runNow(id).catch(() => undefined);
        return findings();
      })
      .toMatchObject([
        {
          check: 'changes',
          problem: expect.stringMatching(/failing for the row [23] and 1 more: no route$/),
          repair: expect.stringContaining(`microctl queue list ${NAME} --state delayed`),
        },
      ]);
    expect(log[0]).toMatch(/^Attempt 1 at the job "reconcile:devices:Handler.run"/);
    await expect.poll(() => seen.filter((id) => id === 1).length).toBeGreaterThan(2);

    isBroken = false;
    await sql(`UPDATE devices SET status = 'fixed'`);
    await expect.poll(findings).toEqual([]);
  });

  it('lists a large table in pages that wait for the queue, and runs a change first', async () => {
    const release = deferred();
    const { seen, sql, queue } = await reconciling(
      () => release,
      { concurrency: 500 },
      withDevices(8_500),
    );
    const waiting = async () => (await queue.summaries())[0].waiting;
    await expect.poll(waiting).toBeGreaterThan(5_000);
    await sql(`UPDATE devices SET status = 'urgent' WHERE id = 8500`);
    await expect.poll(() => queue.list(NAME, { limit: 1 })).toMatchObject([{ uniqueKey: '8500' }]);
    expect(await waiting()).toBeLessThan(6_002);

    release.resolve();

    await expect.poll(() => new Set(seen).size).toBe(8_500);
    expect(seen.indexOf(8_500)).toBeLessThanOrEqual(500);
  });

  it('runs for all rows after a restore, and for a row that is deleted right after it', async () => {
    const member = await reconciling(undefined, {}, withDevices(2));
    await member.untilIdle();
    const backup = await member.backUp();
    const blocked = deferred();
    const jobs = member.get(ReconcilerJobs);
    const addDue = jobs.addDue.bind(jobs);
    vi.spyOn(jobs, 'addDue').mockImplementation((it) => blocked.then(() => addDue(it)));
    member.seen.length = 0;

    await member.admin().restore(backup);
    await member.sql('DELETE FROM devices WHERE id = 2');
    blocked.resolve();

    await expect.poll(() => member.seen.toSorted()).toEqual([1, 2]);
  });

  it('uses the options of the queue, and can be paused with its commands', async () => {
    const imports = [
      ClusterChangesModule.forRoot(),
      ClusterQueueModule.forRoot({ keepCompleted: 0 }),
    ];
    const member = await reconciling(undefined, { name: 'flash' }, { imports });
    await member.untilIdle();

    await member.command('queue pause', 'reconcile:devices:flash');
    await member.sql(insertDevices(1, 1));
    await expect.poll(() => member.queue.summaries()).toMatchObject([{ waiting: 1 }]);
    await member.command('queue resume', 'reconcile:devices:flash');

    await expect.poll(() => member.sql('SELECT id FROM cluster_jobs')).toEqual([]);
    expect(member.seen).toEqual([1]);
  });

  it('writes nothing while nothing changes', async () => {
    const { get, db, untilIdle } = await reconciling();
    await untilIdle();
    const reads = vi.spyOn(get(ChangeLog), 'read');
    const sent = [];
    db.logger.logQuery = (text) => sent.push(text);

    await expect
      .poll(() => {
        get(ClusterBus).emit('services.changes', {
          epoch: 0,
          revision: 0,
          sources: null,
          pauseMs: 0,
          reconcilers: [],
        });
        return reads.mock.calls.length;
      })
      .toBeGreaterThan(2);

    expect(sent.filter((text) => !text.startsWith('SELECT'))).toEqual([]);
  });
});

describe('@OnChange()', () => {
  it('runs at startup, and once for all changes during a run', async () => {
    const runs = [];
    const handler = provider(OnChange([Device]), () => runs[runs.push(deferred()) - 1]);
    const { sql, get } = await start({ providers: [handler] });
    await expect.poll(() => runs).toHaveLength(1);

    await sql(insertDevices(1, 2_500));
    await sql('DELETE FROM devices');
    expect(runs).toHaveLength(1);
    runs[0].resolve();
    await expect.poll(() => runs).toHaveLength(2);
    const reads = vi.spyOn(get(ChangeLog), 'read');
    runs[1].resolve();

    await expect
      .poll(() => {
        get(ClusterBus).emit('services.changes', {
          epoch: 0,
          revision: 0,
          sources: null,
          pauseMs: 0,
          reconcilers: [],
        });
        return reads.mock.calls.length;
      })
      .toBeGreaterThan(1);
    expect(runs).toHaveLength(2);
  });

  it('is retried after a failure, which the doctor reports if it lasts', async () => {
    const log = captureLog();
    let [runs, isBroken] = [0, true];
    const handler = provider(OnChange(Device), () => {
      runs += 1;
      if (isBroken) throw new Error('disk full');
    });
    const { sql, findings } = await start({ providers: [handler] });
    await expect.poll(() => runs).toBeGreaterThan(1);
    expect(log[0]).toBe('Handler.run() has failed, and is retried: disk full');

    await expect
      .poll(() => sql('INSERT INTO devices DEFAULT VALUES').then(findings))
      .toMatchObject([{ problem: 'Handler.run() keeps failing after a change: disk full' }]);
    isBroken = false;
    await sql('DELETE FROM devices');

    await expect.poll(findings).toEqual([]);
  });

  it('finishes its run at shutdown', async () => {
    const [started, release] = [deferred(), deferred()];
    const handler = provider(OnChange(Device), async ({ signal }) => {
      started.resolve();
      await Promise.race([release, untilAborted(signal)]);
      results.push(await member.sql('SELECT 1 AS one'));
    });
    const results = [];
    const member = await start({ providers: [handler] });
    await started;

    const closing = member.close();
    release.resolve();
    await closing;

    expect(results).toEqual([[{ one: 1 }]]);
  });
});

describe.each([
  ['Reconcile', Reconcile],
  ['OnChange', OnChange],
])('the start of an application with @%s() fails', (name, decorator) => {
  const runs = [];
  const providers = [provider(decorator(Device), (context) => runs.push(context))];

  it('with the line to add if the table is not watched', async () => {
    captureLog();
    await expect(start({ providers, migrations: [CREATE_DEVICES] })).rejects.toThrow(
      /Handler.run\(\) needs the changes .* to the migrations: expand\(watchTable\('devices', { columns: \['firmware', 'status'\] }\)\),/,
    );
    expect(runs).toEqual([]);
  });

  it('if the entity has another primary key than the table', async () => {
    captureLog();
    const create = statements('CREATE TABLE devices (id, firmware PRIMARY KEY, status)');
    await expect(start({ providers, migrations: [create, watchTable('devices')] })).rejects.toThrow(
      'has the primary key (firmware), but Device has (id)',
    );
  });

  it('without the entity or the module', async () => {
    await expect(start({ providers, entities: [] })).rejects.toThrow('Handler.run() uses Device');
    await expect(start({ providers, imports: [] })).rejects.toThrow(
      `ClusterChangesModule.forRoot(), which @${name}() needs`,
    );
    expect(() => decorator(undefined)).toThrow('look for a circular import');
  });
});

it('keeps an application that configures the queue twice from starting', async () => {
  const imports = [ClusterQueueModule.forRoot(), ClusterQueueModule.forRoot()];
  await expect(start({ imports })).rejects.toThrow('Call forRoot() of its module only once');
});
