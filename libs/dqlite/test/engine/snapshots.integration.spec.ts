/** Tests how the engine takes, sends and restores snapshots. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect as connectTcp, createServer, type AddressInfo, type Socket } from 'node:net';
import { freemem } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DqliteClient } from '../../src/client/index.js';
import { eventually } from '../../src/native/node.fixture.js';
import {
  addVoter,
  clientOf,
  connect,
  open,
  openUnrestricted,
  startNode,
  type TestNode,
} from './nodes.fixture.js';

const GIB = 2 ** 30;
const SHORT_INTERVAL = { threshold: 64, trailing: 64 };
/** Shorter than the 30 s after which upstream's leader sends a snapshot again. */
const CATCH_UP_MS = 20_000;

/** The log index of the node's latest snapshot, or 0. */
function snapshotIndex({ directory }: TestNode): number {
  const indexes = readdirSync(directory).map((name) => /^snapshot-\d+-(\d+)-\d+$/.exec(name)?.[1]);
  return Math.max(0, ...indexes.map((index) => Number(index ?? 0)));
}

async function appendEntries(client: DqliteClient, count: number): Promise<void> {
  for (let i = 0; i < count; i += 1) {
    await client.exec('INSERT INTO t VALUES (?)', [i], { idempotent: true });
  }
}

function dial({ address }: TestNode): Socket {
  const socket = connectTcp({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => undefined);
}

/** Forwards Raft messages to `node`. `replay` delivers those of the first connection a second time. */
async function recordingRelay(node: TestNode) {
  const recordings: Buffer[][] = [];
  const port = Number(node.address.split(':')[1]);
  const server = createServer((near) => {
    const chunks: Buffer[] = [];
    recordings.push(chunks);
    const far = connectTcp({ host: '127.0.0.1', port });
    near.on('data', (chunk: Buffer) => chunks.push(chunk)).pipe(far);
    near.on('error', () => undefined).on('close', () => far.destroy());
    far.on('error', () => undefined).on('close', () => near.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    async replay(): Promise<void> {
      const socket = dial(node).end(Buffer.concat(recordings[0] ?? []));
      await eventually('the node to read the messages', () => socket.resume().destroyed);
    },
  };
}

describe('a new stand-by', () => {
  it('ignores a second copy of the first entries after its snapshot has dropped them', async () => {
    const leader = await startNode();
    const standBy = await startNode({ id: 2n, snapshot: SHORT_INTERVAL });
    const [client, admin] = [clientOf([leader]), await connect(leader)];
    await client.exec('CREATE TABLE t (a)');
    await appendEntries(client, 200);
    const relay = await recordingRelay(standBy);
    await admin.add(standBy.id, relay.address);
    await admin.assign(standBy.id, 'stand-by');
    await expect.poll(() => snapshotIndex(standBy)).toBeGreaterThan(0);
    await appendEntries(client, 100);
    await expect.poll(() => snapshotIndex(standBy)).toBeGreaterThan(2 * SHORT_INTERVAL.trailing);

    await relay.replay();

    await admin.assign(standBy.id, 'voter');
    await appendEntries(client, 1);
    expect(standBy.crashes).toEqual([]);
  });
});

describe('a deposed leader that needs a snapshot', () => {
  async function startVoters(): Promise<[TestNode, TestNode, TestNode]> {
    const options = { networkLatencyMs: 100, snapshot: SHORT_INTERVAL };
    const leader = await startNode(options);
    const second = await addVoter(leader, { ...options, id: 2n });
    const third = await addVoter(leader, { ...options, id: 3n });
    await (await open(leader)).exec('CREATE TABLE t AS VALUES (1), (2), (3)');
    return [leader, second, third];
  }

  /** Pauses `deposed` until the log has moved on, and then makes a write depend on it. */
  async function deposeAndRejoin(deposed: TestNode, ...others: [TestNode, TestNode]) {
    const client = clientOf(others, { deadlineMs: CATCH_UP_MS });
    const pid = Number(deposed.host.pid);
    process.kill(pid, 'SIGSTOP');
    try {
      await appendEntries(client, 600);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await expect.poll(() => snapshotIndex(deposed), { timeout: CATCH_UP_MS }).toBeGreaterThan(500);

    const leader = await (await connect(others[0])).leader();
    await others[leader?.address === others[0].address ? 1 : 0].host.stop();
    await appendEntries(clientOf([deposed, ...others], { deadlineMs: CATCH_UP_MS }), 1);
  }

  it('catches up promptly, although it takes a snapshot of its own meanwhile', async () => {
    const voters = await startVoters();

    await deposeAndRejoin(...voters);

    expect(voters[0].crashes).toEqual([]);
  });

  it('disconnects a client in the middle of a result, and acknowledges writes again', async () => {
    const voters = await startVoters();
    const reader = await openUnrestricted(voters[0]);
    reader.stream.pause();
    const result = reader.query('SELECT zeroblob(20000000) FROM t').catch(String);
    await expect.poll(() => reader.stream.readableLength).toBeGreaterThan(0);

    await deposeAndRejoin(...voters);

    reader.stream.resume();
    expect(await result).toContain('connection closed');
    expect(voters[0].crashes).toEqual([]);
  });
});

describe.runIf(freemem() >= 8 * GIB)('a database that has just passed 1 GiB', () => {
  it('is restored from a snapshot that was taken before the next checkpoint', async () => {
    // SQLite never writes the page at 1 GiB, so it is in neither the database file nor the WAL.
    const lockPage = GIB / 4096 + 1;
    const node = await startNode({ snapshot: { threshold: 200, trailing: 200 } });
    const client = clientOf([node], { deadlineMs: 120_000 });
    const pages = async () => Number((await client.query('PRAGMA page_count')).rows[0]?.[0]);
    const growTo = async (target: number, bytes: number): Promise<void> => {
      while ((await pages()) < target) {
        await client.exec(`INSERT INTO ballast VALUES (zeroblob(${bytes}))`);
      }
    };
    await client.exec('CREATE TABLE ballast (a); CREATE TABLE t (a)');
    await growTo(lockPage - 4_200, 16_000_000);
    // An open read prevents checkpoints.
    const reader = await openUnrestricted(node);
    await reader.exec('BEGIN');
    await reader.query('SELECT count(*) FROM t');
    await growTo(lockPage + 50, 2_000_000);
    expect(snapshotIndex(node)).toBe(0);

    await appendEntries(client, 200);
    await eventually('a snapshot', () => snapshotIndex(node) + node.crashes.length > 0, 120_000);

    expect(node.crashes).toEqual([]);
    await node.host.stop();
    await node.start();
    expect((await client.query('SELECT count(*) FROM t')).rows).toEqual([[200]]);
    expect((await client.query('PRAGMA quick_check')).rows).toEqual([['ok']]);
  });
});
