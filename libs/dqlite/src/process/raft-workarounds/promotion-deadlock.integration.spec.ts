/** Tests a sole voter that promotes a second member, which crashes before it receives the promotion. */
import { afterEach, expect, it } from 'vitest';
import { describeLastEntry } from '../../native/last-entry.js';
import { BOOTSTRAP_ID } from '../../native/node-id.js';
import { eventually } from '../../native/node.fixture.js';
import { RawClient } from '../../native/raw-client.fixture.js';
import { skimSegment } from '../../native/segment.js';
import type { TlsIdentity } from '../../node-host.js';
import { timeLimit } from '../../time-limit.js';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { DqliteProcess } from '../dqlite-process.js';
import { clusterIdentity, startMember } from '../member.fixture.js';

const SPARE_ID = 2n;
const [VOTER, STAND_BY] = [0, 1];

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close();
});

it('elects the first voter again as soon as the second member restarts', async () => {
  const cluster = clusterIdentity();
  const [one, two] = [selfSigned('one'), selfSigned('two')];
  const start = async (identity: TlsIdentity, id: bigint) => {
    const host = new DqliteProcess();
    const options = { networkLatencyMs: 30, id };
    const member = await startMember(host, cluster, [one, two], identity, options);
    closing.push(() => member.close());
    return { ...member, host };
  };
  const [first, second] = [await start(one, BOOTSTRAP_ID), await start(two, SPARE_ID)];
  const local = async () => {
    const client = new RawClient(await first.host.dialLocal(timeLimit(60_000)));
    closing.push(() => client.close());
    return client;
  };
  const client = await local();
  await eventually('leadership', async () => (await client.leader()).address === first.address);
  await client.openWarm('test');
  await client.exec('CREATE TABLE t AS SELECT 42 AS v');
  await client.add(SPARE_ID, second.address);
  await client.assign(SPARE_ID, STAND_BY);
  const lastOf = ({ directory }: typeof first) => describeLastEntry(directory, skimSegment);
  const before = await lastOf(first);
  await eventually('the second to have the whole log', async () => {
    return (await lastOf(second))?.index === before?.index;
  });

  if (second.host.pid === undefined) throw new Error('no process');
  process.kill(second.host.pid, 'SIGSTOP');
  const promotion = client.assign(SPARE_ID, VOTER).catch(() => undefined);
  await eventually('the promotion to be in the log', async () => {
    return (await lastOf(first))?.index !== before?.index;
  });
  second.host.suspend();
  await promotion;
  second.host.resume();

  await eventually('a leader', async () => (await (await local()).leader()).id !== 0n);
  const reader = await local();
  await reader.openWarm('test');
  expect(await reader.integer('SELECT v FROM t')).toBe(42n);
});
