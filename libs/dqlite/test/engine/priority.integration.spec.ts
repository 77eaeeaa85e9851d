/** Tests what the leader does first when it has more work than it can do. */
import { setMaxListeners } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../src/native/node.fixture.js';
import { addVoter, clientOf, numbers, startNode } from './nodes.fixture.js';

describe('the write queue', () => {
  /** Queues one transaction for each name, in this order. A name that begins with P has priority. */
  async function orderOf(names: string[]) {
    const node = await startNode();
    const holder = clientOf([node]);
    await holder.exec('CREATE TABLE turns (name)');
    const lease = await holder.acquire({ write: true });
    await lease.begin();
    const writes = [];
    for (const name of names) {
      const priority = name.startsWith('P');
      const own = await clientOf([node]).acquire({ write: true, priority });
      const write = async () => {
        await own.begin();
        await own.exec('INSERT INTO turns VALUES (?)', [name]);
        await own.commit();
        await own.release();
      };
      writes.push(write());
      // The leader has read the BEGIN when it responds to a later request.
      for (let i = 0; i < 3; i += 1) await holder.query('SELECT 1');
    }
    await lease.release();
    await Promise.all(writes);
    return (await holder.query('SELECT name FROM turns ORDER BY rowid')).rows.flat();
  }

  it('serves a writer with priority first', async () => {
    expect(await orderOf(['a', 'b', 'c', 'P'])).toEqual(['P', 'a', 'b', 'c']);
  });

  it('lets such writers overtake only in every second turn', async () => {
    expect(await orderOf(['a', 'b', 'P1', 'P2', 'P3'])).toEqual(['P1', 'a', 'P2', 'b', 'P3']);
  });
});

function runningThreads(pid: number): number {
  const stats = readdirSync(`/proc/${pid}/task`).map((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8'),
  );
  return stats.filter((stat) => stat.includes(') R ')).length;
}

describe('more slow reads than the leader has threads', () => {
  it('block neither commits nor reads with priority, and all get their turn', async () => {
    const [steady, readers] = [{ networkLatencyMs: 1_000 }, 48];
    const leader = await startNode(steady);
    const nodes = [leader, await addVoter(leader, { ...steady, id: 2n })];
    const [reader, writer] = [clientOf(nodes, { poolSize: readers + 1 }), clientOf(nodes)];
    await writer.exec('CREATE TABLE t (a)');
    const leases = await Promise.all(Array.from({ length: readers + 1 }, () => reader.acquire()));
    const [last, stop] = [leases.pop(), new AbortController()];
    setMaxListeners(0, stop.signal);
    const endless = leases.map((lease) =>
      lease
        .query(`${numbers(1e12)} SELECT count(*) FROM n`, [], {
          signal: stop.signal,
          deadlineMs: 60_000,
        })
        .catch(({ code }) => code),
    );
    let queued;
    await eventually('a read has to wait for a thread', async () => {
      queued = last.query('SELECT 2', [], { deadlineMs: 60_000 });
      const late = new Promise((resolve) => setTimeout(resolve, 1_000, true));
      return (await Promise.race([queued, late])) === true;
    });

    // This write is larger than a segment of the log, so Raft needs a thread to create the next.
    await writer.exec('INSERT INTO t VALUES (randomblob(9000000))', [], { priority: true });
    const count = await clientOf(nodes).query('SELECT count(*) FROM t', [], { priority: true });
    const running = Math.min(...Array.from({ length: 20 }, () => runningThreads(leader.host.pid)));
    stop.abort();

    expect(count.rows).toEqual([[1]]);
    expect(running).toBeLessThanOrEqual(availableParallelism() + 4);
    expect((await queued).rows).toEqual([[2]]);
    expect(new Set(await Promise.all(endless))).toEqual(new Set(['ABORTED']));
    await Promise.all([last, ...leases].map((lease) => lease.release()));
  }, 90_000);
});
