import { getEventListeners } from 'node:events';
import { dirname, join } from 'node:path';
import { SqliteEngine } from '@microcluster/dqlite';
import { ClusterBus } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { describe, expect, it, vi } from 'vitest';
import { ChangeLog } from './change-log.js';
import {
  currentCursor,
  Device,
  ids,
  insertDevices,
  reconciling,
  start,
  watch,
} from './changes.fixture.js';
import { ChangeFeed, ClusterChangesModule } from './index.js';

/** Starts a member with a watch that has had its first batch. */
async function watching(options = {}) {
  const member = await start(options);
  const next = watch(member);
  const first = await next();
  return Object.assign(member, { next, first });
}

describe('a watch', () => {
  it('starts with a reset, and then yields the key of each insert, update and delete', async () => {
    const { first, next, db, sql } = await watching();
    expect(first).toEqual({ cursor: expect.any(String), reset: true });

    await db.manager.save(Device, { id: 1 });
    expect(await next()).toEqual({ cursor: expect.any(String), keys: [{ id: 1 }] });
    const pending = next();
    await sql(`UPDATE devices SET status = 'up'`);
    expect(ids(await pending)).toEqual([1]);
    await sql('UPDATE devices SET id = 2');
    expect(ids(await next()).toSorted()).toEqual([1, 2]);
    await sql('DELETE FROM devices');
    expect(ids(await next())).toEqual([2]);
  });

  it('sees a write whatever its conflict policy', async () => {
    const { next, sql } = await watching();
    for (const statement of [
      'INSERT OR IGNORE INTO devices (id) VALUES (1)',
      `UPDATE OR IGNORE devices SET status = 'a'`,
      `UPDATE OR FAIL devices SET status = 'b'`,
      `INSERT INTO devices (id) VALUES (1) ON CONFLICT DO UPDATE SET status = 'c'`,
    ]) {
      await sql(statement);
      expect(ids(await next())).toEqual([1]);
    }
  });

  it.each([
    [{ columns: ['Firmware'] }, [4]],
    [{}, [2, 4]],
  ])('with %j ignores equal values and unwatched columns', async (watched, expected) => {
    const { next, sql } = await watching({ watched });
    await sql(`INSERT INTO devices (id, firmware) VALUES (1, 'a'), (2, 'b'), (3, NULL), (4, 'd')`);
    await next();

    await sql(`UPDATE devices SET firmware = 'a', id = 1 WHERE id = 1`);
    await sql(`UPDATE devices SET status = 'up' WHERE id = 2`);
    await sql('UPDATE devices SET firmware = NULL WHERE id = 3');
    await sql(`UPDATE devices SET firmware = 'D' WHERE id = 4`);

    expect(ids(await next())).toEqual(expected);
  });

  it('is neither woken by a failed write nor by a rollback', async () => {
    const { next, sql, db, get } = await watching();
    const notices = [];
    get(ClusterBus).on('services.changes', (notice) => notices.push(notice));
    await sql('INSERT INTO devices (id) VALUES (1)');
    // A write during the startup can cause an earlier notice.
    const { revision } = await get(ChangeLog).head();
    await expect.poll(() => notices.at(-1)?.revision).toBe(revision);
    notices.length = 0;
    await next();
    const reads = vi.spyOn(get(ChangeLog), 'progressSince');

    await expect(sql('INSERT INTO devices (id) VALUES (2), (1)')).rejects.toThrow('UNIQUE');
    const rolledBack = db.transaction(async () => {
      await sql('INSERT INTO devices (id) VALUES (3)');
      throw new Error('rolled back');
    });
    await expect(rolledBack).rejects.toThrow('rolled back');
    await sql(`INSERT INTO log VALUES ('unwatched')`);
    await expect.poll(() => reads.mock.settledResults[0]?.type).toBe('fulfilled');

    expect(notices).toEqual([]);
    await sql('INSERT INTO devices (id) VALUES (4)');
    expect(ids(await next())).toEqual([4]);
  });

  it('resumes after a cursor, in pages that it reads only on demand', async () => {
    const member = await watching();
    const reads = vi.spyOn(member.get(ChangeLog), 'read');
    await member.sql(insertDevices(1, 2_500));
    expect(reads).not.toHaveBeenCalled();

    const one = await member.next();
    expect(reads).toHaveBeenCalledOnce();
    const next = watch(member, { after: one.cursor });
    const pages = [one, await next(), await next()].map(ids);

    expect(pages.map(({ length }) => length)).toEqual([1_000, 1_000, 500]);
    expect(pages.flat()).toEqual(Array.from({ length: 2_500 }, (_, at) => at + 1));
  });

  it('shares its reads with the other watches of the table', async () => {
    const member = await start();
    const after = await currentCursor(member);
    const watches = Array.from({ length: 50 }, () => watch(member, { after }));
    const round = async (id) => {
      const pending = watches.map((next) => next());
      await member.sql('INSERT INTO devices (id) VALUES (?)', [id]);
      expect((await Promise.all(pending)).map(ids)).toEqual(watches.map(() => [id]));
    };
    await round(1);
    const reads = vi.spyOn(member.get(ChangeLog), 'read');

    await round(2);

    expect(reads.mock.calls.length).toBeLessThan(5);
  });

  it('can be awaited in a startup hook', async () => {
    @Injectable()
    class Cache {
      first;
      constructor(private readonly changes: ChangeFeed) {}
      async onApplicationBootstrap() {
        this.first = (await this.changes.watch(Device).next()).value;
      }
    }
    const imports = [ClusterChangesModule.forRoot(), ClusterChangesModule.forRoot()];
    const { get } = await start({ providers: [Cache], imports });

    expect(get(Cache).first).toMatchObject({ reset: true });
  });
});

describe('a reset', () => {
  it('follows a statement that exceeds the retention, which bounds the log', async () => {
    const member = await watching();
    await member.sql(insertDevices(1, 100_000));
    expect(ids(await watch(member, { after: member.first.cursor })())).toHaveLength(1_000);

    await member.sql('DELETE FROM devices WHERE id = 1');

    expect(ids(await member.next())).toBe('reset');
    expect(await member.sql('SELECT count(*) AS n FROM cluster_changes')).toEqual([{ n: 100_000 }]);
    await member.sql('DELETE FROM devices WHERE id = 2');
    expect(ids(await member.next())).toEqual([2]);
  });

  it('follows a restore, even when the revisions have caught up', async () => {
    const member = await start();
    const backup = await member.backUp();
    await member.admin().restore(backup);
    await member.sql(insertDevices(1, 3));
    const after = await currentCursor(member);
    const running = watch(member, { after })();

    await member.admin().restore(backup);
    expect(ids(await running)).toBe('reset');
    await member.sql(insertDevices(4, 9));

    expect(ids(await watch(member, { after })())).toBe('reset');
  });

  it('follows a cursor of another cluster', async () => {
    const [one, other] = [await start(), await start()];
    await other.sql(insertDevices(1, 9));

    expect(ids(await watch(other, { after: await currentCursor(one) })())).toBe('reset');
  });

  it.each([
    ['the same triggers', true, 'reset'],
    ['no triggers', false, [7]],
  ])('replaces the keys of an import with %s: %s', async (_, hasTriggers, expected) => {
    const member = await watching();
    const file = join(dirname(await member.backUp()), 'devices.db');
    const engine = new SqliteEngine({ file });
    await engine.open();
    await engine.run('CREATE TABLE devices (id INTEGER PRIMARY KEY, firmware TEXT, status TEXT)');
    await engine.run('INSERT INTO devices (id) VALUES (7)');
    const triggers = await member.sql(
      `SELECT sql FROM sqlite_master WHERE type = 'trigger' AND tbl_name = 'devices'`,
    );
    for (const { sql } of hasTriggers ? triggers : []) await engine.run(sql);
    await engine.close();

    await member.admin().importDatabase(file);

    expect(ids(await member.next())).toEqual(expected);
  });

  it('reconciles the rows that the import of a backup removes', async () => {
    const { sql, seen, untilIdle, admin, backUp } = await reconciling();
    const backup = await backUp();
    await sql(insertDevices(1, 2));
    await untilIdle();
    seen.length = 0;

    await admin().importDatabase(backup, { replace: true });

    await expect.poll(() => seen.toSorted()).toEqual([1, 2]);
  });
});

describe('the end of a watch', () => {
  it('is the reason of its signal, and leaves no listener', async () => {
    const member = await start();
    const controller = new AbortController();
    const next = watch(member, { signal: controller.signal });
    await next();
    await member.sql(insertDevices(1, 1));
    await next();
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);

    const pending = next();
    controller.abort(new Error('enough'));

    await expect(pending).rejects.toThrow('enough');
    await expect(watch(member, { signal: controller.signal })()).rejects.toThrow('enough');
  });

  it('is immediate after return()', async () => {
    const iterator = (await start()).get(ChangeFeed).watch(Device);
    await iterator.next();
    const pending = iterator.next();

    await iterator.return();

    expect(await pending).toEqual({ done: true, value: undefined });
  });

  it('is an error at shutdown', async () => {
    const { next, close } = await watching();
    const pending = next().catch((error) => error);

    await close();

    expect(await pending).toMatchObject({ code: 'SHUTTING_DOWN' });
  });

  it('is an error when a trigger is dropped, which the doctor reports', async () => {
    const { next, sql, findings } = await watching({ watched: { columns: ['firmware'] } });
    expect(await findings()).toEqual([]);

    await sql('DROP TRIGGER cluster_changes_devices_delete');
    await sql(insertDevices(1, 1));

    const line = "expand(watchTable('devices', { columns: ['firmware'] })),";
    await expect(next()).rejects.toThrow(line);
    expect(await findings()).toMatchObject([
      {
        check: 'changes',
        severity: 'critical',
        problem: expect.stringContaining('lacks the trigger "cluster_changes_devices_delete"'),
        repair: expect.stringContaining(line),
      },
    ]);
    for (const event of ['insert', 'update', 'key'])
      await sql(`DROP TRIGGER cluster_changes_devices_${event}`);
    expect(await findings()).toMatchObject([{ problem: expect.stringContaining('not watched') }]);
  });

  it('is an error for bad arguments, and in a transaction', async () => {
    const member = await start();
    class Unlisted {
      id = 1;
    }

    for (const after of ['x', '1-2-3', `1-${'9'.repeat(99)}`, 5])
      await expect(watch(member, { after })()).rejects.toThrow("after must be a batch's cursor");
    await expect(watch(member, { cursor: '0-1' })()).rejects.toThrow('Unrecognized key');
    await expect(watch(member, {}, null)()).rejects.toThrow('must be an entity');
    await expect(watch(member, {}, Unlisted)()).rejects.toThrow('watch() uses Unlisted, which');
    await expect(member.db.transaction(watch(member))).rejects.toThrow('Call watch() outside');
    for (const after of ['', '7', null, '0-999999999999999'])
      expect(ids(await watch(member, { after })())).toBe('reset');
  });
});
