/** A member whose log a later libdqlite has written. `later-format.spec.ts` in `libs/dqlite` has the kinds of files. */
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { takeOfflineBackup } from '../backup/offline-backup.js';
import { recoverAtStart } from './at-start.js';
import { loadRecoveryArchive } from './load-archive.js';
import { MEMBERS, Members } from './member.fixture.js';
import { RECOVERY_ARCHIVE } from './pending-archive.js';
import { recoverFromQuorumLoss } from './recover.js';

let members: Members;
let state: string;

beforeAll(async () => {
  members = await Members.create();
  state = members.state('c2');
  const segment = Buffer.alloc(64, 7);
  segment.writeBigUInt64LE(2n);
  await writeFile(path.join(members.database('c2'), 'open-1'), segment);
  const { tarball } = await recoverFromQuorumLoss(members.state('c1'), MEMBERS);
  await copyFile(tarball, path.join(state, RECOVERY_ARCHIVE));
});
afterAll(() => members[Symbol.asyncDispose]());

async function contents(): Promise<string[][]> {
  const database = members.database('c2');
  const read = async (name: string) => [name, await readFile(path.join(database, name), 'hex')];
  return Promise.all((await readdir(database)).map(read));
}

it.each<[string, () => Promise<unknown>]>([
  ['start', () => recoverAtStart(state, console)],
  ['back up', () => takeOfflineBackup(state, path.join(state, 'a.mcb'), '1', timeLimit(60_000))],
  ['recover', () => recoverFromQuorumLoss(state, MEMBERS, { discardDamagedData: true })],
  ['load an archive', () => loadRecoveryArchive(state, { discardNewerData: true })],
])('refuses to %s, and keeps its files', async (_, operation) => {
  const before = await contents();

  await expect(operation()).rejects.toMatchObject({ code: 'LATER_FORMAT' });
  expect(await contents()).toEqual(before);
});
