/** A new member of a released union breaks every exhaustive `switch` or `Record` over it. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { REPOSITORY } from '../support/programs.js';
import { RELEASES, unpack } from './releases.js';
import { readReports } from './reported-names.js';
import { reportedUnions, widenedUnions } from './reported-unions.js';

/** Later releases widened their unions, as docs/upgrade-steps.md describes. Do not add another. */
const ALREADY_WIDENED = ['39f849c', '5f95f7c', '28e2d7c2'];

const manual = await readFile(join(REPOSITORY, 'docs/compatibility.md'), 'utf8');
const [, listing = ''] = /^### Open sets\n\n(.*)/m.exec(manual) ?? [];
const OPEN_SETS = Array.from(listing.matchAll(/`([A-Z]\w+)`/g), ([, name]) => name);

const unionsIn = (root: string) => reportedUnions(readReports(root));
const today = unionsIn(REPOSITORY);

it.each(RELEASES.filter((release) => !ALREADY_WIDENED.includes(release)))(
  'no union of %s has gained a member, except for the open sets',
  async (release) => {
    await using unpacked = await unpack(release);

    expect(widenedUnions(unionsIn(unpacked.directory), today, OPEN_SETS)).toEqual([]);
  },
);

it.each([
  ['5f95f7c', 'libs/microcluster/api/index.txt: ClusterEvent.type gains "address-changed"'],
  ['28e2d7c2', 'libs/dqlite/api/index.txt: Consistency gains "local"'],
])('notices the break after %s', async (release, line) => {
  await using unpacked = await unpack(release);

  expect(widenedUnions(unionsIn(unpacked.directory), today, OPEN_SETS)).toContain(line);
});

it('notices a new member at any depth, unless it belongs to an open set', async () => {
  const root = await temporaryFolder();
  await mkdir(join(root, 'libs/cli/api'), { recursive: true });
  const withMember = async (member: string) => {
    await writeFile(
      join(root, 'libs/cli/api/index.txt'),
      `export type Open = 'a' | 'b' ${member};
      export interface Failure { code: Open | 'other'; }
      export interface Job { states?: readonly ('on' | 'off' ${member})[]; id: string | number ${member && '| null'}; }
      export declare class Queue { watch(listener: (kind: 1 | 2 ${member}) => void): Promise<'x' | 'y' ${member}>; }`,
    );
    return unionsIn(root);
  };

  const lines = widenedUnions(await withMember(''), await withMember("| 'new'"), ['Open']);

  expect(lines.map((line) => line.replace(/^.*: /, '')).toSorted()).toEqual([
    'Job.id gains null',
    'Job.states[] gains "new"',
    'Queue.watch()<0> gains "new"',
    'Queue.watch(0)(0) gains "new"',
  ]);
});
