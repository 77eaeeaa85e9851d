import { mkdtemp, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openFixtureSession } from '../../database/sql/sqlite-session.fixture.js';
import { AuditTable, type AuditRetention } from '../../database/tables/audit-table.js';
import type { AuditRecord } from '../../http/authorization/audit-log.js';
import { AttemptLimit, MAX_ACTORS, MAX_ATTEMPTS } from './attempt-limit.js';
import { MAX_APPENDED } from './audit-file.js';
import { AuditTrail } from './audit-trail.js';
import { toEntry } from './entries.js';
import { LocalEntries, MAX_UNSTORED } from './local-entries.js';

function change(fields: Partial<AuditRecord> = {}, name = 'alice'): AuditRecord {
  return {
    actor: { name, kind: 'session', scopes: ['admin'] },
    action: 'member.remove',
    target: 'c2',
    outcome: 'succeeded',
    detail: undefined,
    source: '10.0.0.9',
    ...fields,
  };
}

/** A real table and a real file. `start()` is a new process of the same member. */
async function member(retention?: AuditRetention) {
  const directory = await mkdtemp(path.join(tmpdir(), 'audit-'));
  const session = await openFixtureSession();
  const table = new AuditTable(session, retention);
  const events: { event: string }[] = [];
  const log = (event: { event: string }) => void events.push(event);
  const logger = { log, warn: log, error: log };
  const database = { hasQuorum: true, losesResponses: 0, commits: 0 };
  const trails: AuditTrail[] = [];
  onTestFinished(async () => {
    for (const trail of trails) await trail.beforeApplicationShutdown();
    await session.close();
    await rm(directory, { recursive: true });
  });
  const requireQuorum = () => {
    if (!database.hasQuorum) throw new Error('no leader');
  };
  const start = async () => {
    const local = new LocalEntries(directory, logger);
    await local.load();
    const trail = new AuditTrail({
      local,
      logger,
      retryMs: 5,
      member: () => 'c1',
      isOpen: () => trails.at(-1) === trail,
      store: async (entries) => {
        requireQuorum();
        await session.transaction(() => table.add(entries));
        database.commits += 1;
        if (database.losesResponses-- > 0) throw new Error('outcome unknown');
      },
      list: async (query) => {
        requireQuorum();
        return table.list(query);
      },
    });
    trails.push(trail);
    trail.deliver();
    const delivered = () => expect.poll(() => local.in('pending'), { interval: 5 }).toEqual([]);
    return { trail, local, delivered };
  };
  const stored = () => table.list({ limit: 1_000 });
  return { ...(await start()), start, stored, database, events, directory, logger };
}

describe('AuditTrail', () => {
  it('logs a change, and replaces its unknown outcome in the table', async () => {
    const { trail, stored, delivered, events } = await member();

    const finish = trail.begin(change({ outcome: 'unknown' }));
    expect(events).toMatchObject([{ event: 'audit-started', actor: 'alice', target: 'c2' }]);
    await delivered();
    const [started] = await stored();
    await finish(change({ detail: 'forced' }));
    await delivered();

    expect(started).toMatchObject({ member: 'c1', kind: 'session', outcome: 'unknown' });
    expect(await stored()).toEqual([{ ...started, outcome: 'succeeded', detail: 'forced' }]);
    expect(events.at(-1)).toMatchObject({ event: 'audit', id: started?.id, outcome: 'succeeded' });
  });

  it('delivers the entries of a process that was killed without a quorum, once', async () => {
    const { trail, start, stored, database } = await member();
    database.hasQuorum = false;
    trail.begin(change({ action: 'backup.restore', outcome: 'unknown' }));
    await trail.record(change());

    const restarted = await start();
    expect(await restarted.trail.read({ limit: 10 })).toMatchObject({
      entries: [{ outcome: 'succeeded' }, { action: 'backup.restore', outcome: 'unknown' }],
      complete: false,
    });
    Object.assign(database, { hasQuorum: true, losesResponses: 1 });
    await restarted.delivered();

    expect((await stored()).map(({ outcome }) => outcome)).toEqual(['succeeded', 'unknown']);
  });

  it('keeps a known outcome if an older file is delivered again', async () => {
    const { trail, local, start, stored, delivered, database, directory } = await member();
    const file = path.join(directory, 'audit.json');
    database.hasQuorum = false;
    const finish = trail.begin(change({ outcome: 'unknown' }));
    await local.save();
    const older = await readFile(file);
    database.hasQuorum = true;
    await finish(change());
    await delivered();
    await local.save();

    await writeFile(file, older);
    await (await start()).delivered();

    expect(await stored()).toMatchObject([{ outcome: 'succeeded' }]);
  });

  it('pages through the table and the undelivered entries, by actor', async () => {
    const { trail, delivered, database } = await member();
    for (const target of ['a', 'b', 'c']) await trail.record(change({ target }));
    await trail.record(change({ target: 'x' }, 'bob'));
    await delivered();
    void trail.record(change({ target: 'd' }));

    const first = await trail.read({ limit: 2, actor: 'alice' });
    await delivered();
    const { commits } = database;
    const second = await trail.read({ limit: 2, actor: 'alice', before: first.next ?? '' });

    expect(first).toMatchObject({ entries: [{ target: 'd' }, { target: 'c' }], complete: true });
    expect(second).toMatchObject({ entries: [{ target: 'b' }, { target: 'a' }], next: null });
    expect(database.commits).toBe(commits);
  });

  it('only counts the attempts of an actor beyond the limit, and still records its changes', async () => {
    const { trail, start, stored, delivered, database, events } = await member();
    const denied = () => trail.record(change({ outcome: 'denied' }));
    await Promise.all(Array.from({ length: MAX_ATTEMPTS }, denied));
    await delivered();
    const before = { commits: database.commits, events: events.length };

    await Promise.all(Array.from({ length: 500 }, denied));
    expect({ commits: database.commits, events: events.length }).toEqual(before);
    await trail.begin(change({ outcome: 'unknown' }))(change({ outcome: 'failed' }));
    expect(events.at(-1)).toMatchObject({ event: 'audit', outcome: 'failed' });
    expect(database.commits).toBe(before.commits);

    await trail.begin(change({ outcome: 'unknown' }))(change({ action: 'finished' }));
    await trail.record(change({ outcome: 'denied' }, 'bob'));
    await delivered();
    trail.begin(change({ action: 'interrupted', outcome: 'unknown' }));
    await trail.beforeApplicationShutdown();
    await (await start()).delivered();

    expect((await stored()).slice(0, 4)).toMatchObject([
      {
        action: 'audit.omit',
        actor: 'alice',
        detail: expect.stringMatching(/1 failed, 500 denied/),
      },
      { action: 'interrupted', outcome: 'unknown' },
      { actor: 'bob', outcome: 'denied' },
      { action: 'finished', outcome: 'succeeded' },
    ]);
  });

  it('applies the limit to attempts that run at the same time', async () => {
    const { trail, stored, delivered } = await member();
    const running = Array.from({ length: 3 * MAX_ATTEMPTS }, () =>
      trail.begin(change({ outcome: 'unknown' })),
    );
    await delivered();
    expect(await stored()).toHaveLength(MAX_ATTEMPTS);

    await Promise.all(running.map((finish) => finish(change({ outcome: 'failed' }))));
    await delivered();

    expect((await stored()).map(({ outcome }) => outcome)).toEqual(
      Array.from({ length: MAX_ATTEMPTS }, () => 'failed'),
    );
  });

  it('limits each outcome separately in the table', async () => {
    const retention = { succeeded: 2, unknown: 2, failed: 2, denied: 2 };
    const { trail, stored, delivered } = await member(retention);

    for (const outcome of ['succeeded', 'denied', 'failed'] as const) {
      for (const target of '123') void trail.record(change({ outcome, target }));
    }
    await delivered();

    expect((await stored()).map(({ outcome, target }) => `${outcome} ${target}`)).toEqual([
      'failed 3',
      'failed 2',
      'denied 3',
      'denied 2',
      'succeeded 3',
      'succeeded 2',
    ]);
  });

  it('starts with a corrupt file, and records a change if the file cannot be written', async () => {
    const { start, stored, events, directory, logger } = await member();
    await writeFile(path.join(directory, 'audit.json'), '[{"entry"');
    const { trail, delivered } = await start();
    await trail.record(change());
    await delivered();
    const unwritable = new LocalEntries(path.join(directory, 'missing'), logger);
    unwritable.put(toEntry(change(), { id: '1', time: '', member: 'c1' }), 'pending');
    await unwritable.save();

    expect(await stored()).toHaveLength(1);
    expect(events.map(({ event }) => event)).toEqual([
      'audit-file-unreadable',
      'audit',
      'audit-file-failed',
    ]);
  });
});

describe('the file', () => {
  async function withEntries(count: number) {
    const started = await member();
    started.database.hasQuorum = false;
    for (let at = 0; at < count; at++)
      await started.trail.begin(change({ outcome: 'unknown' }))(change());
    return { ...started, file: path.join(started.directory, 'audit.json') };
  }

  it('is appended to, and survives a torn append', async () => {
    const { trail, start, file } = await withEntries(2);
    const before = await readFile(file, 'utf8');
    await trail.record(change());
    expect((await readFile(file, 'utf8')).startsWith(`${before}\n`)).toBe(true);

    await truncate(file, before.length + 20);
    await (await start()).trail.record(change({ action: 'after' }));

    const { entries } = await (await start()).trail.read({ limit: 10 });
    expect(entries.map(({ action, outcome }) => `${action} ${outcome}`)).toEqual([
      'after succeeded',
      'member.remove succeeded',
      'member.remove succeeded',
    ]);
  });

  it('is replaced when it has grown, and keeps only the recent entries', async () => {
    const { trail, local, start, delivered, directory } = await member();
    for (let count = 0; count < 6; count++) {
      const detail = 'x'.repeat(1_000);
      await Promise.all(Array.from({ length: 100 }, () => trail.record(change({ detail }))));
      await delivered();
    }
    await local.save();

    expect((await stat(path.join(directory, 'audit.json'))).size).toBeLessThan(2.5 * MAX_APPENDED);
    expect((await start()).local.in('stored', 'pending')).toEqual(local.in('stored'));
  });
});

it('drops the oldest undelivered entry of the same outcome when the file is full', () => {
  const dropped: unknown[] = [];
  const local = new LocalEntries('', { warn: (event) => dropped.push(event), error: () => {} });
  const put = (id: string, outcome: AuditRecord['outcome']) =>
    local.put(toEntry(change({ outcome }), { id, time: '', member: 'c1' }), 'pending');

  put('real', 'succeeded');
  for (let count = 0; count <= MAX_UNSTORED; count += 1) put(String(count), 'denied');

  expect(dropped).toEqual([{ event: 'audit-entry-dropped', id: '0' }]);
  expect(local.in('pending').slice(0, 2)).toMatchObject([{ id: 'real' }, { id: '1' }]);
});

it('gives the actors beyond the limit one allowance together', () => {
  const limit = new AttemptLimit();
  for (let count = 0; count < MAX_ACTORS + MAX_ATTEMPTS; count += 1) {
    limit.count({ name: `user ${count}`, kind: 'application' }, 'recorded');
  }
  const late = { name: 'late', kind: 'application' };

  expect(limit.isReachedBy({ name: 'user 0', kind: 'application' })).toBe(false);
  expect(limit.isReachedBy(late)).toBe(true);
  limit.reset();
  expect(limit.isReachedBy(late)).toBe(false);
});

it('stores each text as one line of bounded length', () => {
  const record = change({ target: 'a\r\nb\0\u001B[2J\u202E\uD800', detail: '😀'.repeat(5_000) });

  const { target, detail } = toEntry(record, { id: '1', time: '', member: 'c1' });

  expect(target).toBe('a  b\uFFFD\uFFFD[2J\uFFFD\uFFFD');
  expect(detail).toBe(`${'😀'.repeat(499)}\uFFFD…`);
});
