/** Tests how much memory and disk space the engine uses: snapshot intervals and compactions. */
import { linkSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { compactDatabase } from '../../src/client/compact-database.js';
import { LeaderConnector, type DqliteClient } from '../../src/client/index.js';
import { temporaryDirectory } from '../../src/native/node.fixture.js';
import { segmentsOf, oldestStoredIndex } from '../../src/native/raft-files.js';
import { scanSegment } from '../../src/native/segment.js';
import { dialTcp } from '../../src/transport/dial.js';
import {
  addVoter,
  clientOf,
  DATABASE,
  numbers,
  startNode,
  type TestNode,
} from './nodes.fixture.js';
import {
  CREATE,
  fill,
  MIB,
  snapshotIndexes,
  storedBytes,
  valueOf,
  WAIT,
} from './stored-files.fixture.js';

function compact(nodes: readonly TestNode[]): Promise<number> {
  const servers = () => nodes.map(({ address }) => ({ address, role: 'voter' as const }));
  return compactDatabase(new LeaderConnector({ dial: dialTcp, servers }), DATABASE, {
    deadlineMs: WAIT.timeout,
  });
}

const untilReleased = ({ directory }: TestNode, index: number) =>
  expect.poll(() => oldestStoredIndex(directory), WAIT).toBeGreaterThan(index);

describe('the snapshot interval', () => {
  /** Overwrites 128 KiB per entry, and returns how many entries lie between two snapshots. */
  async function measureInterval(node: TestNode, client: DqliteClient): Promise<number> {
    const before = new Set(snapshotIndexes(node));
    const taken = new Set<number>();
    while (taken.size < 2) {
      await client.exec('UPDATE t SET body = randomblob(131072) WHERE id = 1');
      for (const index of snapshotIndexes(node)) if (!before.has(index)) taken.add(index);
    }
    return Math.max(...taken) - Math.min(...taken);
  }

  it('follows the size of the database up and down while the node runs', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(`${CREATE}; INSERT INTO t VALUES (1, NULL)`);
    const small = await measureInterval(node, client);

    for (let i = 0; i < 16; i += 1)
      await client.exec(`INSERT INTO t (body) VALUES (zeroblob(${12 * MIB}))`);
    const large = await measureInterval(node, client);
    await client.exec('DELETE FROM t WHERE id > 1');
    await untilReleased(node, await compact([node]));
    const compacted = await measureInterval(node, client);

    // A quarter of 192 MiB, instead of the minimum of 16 MiB.
    expect(large / small).toBeCloseTo(3, 0);
    expect(compacted / small).toBeCloseTo(1, 1);
  });
});

describe('a compaction', () => {
  it('keeps every rowid, counter and header field', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    const tables = {
      plain: '(body)',
      indexed: '(body UNIQUE)',
      partial: '(body)',
      computed: "(body CHECK (body <> ''), size AS (length(body)) STORED, upper AS (upper(body)))",
      counted: '(id INTEGER PRIMARY KEY AUTOINCREMENT, body)',
    };
    for (const [name, columns] of Object.entries(tables)) {
      await client.exec(`CREATE TABLE ${name} ${columns};
        ${numbers(300)} INSERT INTO ${name} (body) SELECT 'word' || i FROM n;
        DELETE FROM ${name} WHERE rowid % 7 <> 0`);
    }
    await client.exec(`
      CREATE INDEX some ON partial (lower(body)) WHERE body > 'word2';
      CREATE VIRTUAL TABLE five USING fts5 (body, content = plain);
      CREATE VIRTUAL TABLE four USING fts4 (body, content=plain);
      INSERT INTO five (five) VALUES ('rebuild');
      INSERT INTO four (four) VALUES ('rebuild');
      CREATE VIRTUAL TABLE boxes USING rtree (id, low, high);
      INSERT INTO boxes SELECT rowid, rowid, rowid + 1 FROM plain;
      ANALYZE;
      PRAGMA user_version = 7;
      PRAGMA application_id = 9`);
    const queries = [
      ...Object.keys(tables).map((name) => `SELECT rowid, * FROM ${name}`),
      "SELECT body FROM five WHERE five MATCH 'word70'",
      "SELECT body FROM four WHERE four MATCH 'word70'",
      'SELECT body FROM boxes JOIN plain ON plain.rowid = id WHERE low = 70',
      'SELECT * FROM sqlite_sequence',
      'SELECT * FROM sqlite_stat1',
      'SELECT * FROM pragma_user_version, pragma_application_id, pragma_integrity_check',
    ];
    const read = () => Promise.all(queries.map(async (sql) => (await client.query(sql)).rows));
    const before = await read();

    await compact([node]);

    expect(await read()).toEqual(before);
    expect(before).toContainEqual([['word70']]);
  });

  it('leaves no file with deleted data, also on a node that was offline', async () => {
    const leader = await startNode({ networkLatencyMs: 100 });
    const follower = await addVoter(leader, { id: 2n, networkLatencyMs: 100 });
    const offline = await addVoter(leader, { id: 3n, networkLatencyMs: 100 });
    const nodes = [leader, follower, offline];
    const client = clientOf(nodes);
    const secret = 'c4ca4238a0b923820dcc509a6f75849b';
    await client.exec(`${CREATE}; INSERT INTO t VALUES (1, 'kept'), (2, '${secret}')`);
    await fill(client, 100);
    await expect.poll(() => snapshotIndexes(offline), WAIT).not.toEqual([]);
    await offline.host.stop();
    await client.exec('DELETE FROM t WHERE id > 1');
    const hasSecret = ({ directory }: TestNode): boolean =>
      readdirSync(directory).some((name) => readFileSync(join(directory, name)).includes(secret));
    expect(hasSecret(offline)).toBe(true);

    const index = await compact(nodes);
    await untilReleased(leader, index);
    await offline.start();

    for (const node of nodes) await untilReleased(node, index);
    expect(nodes.map(hasSecret)).toEqual([false, false, false]);
    for (const node of nodes) expect(storedBytes(node)).toBeLessThan(MIB);
    for (const node of nodes) await node.host.stop();
    for (const node of [follower, offline]) await node.start();
    expect((await client.query('SELECT * FROM t')).rows).toEqual([[1, 'kept']]);
    expect(nodes.flatMap(({ crashes }) => crashes)).toEqual([]);
  });

  // At its start, a node does not load an entry of the second size if a snapshot covers it.
  it.each([0, 32])(
    'deletes the old files that a crash has left next to a new snapshot of %i MiB',
    async (mebibytes) => {
      const node = await startNode();
      const client = clientOf([node]);
      await client.exec(CREATE);
      await fill(client, mebibytes + 2);
      await client.exec('DELETE FROM t WHERE id IN (SELECT id FROM t LIMIT 2000)');
      await node.host.stop();
      await node.start();
      await client.exec('CREATE TABLE later (id)');
      const saved = temporaryDirectory();
      onTestFinished(() => saved.remove());
      const listSegments = () => segmentsOf(readdirSync(node.directory));
      // A large compaction goes into one of two spare segments, which the node creates in the background.
      await expect
        .poll(() => listSegments().filter(({ kind }) => kind === 'open'), WAIT)
        .toHaveLength(3);
      const segments = listSegments();
      for (const { name } of segments) linkSync(join(node.directory, name), join(saved.path, name));
      const index = await compact([node]);
      await untilReleased(node, index);
      await client.exec('INSERT INTO later VALUES (1)');
      await node.host.stop();
      // An open segment has received the compaction, and was closed before the snapshot.
      let next = 1n;
      for (const segment of segments) {
        if (next > index) break;
        const file = join(saved.path, segment.name);
        const first = segment.kind === 'closed' ? segment.first : next;
        next = first + BigInt(scanSegment(readFileSync(file)).terms.length);
        const name = [first, next - 1n].map((it) => String(it).padStart(16, '0')).join('-');
        linkSync(file, join(node.directory, name));
      }
      expect(next).toBe(BigInt(index + 1));

      await node.start();
      await client.exec('INSERT INTO later VALUES (2)');

      await untilReleased(node, index);
      expect(await valueOf(client, 'SELECT count(*) FROM later')).toBe(2);
    },
  );
});
