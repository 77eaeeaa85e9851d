/** `dataSource.batch()` while the leader is killed. */
import { expect, it } from 'vitest';
import { TestCluster } from '../../src/app/app.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { clientOf, relayedVoters } from './relayed-voters.fixture.js';
import {
  afterCallback,
  dataSourceOn,
  holdReplication,
  insert,
  observed,
  values,
} from './shared-commits.fixture.js';

const add = (value: number, expectAffected = 1) => ({
  sql: 'INSERT INTO t (a) VALUES (?)',
  parameters: [value],
  expectAffected,
});

it('applies each batch exactly once across a failover', async () => {
  const voters = await relayedVoters(100);
  const sources = [await dataSourceOn(voters), await dataSourceOn(voters)];
  const acknowledged: number[] = [];
  let next = 0;
  const work = async (source: DqliteDataSource): Promise<void> => {
    while (next < 400) {
      const id = ++next;
      if (id === 150) await voters[0].kill();
      const isValid = id % 3 > 0;
      const outcome = await source.batch([add(id), add(id, isValid ? 1 : 0)]).then(
        () => 'ok',
        ({ code }) => code,
      );
      expect(outcome).toBe(isValid ? 'ok' : 'UNEXPECTED_ROW_COUNT');
      if (isValid) acknowledged.push(id, id);
    }
  };
  await Promise.all(sources.flatMap((source) => Array.from({ length: 8 }, () => work(source))));

  expect((await values(sources[0])).toSorted()).toEqual(acknowledged.toSorted());
});

it('reads locally without a quorum', async () => {
  await using cluster = await TestCluster.of(3, { networkLatencyMs: 100 });
  const [first, own, last] = cluster.members;
  const engine = new DqliteEngine({ client: own.app.client('test', { groupCommit: true }) });
  const source = await new DqliteDataSource({ engine }).initialize();
  const local = { consistency: 'local', maxStalenessMs: Infinity } as const;
  const reads = [{ sql: 'SELECT * FROM t' }, { sql: 'SELECT count(*) AS n FROM t' }];
  const expected = [{ records: [{ a: 1 }] }, { records: [{ n: 1 }] }];
  await source.query('CREATE TABLE t (a BOOLEAN)');
  await source.batch([add(1), ...reads], local);
  await expect
    .poll(async () => {
      expect(await source.batch(reads, local)).toMatchObject(expected);
      return engine.stats.localReads;
    })
    .toBeGreaterThan(0);
  await Promise.all([first.app.close(), last.app.close()]);
  await expect.poll(() => own.app.knownLeader()).toBeUndefined();

  expect(await source.batch(reads, local)).toMatchObject(expected);
});

it('reports no row count that depends on a lost write', async () => {
  const voters = await relayedVoters(300);
  const [leader] = voters;
  const shared = await dataSourceOn(voters, { sharedCommit: true });
  const grouped = await dataSourceOn(voters);
  const alone = await new DqliteDataSource({
    engine: new DqliteEngine({ client: clientOf(voters) }),
  }).initialize();
  const none = [{ sql: 'DELETE FROM t', expectAffected: 0 }];
  await grouped.batch(none);
  holdReplication(leader);
  await afterCallback(shared, insert(1));
  const calls = [grouped, alone].map((source) => observed(source.batch(none)));
  const nested = await afterCallback(shared, () => shared.batch(none));
  await leader.kill();

  expect(await nested.outcome).toMatchObject({ code: 'READS_UNCONFIRMED' });
  for (const { outcome } of calls) expect(await outcome).toMatchObject([{ affected: 0 }]);
});
