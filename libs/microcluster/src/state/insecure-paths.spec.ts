import { chmod, chown, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findInsecurePaths, type AccountFiles } from './insecure-paths.js';
import { StateDirectory } from './state-directory.js';

const USERS = 4_000;
const ALICE = 4_001;
const UNKNOWN = 4_002;

let parent: string;
let root: string;
let files: AccountFiles;

beforeEach(async () => {
  parent = await mkdtemp(path.join(tmpdir(), 'open-'));
  root = path.join(parent, 'state');
  await mkdir(path.join(root, 'truststore'), { recursive: true });
  await chmod(root, 0o755);
  await chmod(path.join(root, 'truststore'), 0o700);
  files = {
    passwd: path.join(parent, 'passwd'),
    group: path.join(parent, 'group'),
    containerMarkers: [],
  };
  await writeFile(
    files.passwd,
    `root:x:0:0::/root:/bin/sh\nalice:x:${ALICE}:${ALICE}::/:/bin/sh\nbob:x:4003:${USERS}::/:/bin/sh\n`,
  );
  await writeFile(files.group, `root:x:0:bob\nalice:x:${ALICE}:\nusers:x:${USERS}:alice\n`);
});
afterEach(() => rm(parent, { recursive: true }));

describe('the state directory and its subdirectories', () => {
  it.each([0o700, 0o711, 0o750, 0o755, 0o1755])('may have the mode %o', async (mode) => {
    await chmod(root, mode);
    expect(await findInsecurePaths(root, undefined, files)).toEqual([]);
  });

  it.each(['', 'truststore'])('must not be world-writable: "%s"', async (subdirectory) => {
    const directory = path.join(root, subdirectory);
    await chmod(directory, 0o1777);
    expect(await findInsecurePaths(root, undefined, files)).toEqual([
      { path: directory, writers: 'Every user of this machine', mode: '1777' },
    ]);
    // Other users cannot reach anything inside a directory that they cannot enter.
    await chmod(root, 0o700);
    expect(await findInsecurePaths(root, undefined, files)).toEqual([]);
  });

  it('must not contain world-writable files of the member', async () => {
    const names = ['patch.global.sql', 'notes.txt', 'truststore/c1.yaml'];
    for (const name of names) {
      await writeFile(path.join(root, name), '');
      await chmod(path.join(root, name), 0o666);
    }
    const found = async () =>
      (await findInsecurePaths(root, undefined, files)).map((candidate) => candidate.path);
    // Other users cannot enter the trust store.
    expect(await found()).toEqual([path.join(root, 'patch.global.sql')]);
    await chmod(path.join(root, 'truststore'), 0o755);
    expect(await found()).toContain(path.join(root, 'truststore/c1.yaml'));
  });

  it('may be missing', async () => {
    expect(await findInsecurePaths(path.join(root, 'none'), undefined, files)).toEqual([]);
  });
});

// Changing a directory's group requires root.
describe.skipIf(process.getuid?.() !== 0)('a group-writable directory', () => {
  async function openTo(group: number, controlGroup?: number, mode = 0o775) {
    await chown(root, ALICE, group);
    await chmod(root, mode);
    return findInsecurePaths(root, controlGroup, files);
  }

  it('is allowed if the group has no other members', async () => {
    expect(await openTo(ALICE)).toEqual([]);
    expect(await openTo(UNKNOWN)).toEqual([]);
  });

  it('is allowed if the group already has full control through the control socket', async () => {
    expect(await openTo(USERS, USERS)).toEqual([]);
    expect(await openTo(0)).toEqual([]);
  });

  it("is reported otherwise, with the group's members", async () => {
    expect(await openTo(USERS)).toEqual([{ path: root, writers: 'The group of bob', mode: '775' }]);
    expect(await openTo(USERS, undefined, 0o2775)).toMatchObject([{ mode: '2775' }]);
    expect(await openTo(USERS, ALICE, 0o2775)).toMatchObject([{ mode: '2775' }]);
  });
});

it('the daemon does not start if other users can write to its state, and prints the fix', async () => {
  const open = path.join(root, 'truststore');
  await chmod(open, 0o777);
  await expect(StateDirectory.open(root)).rejects.toThrow(
    `Every user of this machine can write to ${open} (mode 777), which lets them add trusted certificates. Check for unexpected files, then run: chmod go-w ${open}`,
  );
  await chmod(open, 0o755);
  await (await StateDirectory.open(root)).close();
});
