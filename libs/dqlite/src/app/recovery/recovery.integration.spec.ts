/** Tests recovery after a loss of quorum, with real nodes and their files. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isDqliteError } from '../../errors/index.js';
import { listRaftFiles, segmentsOf } from '../../native/raft-files.js';
import { DqliteProcess } from '../../process/dqlite-process.js';
import { timeLimit } from '../../time-limit.js';
import type { NodeInfo } from '../../values.js';
import { eventually, TestCluster, type TestMember } from '../app.fixture.js';
import { skimSegment } from '../../native/segment.js';
import { adoptRecovered } from './adoption.js';
import { comparePositions, describeLastEntry } from '../../native/last-entry.js';
import { hasEntriesMissingFrom, readLogHistory } from './log-history.js';
import { rewriteMembership } from './membership-rewrite.js';

const codeOf = (error: unknown): string => (isDqliteError(error) ? error.code : String(error));

async function closedCluster(cluster: TestCluster): Promise<TestMember[]> {
  const [first] = cluster.members;
  await first?.app.client('test').exec('CREATE TABLE t AS SELECT 42 AS v');
  await Promise.all(cluster.members.map(({ app }) => app.close()));
  return [...cluster.members];
}

const record = ({ app, address }: TestMember, role: NodeInfo['role']): NodeInfo => ({
  id: app.id,
  address,
  role,
});

describe('rewriting the membership', () => {
  it('lets a single survivor of three continue with all data', async () => {
    await using cluster = await TestCluster.of(3);
    const members = await closedCluster(cluster);
    const [survivor] = members;
    if (survivor === undefined) throw new Error('no members');

    await rewriteMembership({
      directory: survivor.directory,
      host: new DqliteProcess(),
      members: [record(survivor, 'voter')],
    });
    const { app } = await cluster.open(survivor.address, survivor.directory);
    await app.ready(timeLimit(60_000));

    expect(await app.members()).toEqual([record(survivor, 'voter')]);
    expect((await app.client('test').query('SELECT v FROM t')).rows).toEqual([[42]]);
    await app.client('test').exec('INSERT INTO t VALUES (43)');
  });

  it('lets two survivors continue with the newest data, even with a new address', async () => {
    await using cluster = await TestCluster.of(3);
    const [first, second] = await closedCluster(cluster);
    if (first === undefined || second === undefined) throw new Error('no members');
    const isSecondNewer = hasEntriesMissingFrom(
      await readLogHistory(second.directory),
      await readLogHistory(first.directory),
    );
    const [source, other] = isSecondNewer ? [second, first] : [first, second];
    const spare = await TestCluster.of(1);
    const moved = { ...record(other, 'voter'), address: spare.members[0]?.address ?? '' };
    await spare[Symbol.asyncDispose]();
    const list = [record(source, 'voter'), moved];

    await rewriteMembership({
      directory: source.directory,
      host: new DqliteProcess(),
      members: list,
    });
    await adoptRecovered({ source: source.directory, directory: other.directory, members: list });
    const apps = await Promise.all([
      cluster.open(source.address, source.directory),
      cluster.open(moved.address, other.directory),
    ]);

    await Promise.all(apps.map(({ app }) => app.ready(timeLimit(60_000))));
    const rows = await apps[1]?.app.client('test').query('SELECT v FROM t');
    expect(rows?.rows).toEqual([[42]]);
  });

  it('rejects invalid member lists, and changes nothing', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    const self = record(only, 'voter');
    const attempt = (members: NodeInfo[]): Promise<string> =>
      rewriteMembership({ directory: only.directory, host: new DqliteProcess(), members }).then(
        () => 'done',
        codeOf,
      );

    expect(await attempt([])).toBe('MISUSE');
    expect(await attempt([{ ...self, role: 'spare' }])).toBe('MISUSE');
    expect(await attempt([self, self])).toBe('MISUSE');
    expect(await attempt([self, { ...self, id: 7n }])).toBe('MISUSE');
    expect(await attempt([{ ...self, id: 7n }])).toBe('MISUSE');
    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));
  });

  it('that was interrupted keeps the node from starting until it is repeated', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    writeFileSync(join(only.directory, 'recovering'), '');

    expect(await cluster.open(only.address, only.directory).catch(codeOf)).toBe('STATE_FILES');

    const members = [record(only, 'voter')];
    await rewriteMembership({ directory: only.directory, host: new DqliteProcess(), members });
    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));
  });

  it('that is rejected because the node is running does not keep it from restarting', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');
    const members = [record(only, 'voter')];
    const attempt = (host: DqliteProcess): Promise<string> =>
      rewriteMembership({ directory: only.directory, host, members }).then(() => 'done', codeOf);

    expect(await attempt(new DqliteProcess())).toBe('DIRECTORY_LOCKED');
    expect(await attempt(only.host)).toBe('NODE_STATE');

    await only.app.close();
    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));
  });

  it('that lacks the library does not keep the node from starting once it is installed', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');

    expect(await rewriteWithoutLibrary(only)).toBe('LIBRARY_MISSING');

    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));
  });

  it('that was interrupted must still be repeated after a rejected attempt', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    writeFileSync(join(only.directory, 'recovering'), '');

    expect(await rewriteWithoutLibrary(only)).toBe('LIBRARY_MISSING');

    expect(await cluster.open(only.address, only.directory).catch(codeOf)).toBe('STATE_FILES');
  });
});

/** The error code of a rewrite on a machine without libdqlite. */
async function rewriteWithoutLibrary(member: TestMember): Promise<string> {
  process.env['MICROCLUSTER_LIBDQLITE'] = '/nonexistent/libdqlite.so';
  try {
    const { directory } = member;
    const members = [record(member, 'voter')];
    await rewriteMembership({ directory, host: new DqliteProcess(), members });
    return 'done';
  } catch (error) {
    return codeOf(error);
  } finally {
    delete process.env['MICROCLUSTER_LIBDQLITE'];
  }
}

describe('adopting recovered data', () => {
  it('rejects a source that lacks entries of the survivor, unless discardNewerData is set', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    const { directory } = only;
    const source = cluster.directory();
    await cp(directory, source, { recursive: true });
    const { app } = await cluster.open(only.address, directory);
    await app.ready(timeLimit(60_000));
    await app.client('test').exec('INSERT INTO t VALUES (43)');
    await app.close();
    const members = [record(only, 'voter')];
    await rewriteMembership({ directory: source, host: new DqliteProcess(), members });
    const before = await readLogHistory(directory);

    await expect(adoptRecovered({ source, directory, members })).rejects.toThrow(
      `recover from ${directory} instead, or set discardNewerData`,
    );
    expect(await readLogHistory(directory)).toEqual(before);

    await adoptRecovered({ source, directory, members, discardNewerData: true });
    expect(await readLogHistory(directory)).toEqual(await readLogHistory(source));
  });

  it('resumes at the next start if it was interrupted between two files', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    const staging = join(only.directory, 'recovered');
    mkdirSync(staging);
    const [moved, ...waiting] = await listRaftFiles(only.directory);
    if (moved === undefined) throw new Error('no files');
    for (const name of waiting) {
      await rename(join(only.directory, name), join(staging, name));
    }
    writeFileSync(
      join(staging, 'complete.yaml'),
      readFileSync(join(only.directory, 'cluster.yaml')),
    );
    writeFileSync(join(staging, 'cleared'), '');

    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));

    expect((await app.client('test').query('SELECT v FROM t')).rows).toEqual([[42]]);
  });

  it('drops data that was not staged completely', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    mkdirSync(join(only.directory, 'recovered'));
    writeFileSync(join(only.directory, 'recovered', 'metadata1'), 'half');

    const { app } = await cluster.open(only.address, only.directory);
    await app.ready(timeLimit(60_000));

    expect((await app.client('test').query('SELECT v FROM t')).rows).toEqual([[42]]);
  });
});

describe('the last entry', () => {
  it('advances with each write, in a running or stopped node, with and without snapshots', async () => {
    await using cluster = await TestCluster.of(1, { snapshot: { threshold: 32, trailing: 32 } });
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');
    const db = only.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');
    const before = await describeLastEntry(only.directory);
    for (let v = 0; v < 100; v += 1) await db.exec('INSERT INTO t VALUES (?)', [v]);

    const running = await describeLastEntry(only.directory);
    await eventually('a snapshot was taken', async () =>
      (await listRaftFiles(only.directory)).some((name) => name.startsWith('snapshot-')),
    );
    await only.app.close();
    const stopped = await describeLastEntry(only.directory);

    if (before === undefined || running === undefined) throw new Error('no entries');
    expect(running.index - before.index).toBeGreaterThanOrEqual(100n);
    expect(stopped).toEqual(running);
  });

  it('precedes a torn batch', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = await closedCluster(cluster);
    if (only === undefined) throw new Error('no member');
    const whole = await describeLastEntry(only.directory);
    expect(await describeLastEntry(only.directory, skimSegment)).toEqual(whole);
    const copy = cluster.directory();
    await cp(only.directory, copy, { recursive: true });
    const last = segmentsOf(await listRaftFiles(copy)).at(-1);
    if (last === undefined || whole === undefined) throw new Error('no segments');
    const content = readFileSync(join(copy, last.name));
    // Simulate a crash: an open segment whose last bytes were not written.

    await rm(join(copy, last.name));
    writeFileSync(join(copy, 'open-9'), content.subarray(0, content.length - 8));

    const torn = await describeLastEntry(copy);
    expect(await describeLastEntry(copy, skimSegment)).toEqual(torn);

    expect(torn && comparePositions(torn, whole)).toBe(-1);
  });

  it('is unknown in an empty directory', async () => {
    await using cluster = new TestCluster();
    expect(await describeLastEntry(cluster.directory())).toBeUndefined();
  });
});
