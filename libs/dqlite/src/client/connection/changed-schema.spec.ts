/** Statements with `*` under the pinned engine. `test/interop` has the same checks under an unpatched leader. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { DqliteClient } from '../client.js';
import { startCluster, STEADY, type TestCluster } from '../node.fixture.js';
import {
  createItem,
  expectCurrentColumns,
  READS,
  requestCounter,
  STAR,
} from './changed-schema.fixture.js';
import { DqliteConnection } from './connection.js';

const requests = requestCounter();
let cluster: TestCluster;
let reader: DqliteClient;
let other: DqliteClient;

beforeAll(async () => {
  cluster = await startCluster(1, STEADY);
  reader = cluster.client({ dial: requests.dial, poolSize: 1 });
  other = cluster.client();
});
afterAll(() => cluster[Symbol.asyncDispose]());

it.each([
  ['a query', 1],
  ['a sorted page', 1],
  ['a view', 1],
  ['a stream', 1],
  // These have two more requests, which begin and end their transaction.
  ['a transaction', 3],
  ['a batch', 4],
  ['RETURNING', 3],
] as const)('%s has the current columns, and takes %d requests', async (name, count) => {
  await expectCurrentColumns(reader, other, READS[name]);

  expect(await requests.during(() => READS[name](reader))).toBe(count);
});

it('an empty result has the current columns', async () => {
  await createItem(other);
  await reader.query(`${STAR} LIMIT 0`);
  await other.exec('ALTER TABLE item ADD a');

  expect(await reader.query(`${STAR} LIMIT 0`)).toEqual({ columns: ['id', 'a'], rows: [] });
});

it.each([
  `${STAR} UNION SELECT 1, 2`,
  `${STAR} ORDER BY 2`,
  `${STAR} GROUP BY id, (2)`,
  `${STAR} JOIN item AS copy USING (id, a)`,
  `WITH named (x, y) AS (${STAR}) SELECT x, y FROM named`,
  `SELECT 1, 2 WHERE (1, 2) IN (${STAR})`,
  'INSERT INTO item VALUES (1, 2) RETURNING *',
])('compiles %s, which is valid only with a new column', async (sql) => {
  await createItem(other);
  await reader.query(STAR);
  await other.exec('ALTER TABLE item ADD a DEFAULT 2');

  expect((await reader.query(sql)).rows).toEqual([[1, 2]]);
});

it('a server gets the workarounds until it is identified', async () => {
  await createItem(other);
  const address = cluster.servers()[0]?.address ?? '';
  const connection = await DqliteConnection.connect({ dial: requests.dial, address });
  onTestFinished(() => connection.close());
  await connection.open('test');

  expect(await requests.during(() => connection.query(STAR))).toBe(4);
  await connection.identifyEngine({});
  expect(await requests.during(() => connection.query(STAR))).toBe(1);
});
