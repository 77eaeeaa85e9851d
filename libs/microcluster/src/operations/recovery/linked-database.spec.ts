/** Offline operations on members whose database directory is a link to another disk. */
import { copyFile, lstat, readdir, readFile, rename, symlink } from 'node:fs/promises';
import path from 'node:path';
import * as tar from 'tar';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { takeOfflineBackup } from '../backup/offline-backup.js';
import { recoverAtStart } from './at-start.js';
import { MEMBERS, Members } from './member.fixture.js';
import { recoverFromQuorumLoss } from './recover.js';

let members: Members;
beforeEach(async () => {
  members = await Members.create();
  for (const name of ['c1', 'c2']) {
    await rename(members.database(name), diskOf(name));
    await symlink(diskOf(name), members.database(name));
  }
});
afterEach(() => members[Symbol.asyncDispose]());

const diskOf = (name: string) => path.join(members.root, `disk-of-${name}`);

async function contentsOf(directory: string): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const name of await readdir(directory)) {
    if (name !== 'node.lock') contents[name] = await readFile(path.join(directory, name), 'latin1');
  }
  return contents;
}

it("a backup does not modify the member's files", async () => {
  const before = await contentsOf(diskOf('c1'));
  const file = path.join(members.root, 'backup');
  const signal = AbortSignal.timeout(60_000);
  await takeOfflineBackup(members.state('c1'), file, '', signal).catch(() => undefined);
  expect(await contentsOf(diskOf('c1'))).toEqual(before);
});

it("a recovery backs up the link's target, and a load writes to it", async () => {
  const before = Object.keys(await contentsOf(diskOf('c1')));
  const { backup, tarball } = await recoverFromQuorumLoss(members.state('c1'), MEMBERS, {
    contactLimitMs: 1_000,
  });
  const kept: string[] = [];
  await tar.list({ file: backup, onEntry: (entry) => void kept.push(entry.path) });
  expect(kept).toEqual(expect.arrayContaining(before.map((name) => `database/${name}`)));

  await copyFile(tarball, path.join(members.state('c2'), 'recovery_db.tar.gz'));
  await recoverAtStart(members.state('c2'), { warn: () => undefined });

  expect((await lstat(members.database('c2'))).isSymbolicLink()).toBe(true);
  const segments = (names: readonly string[]) => names.filter((name) => /^\d+-\d+$/.test(name));
  const loaded = await readdir(diskOf('c2'));
  expect(segments(loaded)).toEqual(segments(await readdir(diskOf('c1'))));
  expect(loaded.filter((name) => name.startsWith('.'))).toEqual([]);
});
