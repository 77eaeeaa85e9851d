/**
 * Cuts a node's power at every flush of an operation, then writes and cuts again. The node must start on its own files
 * each time, because nothing at this level repairs it.
 */
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { compactDatabase } from '../../src/client/compact-database.js';
import { LeaderConnector } from '../../src/client/index.js';
import { describeLastEntry } from '../../src/native/last-entry.js';
import { temporaryDirectory } from '../../src/native/node.fixture.js';
import { oldestStoredIndex } from '../../src/native/raft-files.js';
import { timeLimit } from '../../src/time-limit.js';
import { dialTcp } from '../../src/transport/dial.js';
import { canInjectDiskFaults, FaultyDisk } from '../disk/faulty-disk.fixture.js';
import {
  addVoter,
  clientOf,
  connect,
  DATABASE,
  open,
  startNode,
  type TestNode,
} from './nodes.fixture.js';

const TIMEOUT_MS = 900_000;
/** A cut loses all unflushed sectors. With `ALL_FAILPOINTS=1`, another one at the same flush loses half of them. */
const LOST_SHARES = process.env['ALL_FAILPOINTS'] === '1' ? [1, 0.5] : [1];
const FAST = { networkLatencyMs: 30 };
const CREATE = 'CREATE TABLE t (body)';
const INSERT = 'INSERT INTO t VALUES (randomblob(6000))';

async function nodeOnDisk(options: Parameters<typeof startNode>[0] = {}) {
  const disk = await FaultyDisk.create();
  onTestFinished(() => disk[Symbol.asyncDispose]());
  const node = await startNode({ ...FAST, ...options, directory: disk.path });
  const replaced: string[] = [];
  node.host.storage.on('replaced', (damage) => replaced.push(damage));
  onTestFinished(() => expect(replaced).toEqual([]));
  await (await open(node)).exec(CREATE);
  return { disk, node };
}

async function kill({ host }: TestNode): Promise<void> {
  host.suspend();
  await host.stop();
  host.resume();
}

async function insert(leader: TestNode, rows: number): Promise<void> {
  const connection = await open(leader);
  for (let row = 0; row < rows; row += 1) await connection.exec(INSERT);
}

function compact({ address }: TestNode, signal?: AbortSignal): Promise<number> {
  const servers = () => [{ address, role: 'voter' as const }];
  return compactDatabase(new LeaderConnector({ dial: dialTcp, servers }), DATABASE, { signal });
}

const lastEntry = ({ directory }: TestNode) => describeLastEntry(directory);

let markers = 0x6d61726b65720000n;

/** Resolves when the follower has applied a new entry, with the same data as the leader. */
async function expectEqualData(leader: TestNode, follower: TestNode): Promise<void> {
  const [marker, signal] = [(markers += 1n), timeLimit(60_000)];
  const storages = [leader.host.storage, follower.host.storage];
  for (const storage of storages) await storage.expectMarker(marker, signal);
  const bytes = Buffer.from(BigUint64Array.of(marker).buffer);
  await (await open(leader)).exec('INSERT INTO t VALUES (?)', [bytes]);
  const [expected, actual] = await Promise.all(storages.map((it) => it.hash(marker, signal)));
  expect(actual).toEqual(expected);
  expect(actual?.index).toBeGreaterThan(0n);
}

/**
 * Runs `operation` with a cut at its first flush, then at its second, and so on until it completes without one.
 * Returns the number of flushes.
 */
async function cutAtEveryFlush(
  { disk, node }: { disk: FaultyDisk; node: TestNode },
  steps: {
    before?: () => Promise<void>;
    operation: (cut: AbortSignal) => Promise<unknown>;
    after: (cutAgain: () => Promise<void>) => Promise<void>;
  },
): Promise<number> {
  for (let flush = 1; ; flush += 1) {
    for (const share of LOST_SHARES) {
      const cutPower = () => disk.cutPower(() => kill(node), { share, seed: flush });
      await steps.before?.();
      await disk.sync();
      await disk.set({ hangsAtFlush: flush });
      const cut = new AbortController();
      let isDone = false;
      const operation = steps.operation(cut.signal).then(
        () => (isDone = true),
        () => false,
      );
      await expect.poll(async () => isDone || (await disk.state()).isHung).toBe(true);
      const { isHung } = await disk.state();
      cut.abort();
      await cutPower();
      await operation;
      await node.start();
      await steps.after(cutPower);
      if (!isHung) return flush - 1;
    }
  }
}

/** A stopped node whose log ends with entries that the current leader lacks, in two segments. */
async function formerLeader(uncommitted: number) {
  const { disk, node } = await nodeOnDisk();
  const others = [
    await addVoter(node, { ...FAST, id: 2n }),
    await addVoter(node, { ...FAST, id: 3n }),
  ];
  await insert(node, 3);
  const writers = await Promise.all(Array.from({ length: uncommitted }, () => connect(node)));
  for (const [at, writer] of writers.entries()) await writer.open(`other-${at}`);
  await Promise.all(others.map(kill));
  // The two large entries do not fit into one segment.
  await Promise.allSettled(
    writers.map((writer, at) =>
      writer.exec(`CREATE TABLE t AS SELECT zeroblob(${at < 2 ? 4_300_000 : 1})`),
    ),
  );
  await node.host.stop();
  await Promise.all(others.map((other) => other.start()));
  await clientOf(others).exec(INSERT);
  const elected = await (await connect(others[0])).leader();
  const [leader, other] = others[0]?.id === elected?.id ? others : others.toReversed();
  // The only voter needs no election after a restart.
  const admin = await connect(leader);
  await admin.assign(node.id, 'stand-by');
  await admin.remove(other.id);
  await kill(other);
  return { disk, node, leader };
}

/** Copies the files of a stopped node. Returns a function that puts them back. */
function saveFiles({ directory }: TestNode): () => void {
  const saved = temporaryDirectory();
  onTestFinished(() => saved.remove());
  cpSync(directory, saved.path, { recursive: true });
  return () => {
    for (const name of readdirSync(directory)) rmSync(join(directory, name));
    cpSync(saved.path, directory, { recursive: true });
  };
}

/**
 * Lets the stopped follower catch up from the same files again and again. The leader's files are reset too, because a
 * log that grows with each cut would add flushes faster than the test reaches them.
 */
async function cutWhileCatchingUp(
  cluster: Awaited<ReturnType<typeof formerLeader>>,
): Promise<number> {
  const { node, leader } = cluster;
  await kill(leader);
  const resets = [leader, node].map(saveFiles);
  return cutAtEveryFlush(cluster, {
    async before() {
      await Promise.all([kill(leader), kill(node)]);
      for (const reset of resets) reset();
      await node.start();
    },
    async operation() {
      await leader.start();
      await expectEqualData(leader, node);
    },
    async after(cutAgain) {
      await insert(leader, 20);
      await expectEqualData(leader, node);
      await cutAgain();
      expect(await lastEntry(node)).toEqual(await lastEntry(leader));
      await node.start();
      await expectEqualData(leader, node);
    },
  });
}

describe.runIf(canInjectDiskFaults)('a power cut at every flush', { timeout: TIMEOUT_MS }, () => {
  it.for([
    { log: 'ends before it', uncommitted: 0 },
    { log: 'conflicts with it', uncommitted: 12 },
  ])(
    "of a snapshot's installation loses nothing if the log $log",
    async ({ uncommitted }, { annotate }) => {
      const cluster = await formerLeader(uncommitted);
      const index = await compact(cluster.leader);
      await expect.poll(() => oldestStoredIndex(cluster.leader.directory)).toBeGreaterThan(index);
      expect(Number((await lastEntry(cluster.node))?.index) > index).toBe(uncommitted > 0);

      const flushes = await cutWhileCatchingUp(cluster);

      await annotate(`${flushes} flushes`);
      expect(flushes).toBeGreaterThan(8);
    },
  );

  it('of an entry that is written in parts keeps all of it or nothing', async () => {
    const { disk, node } = await nodeOnDisk();
    const bytes = 3_000_000;
    let acknowledged = 0;

    const flushes = await cutAtEveryFlush(
      { disk, node },
      {
        async operation() {
          await (await open(node)).exec(`INSERT INTO t VALUES (randomblob(${bytes}))`);
          acknowledged += 1;
        },
        async after() {
          const { rows } = await (
            await open(node)
          ).query(`SELECT count(*) >= ${acknowledged}, total(length(body) <> ${bytes}) FROM t`);
          expect(rows).toEqual([[1, 0]]);
        },
      },
    );

    expect(flushes).toBeGreaterThan(1);
  });

  it('of a truncation loses nothing', async ({ annotate }) => {
    const cluster = await formerLeader(12);
    const [own, leaders] = [await lastEntry(cluster.node), await lastEntry(cluster.leader)];
    expect(own?.index).toBeGreaterThan(Number(leaders?.index));

    const flushes = await cutWhileCatchingUp(cluster);

    await annotate(`${flushes} flushes`);
    expect(flushes).toBeGreaterThan(8);
  });

  it('of an entry that is written in pieces keeps all of it or nothing', async ({ annotate }) => {
    const { disk, node } = await nodeOnDisk({ snapshot: { threshold: 1024, trailing: 1024 } });
    let acknowledged = 0;

    const flushes = await cutAtEveryFlush(
      { disk, node },
      {
        async operation() {
          await (await open(node)).exec('INSERT INTO t VALUES (randomblob(9000000))');
          acknowledged += 1;
        },
        async after() {
          const { rows } = await (
            await open(node)
          ).query(
            'SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM t WHERE length(body) = 9000000',
          );
          expect(rows[0]?.[0]).toBeGreaterThanOrEqual(acknowledged);
          expect(rows[0]?.[1]).toBe('ok');
        },
      },
    );

    await annotate(`${flushes} flushes`);
    expect(flushes).toBeGreaterThanOrEqual(2);
    expect(acknowledged).toBeGreaterThan(0);
  });

  it.for([
    { disk: 'has room', options: {} },
    {
      disk: 'needs the room of the older snapshot',
      options: { reservedBytes: 2 ** 40, snapshot: { threshold: 4, trailing: 8 } },
    },
  ])(
    'of a compaction loses nothing on the only node, whose disk $disk',
    async ({ options }, { annotate }) => {
      const { disk, node } = await nodeOnDisk(options);
      let rows = 0;
      const addRows = () => insert(node, 5).then(() => void (rows += 5));

      const flushes = await cutAtEveryFlush(
        { disk, node },
        {
          before: addRows,
          async operation(cut) {
            const index = await compact(node, cut);
            await expect
              .poll(
                async () => cut.aborted || Number(await oldestStoredIndex(node.directory)) > index,
              )
              .toBe(true);
            await disk.sync();
          },
          async after(cutAgain) {
            await addRows();
            await cutAgain();
            await node.start();
            const { rows: found } = await (
              await open(node)
            ).query('SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM t');
            expect(found).toEqual([[rows, 'ok']]);
          },
        },
      );

      await annotate(`${flushes} flushes`);
      expect(flushes).toBeGreaterThan(8);
    },
  );
});
