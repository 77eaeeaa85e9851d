/** Statements with many parameters on the pinned engine. `test/interop` repeats them under an unpatched leader. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster } from '../../src/app/app.fixture.js';
import { requestCounter } from '../../src/client/connection/changed-schema.fixture.js';
import { DqliteClient } from '../../src/client/index.js';
import { expectManyParameters, PARAMETER_COUNTS } from './many-parameters.fixture.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.of(2, { networkLatencyMs: 200 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

it.each(PARAMETER_COUNTS)('%i parameters work on every path', async (count) => {
  const client = cluster.members[1].app.client('test', { groupCommit: true });

  await expectManyParameters(client, count);

  expect(client.stats.localReads).toBeGreaterThan(0);
});

it.each([
  [255, 4],
  [10_000, 3],
])(
  'three runs with %i parameters take %i requests, as only small statements are prepared',
  async (count, expected) => {
    const requests = requestCounter();
    const servers = () => cluster.members.map(({ app }) => ({ address: app.address }));
    const client = new DqliteClient({
      dial: requests.dial,
      servers,
      database: 'test',
      poolSize: 1,
    });
    const values = Array.from({ length: count }, (_, n) => n);
    const sql = `SELECT 1 IN (${values.map(() => '?').join()}) AS found`;
    await client.query('SELECT 1');

    const sent = await requests.during(async () => {
      for (let run = 0; run < 3; run++) await client.query(sql, values);
    });

    await client.close();
    expect(sent).toBe(expected);
  },
);
