/** Damages the files of a real node, and checks what its next start reports. */
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isRaftFile, segmentsOf, snapshotsOf } from '../../native/raft-files.js';
import { timeLimit } from '../../time-limit.js';
import { TestCluster, type TestMember } from '../app.fixture.js';

const REMEDY =
  'remove this node from the cluster and rejoin it with an empty directory, or, if it is the only node, bootstrap a new cluster and restore a backup';

let cluster: TestCluster;
let node: TestMember;
beforeAll(async () => {
  cluster = await TestCluster.of(1, { snapshot: { threshold: 8, trailing: 8 } });
  const [only] = cluster.members;
  if (only === undefined) throw new Error('no member');
  node = only;
  const db = node.app.client('test');
  await db.exec('CREATE TABLE t (v INTEGER)');
  for (let value = 0; value < 20; value += 1) await db.exec('INSERT INTO t VALUES (?)', [value]);
  await node.app.close();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** A copy of the stopped node's directory. */
function copy(): string {
  const directory = cluster.directory();
  cpSync(node.directory, directory, { recursive: true });
  return directory;
}

function contentOf(directory: string): Record<string, string> {
  const names = readdirSync(directory).toSorted();
  return Object.fromEntries(
    names.map((name) => [name, readFileSync(join(directory, name), 'base64')]),
  );
}

function metadataIn(directory: string): string[] {
  return readdirSync(directory).filter((name) => name.startsWith('metadata'));
}

function lastSegmentIn(directory: string): string {
  const segment = segmentsOf(readdirSync(directory)).findLast(({ kind }) => kind === 'closed');
  if (segment === undefined) throw new Error('there is no closed segment');
  return segment.name;
}

/** Inverts bytes, so that every one of them changes. */
function overwrite(file: string, from: number, bytes: number): void {
  const content = readFileSync(file);
  for (const [at, byte] of content.subarray(from, from + bytes).entries()) {
    content[from + at] = byte ^ 0xff;
  }
  writeFileSync(file, content);
}

const start = (directory: string) =>
  cluster.open(node.address, directory).then(({ app }) => app.close());

describe('a start on existing Raft files', () => {
  it.each<[string, string, (directory: string) => string]>([
    [
      'metadata that was overwritten',
      'it is not valid Raft metadata',
      (directory) => {
        const [name = ''] = metadataIn(directory);
        overwrite(join(directory, name), 0, 32);
        return name;
      },
    ],
    [
      'zeroed metadata, as after a power failure',
      'it is not valid Raft metadata',
      (directory) => {
        const [name = ''] = metadataIn(directory);
        writeFileSync(join(directory, name), Buffer.alloc(32));
        return name;
      },
    ],
    [
      'truncated metadata',
      'it is missing or truncated, so this node has lost its Raft term and vote',
      (directory) => {
        for (const name of metadataIn(directory)) truncateSync(join(directory, name), 5);
        return 'metadata1';
      },
    ],
    [
      'no metadata',
      'it is missing or truncated, so this node has lost its Raft term and vote',
      (directory) => {
        for (const name of metadataIn(directory)) rmSync(join(directory, name));
        return 'metadata1';
      },
    ],
    [
      'a voter without any Raft file',
      'it is missing or truncated, so this node has lost its Raft term and vote',
      (directory) => {
        for (const name of readdirSync(directory).filter(isRaftFile)) rmSync(join(directory, name));
        return 'metadata1';
      },
    ],
    [
      'a segment with a broken header',
      'it holds only 0 readable entries of ',
      (directory) => {
        const name = lastSegmentIn(directory);
        overwrite(join(directory, name), 8, 40);
        return name;
      },
    ],
    [
      'a segment with an invalid format',
      'it holds only 0 readable entries of ',
      (directory) => {
        const name = lastSegmentIn(directory);
        overwrite(join(directory, name), 0, 8);
        return name;
      },
    ],
    [
      'a truncated segment',
      'readable entries of ',
      (directory) => {
        const name = lastSegmentIn(directory);
        truncateSync(join(directory, name), readFileSync(join(directory, name)).length - 1);
        return name;
      },
    ],
    [
      'a segment with a flipped bit in its data',
      'readable entries of ',
      (directory) => {
        const name = lastSegmentIn(directory);
        const file = join(directory, name);
        overwrite(file, readFileSync(file).length - 200, 1);
        return name;
      },
    ],
  ])(
    'is rejected with the file and the remedy, and changes nothing: %s',
    async (_what, why, damage) => {
      const directory = copy();
      const file = join(directory, damage(directory));
      const before = contentOf(directory);

      const rejection = await start(directory).catch((error: unknown) => error);

      expect(rejection).toMatchObject({ code: 'STATE_FILES' });
      expect(String(rejection)).toContain(`${file}: `);
      expect(String(rejection)).toContain(why);
      expect(String(rejection)).toContain(REMEDY);
      expect(contentOf(directory)).toEqual(before);
    },
  );

  it('names info.yaml if a digit of its ID has changed', async () => {
    const directory = copy();
    const file = join(directory, 'info.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('ID: 3', 'ID: 2'));

    await expect(start(directory)).rejects.toThrow(/the ID 2\d+ in info.yaml, but 3\d+ in/);
  });

  it('succeeds with one metadata file if a crash has truncated the other', async () => {
    const directory = copy();
    const [whole] = metadataIn(directory);
    writeFileSync(join(directory, whole === 'metadata1' ? 'metadata2' : 'metadata1'), 'torn');

    await expect(start(directory)).resolves.toBeUndefined();
  });

  it('succeeds with the empty segments of a joining node that no leader has contacted', async () => {
    const directory = cluster.directory();
    writeFileSync(join(directory, 'info.yaml'), `{ ID: 7, Address: "${node.address}", Role: 0 }`);
    writeFileSync(join(directory, 'cluster.yaml'), '[]');
    writeFileSync(join(directory, 'open-1'), Buffer.alloc(4096));

    await expect(start(directory)).resolves.toBeUndefined();
  });

  it('names a segment and the remedy if the snapshots are missing', async () => {
    const directory = copy();
    for (const { name } of snapshotsOf(readdirSync(directory))) rmSync(join(directory, name));

    const rejection = await cluster
      .open(node.address, directory)
      .catch((error: unknown) => String(error));

    expect(rejection).toMatch(/\/\d+-\d+: it does not continue the log, which ends at entry 0/);
    expect(rejection).toContain(REMEDY);
  });

  it('succeeds with all data if the files are intact', async () => {
    const { app } = await cluster.open(node.address, copy());
    await app.ready(timeLimit(60_000));

    expect((await app.client('test').query('SELECT count(*) FROM t')).rows).toEqual([[20]]);
  });
});

describe('a start after a crash during a log truncation', () => {
  let whole: TestCluster;
  let stopped: TestMember;
  beforeAll(async () => {
    whole = await TestCluster.of(1);
    const [only] = whole.members;
    if (only === undefined) throw new Error('no member');
    stopped = only;
    const db = stopped.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');
    await db.exec('INSERT INTO t VALUES (1), (2)');
    await stopped.app.close();
  });
  afterAll(() => whole[Symbol.asyncDispose]());

  it.each([
    ['before it wrote anything', 0],
    ['while it wrote', 100],
    ['before it deleted what it had copied', Infinity],
  ])('that happened %s keeps all data', async (_when, bytes) => {
    const directory = whole.directory();
    cpSync(stopped.directory, directory, { recursive: true });
    const longer = lastSegmentIn(directory);
    const [first = '', last = ''] = longer.split('-');
    const shorter = `${first}-${String(BigInt(last) - 1n).padStart(16, '0')}`;
    const content = readFileSync(join(directory, longer));
    writeFileSync(join(directory, shorter), content.subarray(0, bytes));

    const { app } = await whole.open(stopped.address, directory);
    await app.ready(timeLimit(60_000));

    expect((await app.client('test').query('SELECT count(*) FROM t')).rows).toEqual([[2]]);
    expect(readdirSync(directory)).not.toContain(shorter);
    await app.close();
  });
});
