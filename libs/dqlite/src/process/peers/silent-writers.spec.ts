/** Tests clients of other members that start a write transaction and then go silent. */
import { setImmediate as turn } from 'node:timers/promises';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { DqliteConnection } from '../../client/index.js';
import { eventually } from '../../native/node.fixture.js';
import { RawClient } from '../../native/raw-client.fixture.js';
import type { TlsIdentity } from '../../node-host.js';
import { timeLimit } from '../../time-limit.js';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { dialTunnel } from '../../transport/dial.js';
import { InProcessNode } from '../in-process-node.js';
import { clusterIdentity, startMember, type Member } from '../member.fixture.js';
import { SILENT_BRIEF_WRITER_MS, SILENT_WRITER_MS } from './silent-writers.js';

describe('a silent client of another member', () => {
  const cluster = clusterIdentity();
  const peer = selfSigned('two');
  let member: Member;
  let writer: RawClient;
  let silent: RawClient;

  async function dial(as: TlsIdentity): Promise<RawClient> {
    const { address } = member;
    const trusted = cluster.certificate;
    const signal = timeLimit(60_000);
    const client = new RawClient(await dialTunnel({ address, identity: as, trusted, signal }));
    await client.openWarm('test');
    return client;
  }

  beforeAll(async () => {
    const own = selfSigned('one');
    member = await startMember(new InProcessNode(), cluster, [own, peer], own);
    writer = new RawClient(await member.host.dialLocal(timeLimit(60_000)));
    await eventually('leadership', async () => (await writer.leader()).address === member.address);
    await writer.openWarm('test');
    // The pinned engine then rejects a blocked write at once.
    await writer.query('PRAGMA microcluster_extensions').catch(() => undefined);
    await writer.exec('CREATE TABLE t (a)');
  });
  afterAll(async () => {
    writer.close();
    await member.close();
  });
  beforeEach(async () => {
    silent = await dial(peer);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  });
  afterEach(() => {
    vi.useRealTimers();
    silent.close();
  });

  /** Retries a write. The node rolls back a transaction shortly after its client has disconnected. */
  async function writes(): Promise<void> {
    while (!(await writer.exec('INSERT INTO t VALUES (0)').catch(() => undefined))) await turn();
  }

  it.each([
    ['an immediate transaction', ['BEGIN IMMEDIATE']],
    ['a deferred transaction that has written', ['BEGIN', 'INSERT INTO t VALUES (1)']],
    ['a transaction that begins with a comment', ['/* job */ BEGIN IMMEDIATE']],
    ['a write after a long comment', ['BEGIN', `/*${' '.repeat(50)}*/ INSERT INTO t VALUES (1)`]],
    ['a transaction that has set a stored pragma', ['BEGIN', 'PRAGMA user_version = 1']],
    [
      'a transaction that rolled back to a savepoint',
      ['BEGIN IMMEDIATE', 'SAVEPOINT a', 'ROLLBACK TRANSACTION TO SAVEPOINT a'],
    ],
  ])('loses %s, which unblocks other writers', async (_, statements) => {
    for (const sql of statements) await silent.exec(sql);
    await expect(writer.exec('INSERT INTO t VALUES (2)')).rejects.toThrow('database is locked');
    vi.advanceTimersByTime(SILENT_WRITER_MS - 1);
    await expect(writer.exec('INSERT INTO t VALUES (2)')).rejects.toThrow('database is locked');

    vi.advanceTimersByTime(1);

    await writes();
    await silent.ended;
  });

  it('loses a brief transaction much sooner', async () => {
    await silent.exec('BEGIN IMMEDIATE TRANSACTION brief');
    await Promise.all([1, 2, 3].map((a) => silent.exec(`INSERT INTO t VALUES (${a})`)));

    vi.advanceTimersByTime(SILENT_BRIEF_WRITER_MS);

    await writes();
    await expect(silent.ended).resolves.toBeUndefined();
  });

  describe('that has waited for the write lock', () => {
    async function waitForLock(begin: () => Promise<unknown>): Promise<void> {
      await writer.exec('BEGIN IMMEDIATE');
      const granted = begin();
      // A connection through the same listener takes longer than the request above.
      (await dial(peer)).close();
      await writer.exec('COMMIT');
      await granted;
    }

    it('loses the lock much sooner if it does not confirm it', async () => {
      await silent.query('PRAGMA microcluster_extensions');
      await waitForLock(() => silent.exec('BEGIN IMMEDIATE'));

      vi.advanceTimersByTime(SILENT_BRIEF_WRITER_MS);

      await writes();
      await expect(silent.ended).resolves.toBeUndefined();
    });

    it('keeps the lock if it is our client, which confirms it without a statement', async () => {
      const { address } = member;
      const connection = await DqliteConnection.connect({
        address,
        dial: (_, signal) =>
          dialTunnel({ address, identity: peer, trusted: cluster.certificate, signal }),
      });
      onTestFinished(() => connection.close());
      await connection.open('test');
      await connection.identifyEngine({});
      await waitForLock(() => connection.exec('BEGIN IMMEDIATE'));
      (await dial(peer)).close();

      vi.advanceTimersByTime(2 * SILENT_BRIEF_WRITER_MS);

      await connection.exec('INSERT INTO t VALUES (9)');
      await connection.exec('COMMIT');
      expect(await writer.integer('SELECT count(*) FROM t WHERE a = 9')).toBe(1n);
    });
  });

  it('keeps a brief transaction while one of its pipelined statements runs', async () => {
    await silent.exec('BEGIN IMMEDIATE TRANSACTION brief');
    const quick = silent.exec('INSERT INTO t VALUES (8)');
    const slow =
      silent.exec(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000000)
      INSERT INTO t SELECT 8 FROM n WHERE i = 2000000`);
    await quick;

    vi.advanceTimersByTime(SILENT_BRIEF_WRITER_MS);

    await slow;
    await silent.exec('COMMIT');
    expect(await writer.integer('SELECT count(*) FROM t WHERE a = 8')).toBe(2n);
  });

  it('keeps a transaction in which it sends occasional statements', async () => {
    await silent.exec('BEGIN IMMEDIATE');
    for (let i = 0; i < 3; i += 1) {
      vi.advanceTimersByTime(SILENT_WRITER_MS - 1);
      await silent.query('SELECT 1');
    }
    await silent.exec('INSERT INTO t VALUES (7)');
    await silent.exec('COMMIT');

    expect(await writer.integer('SELECT count(*) FROM t WHERE a = 7')).toBe(1n);
  });

  it.each([
    ['no transaction', []],
    ['a read transaction', ['BEGIN', 'SELECT count(*) FROM t']],
    ['savepoints in a read transaction', ['BEGIN', 'SAVEPOINT a', 'SELECT 1', 'ROLLBACK TO a']],
    ['a committed transaction', ['BEGIN IMMEDIATE', 'COMMIT']],
    ['a commit with a comment', ['BEGIN IMMEDIATE', '/* job */ COMMIT -- to disk']],
    ['a rolled-back transaction', ['BEGIN', 'INSERT INTO t VALUES (1)', 'rollback']],
  ])('stays connected with %s', async (_, statements) => {
    for (const sql of statements)
      await (sql.startsWith('SELECT') ? silent.query(sql) : silent.exec(sql));

    vi.advanceTimersByTime(10 * SILENT_WRITER_MS);

    await expect(silent.leader()).resolves.toMatchObject({ address: member.address });
  });
});
