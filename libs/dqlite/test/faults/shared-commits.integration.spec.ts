/** Transactions that run while the commits of earlier ones are waiting for Raft (docs/explanation/shared-commits.md). */
import { AsyncLocalStorage } from 'node:async_hooks';
import { EntitySchema, type EntitySubscriberInterface } from 'typeorm';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../src/native/node.fixture.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import {
  clientOf,
  ENDLESS_QUERY,
  keepAfterTest,
  leaderAmong,
  relayedVoters,
  type RelayedVoter,
} from './relayed-voters.fixture.js';
import {
  afterCallback,
  dataSourceOn,
  holdReplication,
  insert,
  observed,
  signal,
  values,
} from './shared-commits.fixture.js';

const Row = new EntitySchema<{ a: string }>({
  name: 't',
  columns: { a: { type: 'text', primary: true } },
});
const SHARED = { sharedCommit: true };
/** By default, a read and the start of a query runner's transaction wait for the quorum, which these tests cut off. */
const UNCONFIRMED = { consistency: 'leader' } as const;
const leadersValues = (source: DqliteDataSource) =>
  source.withOptions(UNCONFIRMED, () => values(source));
const failedWith = (code: string) => ({ driverError: expect.objectContaining({ code }) });

describe('while a commit is waiting for the quorum', () => {
  let leader: RelayedVoter;
  let stop: () => Promise<void>;
  let one: DqliteDataSource;
  let other: DqliteDataSource;

  beforeAll(async () => {
    [leader] = await relayedVoters(2_000);
    await clientOf([leader]).exec(`CREATE UNIQUE INDEX unique_a ON t (a);
      CREATE TABLE child (a REFERENCES t (a) DEFERRABLE INITIALLY DEFERRED)`);
    stop = keepAfterTest();
  });
  afterAll(() => stop());
  beforeEach(async () => {
    one = await dataSourceOn([leader], { ...SHARED, entities: [Row] });
    other = await dataSourceOn([leader], SHARED);
    await one.query('DELETE FROM child');
    await one.query('DELETE FROM t');
  });

  it('runs the transactions of all members, and neither acknowledges nor shows any of them', async () => {
    const release = holdReplication(leader);
    const calls = [
      await afterCallback(one, insert(1)),
      await afterCallback(other, insert(2)),
      await afterCallback(one, insert(3)),
      await afterCallback(other, values),
    ];

    expect(await leadersValues(one)).toEqual([]);
    expect(await other.withOptions(UNCONFIRMED, () => other.readTransaction(values))).toEqual([]);
    expect(calls.filter(({ isSettled }) => isSettled)).toEqual([]);
    release();
    expect(await Promise.all(calls.map(({ outcome }) => outcome))).toEqual([1, 2, 3, [1, 2, 3]]);
    expect(await values(other)).toEqual([1, 2, 3]);
  });

  it('replicates only the latest version of a page that several transactions have changed', async () => {
    const release = holdReplication(leader);
    const calls = [await afterCallback(one, insert(0))];
    for (let i = 1; i <= 10; i += 1) calls.push(await afterCallback(one, insert(i)));
    await afterCallback(other, values);
    const before = leader.links.reduce((sum, { sentBytes }) => sum + sentBytes, 0);

    release();
    await Promise.all(calls.map(({ outcome }) => outcome));

    // Each transaction changes two pages. Each of two followers gets them once.
    const sent = leader.links.reduce((sum, { sentBytes }) => sum + sentBytes, 0) - before;
    expect(sent).toBeGreaterThan(2 * 4096);
    expect(sent).toBeLessThan(10 * 2 * 4096);
  });

  it.each([
    ['a deferred constraint', "INSERT INTO child VALUES ('missing')"],
    ['ON CONFLICT ROLLBACK', 'INSERT OR ROLLBACK INTO t (a) VALUES (1)'],
    ['a duplicate key', 'INSERT INTO t (a) VALUES (1)'],
  ])('fails only the transaction with %s', async (_, sql) => {
    const release = holdReplication(leader);
    const first = await afterCallback(one, insert(1));
    const inserted = signal();
    const failing = observed(
      one.transaction(async (manager) => {
        await insert(2)(manager);
        inserted.resolve();
        await manager.query(sql);
      }),
    );
    const last = one.transaction(insert(3));
    await inserted.promise;
    await leadersValues(other);

    expect(failing.isSettled).toBe(false);
    release();
    expect(await failing.outcome).toMatchObject(failedWith('CONSTRAINT'));
    expect([await first.outcome, await last]).toEqual([1, 3]);
    expect(await values(other)).toEqual([1, 3]);
  });

  it('lets a transaction continue after a deferred constraint has failed its commit', async () => {
    const runner = one.createQueryRunner();
    await one.withOptions({ sharedCommit: true }, () => runner.startTransaction());
    await runner.query('INSERT INTO child VALUES (1)');
    const next = one.transaction(insert(2));

    await expect(runner.commitTransaction()).rejects.toMatchObject(failedWith('CONSTRAINT'));
    await insert(1)(runner.manager);
    await runner.commitTransaction();
    await runner.release();

    await next;
    expect(await values(other)).toEqual([1, 2]);
  });

  it("holds back a callback's error until what it has read is committed", async () => {
    const release = holdReplication(leader);
    await afterCallback(one, insert(1));
    const error = new Error('already there');
    const failing = await afterCallback(one, () => Promise.reject(error));
    await afterCallback(other, insert(2));

    expect(failing.isSettled).toBe(false);
    release();
    expect(await failing.outcome).toBe(error);
  });

  it("replaces a callback's unconfirmed error even if a database error is its cause", async () => {
    const release = holdReplication(leader);
    const earlier = await afterCallback(one, insert(1));

    const failing = observed(
      one.transaction(async (manager) => {
        const seen = await values(manager);
        await one
          .withOptions({ deadlineMs: 100 }, () => manager.query(ENDLESS_QUERY))
          .catch((cause: unknown) => {
            throw new Error(`found ${seen.join()}`, { cause });
          });
      }),
    );
    const outcome = await failing.outcome;
    release();
    await earlier.outcome;

    expect(outcome).toMatchObject(failedWith('READS_UNCONFIRMED'));
  });

  it('does not report a transaction as rolled back after its commit has timed out', async () => {
    const release = holdReplication(leader);
    await afterCallback(one, insert(1));
    const runner = one.createQueryRunner();
    await one.withOptions({ ...SHARED, ...UNCONFIRMED }, () => runner.startTransaction());
    await insert(2)(runner.manager);

    const commit = await observed(
      one.withOptions({ deadlineMs: 200 }, () => runner.commitTransaction()),
    ).outcome;
    const rollback = await observed(runner.rollbackTransaction()).outcome;
    await runner.release();
    release();

    expect(await other.transaction(values)).toEqual([1, 2]);
    expect(commit).toMatchObject(failedWith('OUTCOME_UNKNOWN'));
    expect(rollback).toBeUndefined();
  });

  it('gives a callback the result of an earlier transaction', async () => {
    const release = holdReplication(leader);
    await afterCallback(one, insert(1));
    const earlier = await afterCallback(one, insert(2));

    await one.transaction(async (manager) => {
      await insert(3)(manager);
      release();
      await insert(10 * Number(await earlier.outcome))(manager);
      expect(await other.readTransaction(values)).toEqual([1, 2]);
    });

    expect(await values(other)).toEqual([1, 2, 3, 20]);
  });

  it.each([
    ['during an endless statement', true],
    ['after a later transaction has lost its connection', false],
  ])('acknowledges earlier transactions %s', async (_, isStillRunning) => {
    const release = holdReplication(leader);
    const earlier = [await afterCallback(one, insert(1)), await afterCallback(one, insert(2))];
    const [abort, started] = [new AbortController(), signal()];
    const slow = observed(
      one.withOptions({ signal: abort.signal }, () =>
        one.transaction(async (manager) => {
          await insert(3)(manager);
          started.resolve();
          await manager.query(ENDLESS_QUERY);
        }),
      ),
    );
    await started.promise;
    await leadersValues(other);
    if (!isStillRunning) {
      abort.abort();
      await slow.outcome;
    }

    release();
    const results = await Promise.all(earlier.map(({ outcome }) => outcome));
    abort.abort();

    expect(results).toEqual([1, 2]);
    expect(await slow.outcome).toMatchObject(failedWith('ABORTED'));
    await other.transaction(insert(4));
    expect(await values(other)).toEqual([1, 2, 4]);
  });

  it('keeps the context and the savepoints of each transaction in a chain that exceeds the pool', async () => {
    const context = new AsyncLocalStorage();
    const ids = Array.from({ length: 40 }, (_, id) => id);
    const calls = [];
    for (const id of ids) {
      const work = async () => {
        await insert(id)(one.manager);
        if (id % 20 === 19) await calls[id - 1];
        const nested = one.transaction(async (manager) => {
          await insert('nested')(manager);
          throw new Error('undo');
        });
        await expect(nested).rejects.toThrow('undo');
        return context.getStore();
      };
      calls.push(context.run(id, () => one.transaction(work)));
    }

    expect(await Promise.all(calls)).toEqual(ids);
    expect(await values(other)).toEqual(ids);
  });

  it('shares the commit of a single transaction that asks for it', async () => {
    const source = await dataSourceOn([leader]);
    const release = holdReplication(leader);
    const first = await source.withOptions(SHARED, () => afterCallback(source, insert(1)));

    const { rows } = await clientOf([leader]).transaction(
      (lease) => lease.query('SELECT a FROM t').finally(release),
      SHARED,
    );

    expect(rows).toEqual([[1]]);
    expect(await first.outcome).toBe(1);
  });

  it('shares the commit of a save() of several entities', async () => {
    const release = holdReplication(leader);
    const saved = one.withOptions(UNCONFIRMED, () =>
      one.getRepository(Row).save([{ a: 'x' }, { a: 'y' }]),
    );

    await eventually('a transaction sees the rows', async () => {
      let seen: unknown[] = [];
      await afterCallback(
        await dataSourceOn([leader], SHARED),
        async (manager) => (seen = await values(manager)),
      );
      return seen.length === 2;
    });

    release();
    expect(await saved).toHaveLength(2);
  });

  it.each<[string, (source: DqliteDataSource) => Promise<unknown[]>]>([
    [
      'withOptions()',
      (source) =>
        source.withOptions({ sharedCommit: false }, () =>
          source.transaction(() => source.readTransaction(values)),
        ),
    ],
    [
      'its data source',
      async () => {
        const source = await dataSourceOn([leader]);
        return source.transaction(() => source.readTransaction(values));
      },
    ],
    [
      'a query runner',
      async (source) => {
        await using runner = source.createQueryRunner();
        await source.withOptions(UNCONFIRMED, () => runner.startTransaction());
        return await source.readTransaction(values);
      },
    ],
  ])('does not begin a transaction for which %s turns sharing off', async (_, readCommitted) => {
    const release = holdReplication(leader);
    await afterCallback(one, insert(1));

    const committed = observed(readCommitted(other));
    const impatient = one.withOptions({ deadlineMs: 200, sharedCommit: false }, () =>
      one.transaction(values),
    );
    await expect(impatient).rejects.toMatchObject(failedWith('TIMEOUT'));

    release();
    expect(await committed.outcome).toEqual([1]);
  });

  it('keeps the log short while transactions overlap without a pause', async () => {
    const pages: number[] = [];
    const write = async (source: DqliteDataSource): Promise<void> => {
      for (let i = 0; i < 25; i += 1) {
        await source.transaction(async (manager) => {
          await manager.query('INSERT INTO t (b) VALUES (zeroblob(100000))');
          pages.push(
            Number(Object.values((await manager.query('PRAGMA microcluster_wal_pages'))[0])[0]),
          );
        });
      }
    };

    await Promise.all([one, other, one, other, one, other, one, other].map(write));

    // The transactions have written 5,000 pages.
    expect(Math.max(...pages)).toBeLessThan(2_000);
    expect(await other.query('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  });
});

describe('when the leader loses its quorum', () => {
  it('by default, shows no callback a write that is never committed', async () => {
    const voters = await relayedVoters(200);
    const [writer, source] = [await dataSourceOn(voters, SHARED), await dataSourceOn(voters)];
    const published: Record<string, unknown[]> = {};

    holdReplication(voters[0]);
    const lost = await afterCallback(writer, insert('order'));
    await Promise.allSettled([
      source.transaction(async (manager) => {
        published.dataSource = await values(manager);
      }),
      clientOf(voters).transaction(async (lease) => {
        published.client ??= (await lease.query('SELECT a FROM t')).rows.flat();
      }),
    ]);

    expect(await lost.outcome).toMatchObject(failedWith('OUTCOME_UNKNOWN'));
    expect(await values(source)).toEqual([]);
    expect(published).toEqual({ dataSource: [], client: [] });
  });

  it('reports no result that rests on a lost commit, and calls no callback twice', async () => {
    const voters = await relayedVoters(200);
    const [former, ...others] = voters;
    const rejectsDuplicates: EntitySubscriberInterface = {
      beforeInsert: async ({ manager }) => {
        const seen = await values(manager);
        isSubscriberDone = true;
        if (seen.length > 0) throw new Error('not empty');
      },
      afterTransactionRollback: () => void (rollbacks += 1),
    };
    let [isSubscriberDone, rollbacks, calls] = [false, 0, 0];
    const [source, saver] = [
      await dataSourceOn(voters, SHARED),
      await dataSourceOn(voters, { ...SHARED, entities: [Row] }),
    ];
    saver.subscribers.push(rejectsDuplicates);
    await source.query('CREATE UNIQUE INDEX unique_a ON t (a)');
    const counted = (work: Parameters<typeof afterCallback>[1]) =>
      afterCallback(source, (manager) => ((calls += 1), work(manager)));

    holdReplication(former);
    const inFlight = await counted(insert(1));
    const staged = await counted(insert(2));
    const reader = await counted(values);
    const thrower = await counted(() => Promise.reject(new Error('already there')));
    const saved = observed(saver.getRepository(Row).save({ a: 'x' }));
    await eventually('the subscriber has read', () => isSubscriberDone);
    const hasBegun = signal();
    const duplicate = observed(
      source.transaction((manager) => (hasBegun.resolve(), insert(1)(manager))),
    );
    await hasBegun.promise;
    const queued = observed(source.transaction((manager) => ((calls += 1), insert(3)(manager))));

    expect(await inFlight.outcome).toMatchObject(failedWith('OUTCOME_UNKNOWN'));
    for (const call of [staged, reader, duplicate]) {
      expect(await call.outcome).toMatchObject(failedWith('NOT_LEADER'));
    }
    for (const call of [thrower, saved]) {
      expect(await call.outcome).toMatchObject(failedWith('READS_UNCONFIRMED'));
    }

    await leaderAmong(others);
    for (const relay of former.links) relay.reset();
    expect(await queued.outcome).toBe(3);
    expect({ calls, rollbacks }).toEqual({ calls: 5, rollbacks: 1 });
    await eventually('the former leader to lead again', async () => {
      const current = await leaderAmong(voters);
      if (current !== former)
        await (await current.connect()).transfer(former.member.id).catch(() => undefined);
      return current === former;
    });
    await source.retryableTransaction(insert(4));
    expect(await values(source)).toEqual([3, 4]);
    expect(await source.query('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  });
});

it('leaves every member with the same pages after shared commits', async () => {
  const voters = await relayedVoters(300);
  const [leader] = voters;
  const source = await dataSourceOn(voters, SHARED);
  const work = async (worker: number): Promise<void> => {
    for (let i = 0; i < 20; i += 1) {
      const outcome = source.transaction(async (manager) => {
        await manager.query('INSERT INTO t VALUES (?, randomblob(?))', [worker, 700 * i]);
        if (i % 5 === 1) await manager.query('DELETE FROM t WHERE a = ? AND rowid % 2', [worker]);
        if (i === worker) await manager.query(`CREATE TABLE copy_${worker} AS SELECT * FROM t`);
        if (i % 7 === 6) throw new Error('undo');
      });
      expect(await outcome.catch(String)).toBe(i % 7 === 6 ? 'Error: undo' : undefined);
    }
  };

  await Promise.all(Array.from({ length: 12 }, (_, worker) => work(worker)));

  const pagesOn = async (voter: RelayedVoter) =>
    (await (await voter.connect()).dump('test'))[0]?.content ?? Buffer.alloc(0);
  const expected = Buffer.from(await pagesOn(leader));
  expect(expected.length).toBeGreaterThan(1_000_000);
  for (const voter of voters) {
    await eventually('the same pages', async () => expected.equals(await pagesOn(voter)));
  }
  expect(await source.query('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
});
