/** Imitates later formats in the files of a real node. No release of libdqlite has one yet. */
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { CLOSED, editFile, fileIn, filesIn, OPEN, SNAPSHOT } from './damage.fixture.js';
import { TestCluster } from '../../src/app/app.fixture.js';
import { adoptRecovered } from '../../src/app/recovery/adoption.js';
import { readLogHistory } from '../../src/app/recovery/log-history.js';
import { rewriteMembership } from '../../src/app/recovery/membership-rewrite.js';
import { InProcessNode } from '../../src/process/in-process-node.js';
import type { NodeInfo } from '../../src/values.js';
import { LOG_RECORD, METADATA_FILES } from '../../src/native/raft-files.js';
import { rejectLaterFormat } from '../../src/native/log-check/later-format.js';
import {
  assessDamage,
  discardDamage,
  findDamagedFiles,
} from '../../src/native/log-check/log-check.js';

const LATER_FORMAT = { code: 'LATER_FORMAT' };

let cluster: TestCluster;
let self: NodeInfo;
/** A snapshot, closed segments and an open one, as a crash leaves them. */
let original: string;

beforeAll(async () => {
  cluster = await TestCluster.of(1, { snapshot: { threshold: 5, trailing: 100 } });
  const [{ app: first, directory }] = cluster.members;
  self = { id: first.id, address: first.address, role: 'voter' };
  for (const table of 'abcde') await first.client('test').exec(`CREATE TABLE ${table} (body)`);
  await vi.waitUntil(() => filesIn(directory, SNAPSHOT).length > 0, 60_000);
  await first.close();
  const { app } = await cluster.open(self.address, directory, {
    snapshot: { threshold: 100, trailing: 100 },
  });
  await app.client('test').exec("INSERT INTO a VALUES ('acknowledged')");
  original = cluster.directory();
  cpSync(directory, original, { recursive: true });
  // Most of an open segment is unused, and would only slow the tests down.
  for (const file of filesIn(original, OPEN)) truncateSync(file, 128 * 1024);
  await app.close();
});
afterAll(() => cluster[Symbol.asyncDispose]());

function copy(): string {
  const directory = cluster.directory();
  cpSync(original, directory, { recursive: true });
  return directory;
}

const contents = (directory: string) =>
  readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'base64')]);
const setFormat = (file: string, format: number) =>
  editFile(file, (bytes) => bytes.writeBigUInt64LE(BigInt(format)));

/** Also puts a word after the number, so that the rest is not valid in format 1. */
function setLayout(file: string, format: number): void {
  writeFileSync(file, Buffer.concat([Buffer.alloc(8), readFileSync(file)]));
  setFormat(file, format);
}

const FILES = Object.entries<(directory: string) => string>({
  'an open segment': (directory) => fileIn(directory, OPEN, 0),
  'a closed segment': (directory) => fileIn(directory, CLOSED),
  "a snapshot's metadata": (directory) => `${fileIn(directory, SNAPSHOT)}.meta`,
  "Raft's metadata": (directory) => join(directory, METADATA_FILES[0]),
});

const start = (directory: string) =>
  cluster.open(self.address, directory, { host: new InProcessNode() });
const recover = (directory: string) =>
  rewriteMembership({ directory, host: new InProcessNode(), members: [self] });
const adopt = (source: string, directory: string) =>
  adoptRecovered({ source, directory, members: [self], discardNewerData: true });

describe.each([...FILES, ['a snapshot', (directory) => fileIn(directory, SNAPSHOT)]])(
  '%s in a later format',
  (_, fileOf) => {
    it.each<[string, (directory: string) => unknown]>([
      ['a start', start],
      ['a recovery', recover],
      ['an adoption', (directory) => adopt(original, directory)],
      ['a comparison of logs', readLogHistory],
      ['the search for damage', assessDamage],
      ['the removal of damage', discardDamage],
    ])('stops %s, which changes nothing', async (_name, operation) => {
      const directory = copy();
      const file = setFormat(fileOf(directory), 2);
      const before = contents(directory);

      await expect(async () => operation(directory)).rejects.toMatchObject({
        ...LATER_FORMAT,
        message: expect.stringContaining(`${file} has format 2`),
      });
      expect(contents(directory)).toEqual(before);
    });
  },
);

it('is found inside a compressed snapshot', async () => {
  const directory = copy();
  // An LZ4 frame: its header, one stored block with the word 2, and its end.
  const frame = ['04224d18604082', '08000080', '0200000000000000', '00000000'];
  writeFileSync(fileIn(directory, SNAPSHOT), frame.join(''), 'hex');
  const before = contents(directory);

  await expect(start(directory)).rejects.toMatchObject(LATER_FORMAT);
  await expect(recover(directory)).rejects.toMatchObject(LATER_FORMAT);
  expect(contents(directory)).toEqual(before);
});

it("is not mistaken for a lost vote if Raft's metadata has other names", async () => {
  const directory = copy();
  for (const name of METADATA_FILES) rmSync(join(directory, name), { force: true });
  setFormat(fileIn(directory, CLOSED), 2);

  await expect(start(directory)).rejects.toMatchObject(LATER_FORMAT);
});

describe.each(FILES)('the number 3 in %s', (_, fileOf) => {
  it('is damage if nothing else has changed since the pinned engine wrote the file', () => {
    const directory = copy();
    const file = setFormat(fileOf(directory), 3);

    expect(() => rejectLaterFormat(directory)).not.toThrow();
    expect(findDamagedFiles(directory)).toContainEqual(expect.stringContaining(file));
  });

  it.each<[string, (directory: string) => unknown]>([
    ['another build has run', (directory) => rmSync(join(directory, LOG_RECORD))],
    ['a second file has it', (directory) => setFormat(fileIn(directory, CLOSED, 0), 3)],
    ['the layout differs too', (directory) => setLayout(fileOf(directory), 3)],
  ])('is a later format if %s', (_name, change) => {
    const directory = copy();
    setFormat(fileOf(directory), 3);
    change(directory);

    expect(() => rejectLaterFormat(directory)).toThrow('has format 3');
  });
});

it.each([0, 257])('takes the number %d for damage, whichever build has run', (format) => {
  const directory = copy();
  rmSync(join(directory, LOG_RECORD));
  const file = setFormat(fileIn(directory, OPEN, 0), format);

  expect(assessDamage(directory)?.description).toBe(`${file}: its header is corrupt`);
});
