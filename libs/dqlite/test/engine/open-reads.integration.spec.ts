/** Tests how the leader limits the memory that open reads retain. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../src/native/node.fixture.js';
import { clientOf, numbers, open, startNode } from './nodes.fixture.js';

const PAGES_PER_MIB = 256;
const WRITE_MIB = 4;
const WRITE = `UPDATE doc SET body = randomblob(${WRITE_MIB * 2 ** 20})`;
const READ = 'SELECT count(*) FROM doc';

async function setUp() {
  const node = await startNode();
  const writer = clientOf([node]);
  await writer.exec("CREATE TABLE doc AS SELECT x'' AS body");
  const retainedMiB = async () =>
    Number((await writer.query('PRAGMA microcluster_wal_pages')).rows[0]?.[0]) / PAGES_PER_MIB;

  /** @returns the largest size of the WAL */
  async function write(mebibytes: number, send = () => writer.exec(WRITE)) {
    let peakMiB = 0;
    for (let written = 0; written < mebibytes; written += WRITE_MIB) {
      await send();
      peakMiB = Math.max(peakMiB, await retainedMiB());
    }
    return peakMiB;
  }
  return { node, writer, retainedMiB, write };
}

/** Repeats `read` in three loops during `work`. Rejects if a read fails. */
async function whileReading(read, work) {
  const done = new AbortController();
  const loops = [0, 1, 2].map(async (index) => {
    while (!done.signal.aborted) await read(index);
  });
  const [result] = await Promise.all([work().finally(() => done.abort()), ...loops]);
  return result;
}

/** A read transaction whose callback takes about `ms`. The durations differ, so that the reads overlap. */
function readFor(client, ms, meanwhile = () => undefined) {
  return (index) =>
    client.transaction(
      async (lease) => {
        await lease.query(READ);
        await sleep(ms * (1 + index / 7));
        await meanwhile();
        await lease.query(READ);
      },
      { mode: 'deferred', rerun: false },
    );
}

describe('the leader checkpoints, and no read fails,', () => {
  it('while read transactions overlap', async () => {
    const { node, write } = await setUp();

    const peakMiB = await whileReading(readFor(clientOf([node]), 100), () => write(200));

    expect(peakMiB).toBeLessThan(150);
  });

  it('while single statements overlap', async () => {
    const { node, write } = await setUp();
    const client = clientOf([node]);
    const read = (index) => client.query(`${numbers(2e5 + index * 3e4)} ${READ}, n`);

    expect(await whileReading(read, () => write(200))).toBeLessThan(150);
  });

  it('while each read transaction waits for a read on another connection', async () => {
    const { node, write } = await setUp();
    const client = clientOf([node]);
    const read = readFor(client, 100, () => client.query(READ));

    expect(await whileReading(read, () => write(200))).toBeLessThan(150);
  });

  it('while shared transactions pass the write lock on without a pause', async () => {
    const { node, write } = await setUp();
    const writeFrom = (client) => () =>
      client.transaction((lease) => lease.exec(WRITE), { sharedCommit: true });
    const writeBoth = () => Promise.all([0, 1].map(() => write(100, writeFrom(clientOf([node])))));

    const peaks = await whileReading(readFor(clientOf([node]), 100), writeBoth);

    expect(Math.max(...peaks)).toBeLessThan(150);
  });

  it('while reads of more than a second overlap', async () => {
    const { node, write } = await setUp();

    const peakMiB = await whileReading(readFor(clientOf([node]), 1_100), () => write(400));

    expect(peakMiB).toBeLessThan(350);
  }, 120_000);
});

describe('a long read', () => {
  it('blocks neither reads nor writes, and continues below the limit', async () => {
    const { node, write } = await setUp();
    const long = await open(node);
    await long.exec('BEGIN');
    await long.query(READ);

    const peakMiB = await whileReading(readFor(clientOf([node]), 20), () => write(100));

    expect(peakMiB).toBeGreaterThanOrEqual(100);
    expect((await long.query('SELECT length(body) FROM doc')).rows).toEqual([[0]]);
  });

  it('is ended by its client at the limit, while the short ones continue', async () => {
    const { node, write } = await setUp();
    const client = clientOf([node]);
    const long = await client.acquire();
    await long.begin('deferred');
    await long.query(READ);

    const peakMiB = await whileReading(readFor(client, 600), () => write(400));

    expect(peakMiB).toBeLessThan(350);
    await expect(long.query(READ)).rejects.toMatchObject({ code: 'SNAPSHOT_TOO_OLD' });
  }, 120_000);

  it('is ended by the leader if its client does nothing', async () => {
    const { node, write, retainedMiB } = await setUp();
    const [inTransaction, inStream] = [await open(node), await open(node)];
    await inTransaction.exec('BEGIN');
    await inTransaction.query(READ);
    await inStream.stream(`${numbers(1e12)} SELECT i, (${READ}) FROM n`).next();

    const peakMiB = await write(400);

    expect(peakMiB).toBeGreaterThan(256);
    expect(peakMiB).toBeLessThan(350);
    expect(await retainedMiB()).toBeLessThan(32);
    await eventually('the connection is closed', async () => inTransaction.closed);
  }, 120_000);

  it('may retain as much as its client allows', async () => {
    const { node, write } = await setUp();
    const long = await clientOf([node], { maxRetainedBytes: Infinity }).acquire();
    await long.begin('deferred');
    await long.query(READ);

    expect(await write(360)).toBeGreaterThanOrEqual(360);
    expect((await long.query('SELECT length(body) FROM doc')).rows).toEqual([[0]]);
  }, 120_000);
});
