/** Tests how many copies of its data a node holds, and what it refuses (docs/internals/memory.md). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isMemoryShortage } from '../../src/client/connection/server-failure.js';
import type { DqliteClient } from '../../src/client/index.js';
import { snapshotsOf } from '../../src/native/raft-files.js';
import { timeLimit } from '../../src/time-limit.js';
import {
  addVoter,
  clientOf,
  connect,
  numbers,
  open,
  startNode,
  type TestNode,
} from './nodes.fixture.js';
import { CREATE, fill, MIB, snapshotIndexes, valueOf, WAIT } from './stored-files.fixture.js';

/** Large enough that a copy more or less exceeds the allocator's noise. */
const DATA_MIB = 160;
const SLOW = { deadlineMs: WAIT.timeout };

const insert = (mebibytes: number) =>
  `${numbers(mebibytes * 256)} INSERT INTO t (body) SELECT randomblob(4000) FROM n`;

function residentMib({ host }: TestNode, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  const status = readFileSync(`/proc/${host.pid}/status`, 'utf8');
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
}

/** Resets the node's peak, and returns a function that measures the new peak in copies of the data. */
function watchPeak(node: TestNode, baseline = residentMib(node)): () => number {
  writeFileSync(`/proc/${node.host.pid}/clear_refs`, '5');
  return () => (residentMib(node, 'VmHWM') - baseline) / DATA_MIB;
}

const setMemory = ({ host }: TestNode, mebibytes: number) =>
  host.storage.setMemory(mebibytes * MIB, timeLimit(WAIT.timeout));

const untilSnapshot = (node: TestNode) =>
  expect.poll(() => snapshotIndexes(node), WAIT).not.toEqual([]);

/** Repeats a write until the limit has reached the leader, and undoes it each time that it succeeds. */
async function rejectionOf(client: DqliteClient, mebibytes: number): Promise<string | undefined> {
  let error: unknown;
  const attempt = async () => {
    const before = await valueOf(client, 'SELECT coalesce(max(id), 0) FROM t');
    await client.exec(insert(mebibytes), [], SLOW).catch((thrown) => (error = thrown));
    await client.exec(`DELETE FROM t WHERE id > ${before}`);
    return isMemoryShortage(error);
  };
  await expect.poll(attempt, WAIT).toBe(true);
  return isMemoryShortage(error) ? error.serverMessage : undefined;
}

describe('the memory of a node', () => {
  it.each(['a statement', 'a transaction'])(
    'holds %s twice while it commits, and once afterwards',
    async (kind) => {
      const leader = await startNode();
      const nodes = [leader, await addVoter(leader, { id: 2n })];
      const client = clientOf(nodes);
      await client.exec(CREATE);
      const baselines = nodes.map((node) => residentMib(node));
      const peaks = nodes.map((node) => watchPeak(node));

      if (kind === 'a statement') await (await open(leader)).exec(insert(DATA_MIB), [], SLOW);
      else await client.transaction((tx) => tx.exec(insert(DATA_MIB), [], SLOW), SLOW);

      for (const [at, node] of nodes.entries()) {
        await untilSnapshot(node);
        await expect
          .poll(() => (residentMib(node) - baselines[at]) / DATA_MIB, WAIT)
          .toBeLessThan(1.3);
        expect(peaks[at]()).toBeLessThan(2.3);
      }
      expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
    },
  );

  it('starts without a third copy, although its files still have a large entry', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    const baseline = residentMib(node);
    await client.exec(insert(DATA_MIB), [], SLOW);
    await untilSnapshot(node);
    await fill(client, 36, 4000);

    await node.host.stop();
    await node.start();

    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
    // It reads the entry beside the snapshot, to look for a compaction, and frees it before it reads the later ones.
    expect((residentMib(node, 'VmHWM') - baseline) / DATA_MIB).toBeLessThan(2.15);
    expect((residentMib(node) - baseline) / DATA_MIB).toBeLessThan(1.7);
  });

  it('sends a snapshot to two followers without a copy, and they install it without one', async () => {
    const leader = await startNode();
    const client = clientOf([leader]);
    await client.exec(CREATE);
    await fill(client, DATA_MIB, 4000);
    await untilSnapshot(leader);
    const followers = [await startNode({ id: 2n }), await startNode({ id: 3n })];
    const [leaderPeak, ...peaks] = [leader, ...followers].map((node) => watchPeak(node));
    const admin = await connect(leader);

    for (const { id, address } of followers) await admin.add(id, address);
    for (const { id } of followers) await admin.assign(id, 'stand-by');
    for (const { id } of followers) await admin.assign(id, 'voter', SLOW);

    expect(leaderPeak()).toBeLessThan(0.3);
    for (const peak of peaks) expect(peak()).toBeLessThan(1.6);
    await leader.host.stop();
    expect(await valueOf(clientOf(followers), 'PRAGMA integrity_check')).toBe('ok');
  });
});

it('a follower never installs a snapshot whose end is damaged', async () => {
  const leader = await startNode({ snapshot: { threshold: 16, trailing: 16 } });
  const client = clientOf([leader]);
  await client.exec(CREATE);
  await fill(client, 20);
  await untilSnapshot(leader);
  const file = join(leader.directory, snapshotsOf(readdirSync(leader.directory))[0].name);
  const bytes = readFileSync(file);
  bytes[bytes.length - 2000] ^= 1;
  writeFileSync(file, bytes);
  const [damaged] = snapshotIndexes(leader);

  const follower = await addVoter(leader, { id: 2n });

  expect(Math.min(...snapshotIndexes(follower))).toBeGreaterThan(damaged);
  expect(follower.crashes).toEqual([]);
});

describe('a leader that knows the memory of its nodes', () => {
  it('rolls back a transaction that one follower could not hold, and accepts a smaller one', async () => {
    const leader = await startNode();
    const nodes = [leader, await addVoter(leader, { id: 2n }), await addVoter(leader, { id: 3n })];
    const client = clientOf(nodes);
    await client.exec(CREATE);
    await setMemory(nodes[2], 64);

    expect(await rejectionOf(client, 40)).toMatch(/the transaction changes more than \d+ MiB/);
    const inTransaction = client.transaction(async (tx) => {
      for (let i = 0; i < 10; i += 1) await tx.exec(insert(4));
    });
    await expect(inTransaction).rejects.toSatisfy(isMemoryShortage);

    expect(await valueOf(client, 'SELECT count(*) FROM t')).toBe(0);
    // One small node cannot stop the growth.
    await fill(client, 40);
    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
    expect(nodes.flatMap(({ crashes }) => crashes)).toEqual([]);
  });

  it('lets no stand-by limit the transactions of an only voter', async () => {
    const [leader, standBy] = [await startNode(), await startNode({ id: 2n })];
    const [client, admin] = [clientOf([leader]), await connect(leader)];
    await setMemory(standBy, 64);
    await admin.add(standBy.id, standBy.address);
    await admin.assign(standBy.id, 'voter');
    await client.exec(CREATE);
    await fill(client, 20);
    await admin.assign(standBy.id, 'stand-by');

    await client.exec(insert(40));

    expect(leader.crashes).toEqual([]);
  });

  it('rejects growth beyond the limit, but not a migration within its tolerance, a delete or new rows in free pages', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    await setMemory(node, 200);
    await fill(client, 76, 4000);

    await expect(client.exec(insert(4))).rejects.toThrow(
      /the database would need 2\d\d MiB of memory on each voter, and they have 200 MiB/,
    );
    await client.exec('CREATE TABLE copy AS SELECT * FROM t LIMIT 2000');
    await expect(client.exec('CREATE TABLE more AS SELECT * FROM t LIMIT 2000')).rejects.toSatisfy(
      isMemoryShortage,
    );
    await client.exec('DROP TABLE copy');
    await client.exec(insert(4));
  });

  it('ends a long read before the WAL fills its memory', async () => {
    const node = await startNode();
    const [client, reader] = [clientOf([node]), await open(node)];
    await client.exec(CREATE);
    await fill(client, 4, 4000);
    await setMemory(node, 160);
    await reader.exec('BEGIN');
    await reader.query('SELECT count(*) FROM t');

    let largestWal = 0;
    for (let i = 0; i < 70; i += 1) {
      await client.exec('UPDATE t SET body = randomblob(4000)', [], SLOW);
      largestWal = Math.max(
        largestWal,
        Number(await valueOf(client, 'PRAGMA microcluster_wal_pages')),
      );
    }

    expect((largestWal * 4096) / MIB).toBeLessThan(160);
    await expect(reader.query('SELECT 1')).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  });
});
