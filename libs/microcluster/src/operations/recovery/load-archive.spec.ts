/** Loading an archive on a member that already has data, with real databases. */
import { copyFile, cp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { isRaftFile, NodeDirectory } from '@microcluster/dqlite/internal';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { goArchive } from './go-archive.fixture.js';
import { loadRecoveryArchive } from './load-archive.js';
import { prepareLoad } from './load.js';
import { readLogPosition } from './log-position.js';
import { formatMembers, nodeOf, parseMembers } from './member-records.js';
import { MEMBERS, Members, MOVED, openNode } from './member.fixture.js';
import { RECOVERY_ARCHIVE } from './pending-archive.js';
import { recoverFromQuorumLoss } from './recover.js';
import { acquireOfflineLock } from './offline-lock.js';

let members: Members;
/** The state directories of c1 before and after one more write, each after `cluster edit`. */
let stale: string;
let newest: string;

let copies = 0;
async function copyOf(state: string): Promise<string> {
  copies += 1;
  const copy = path.join(members.root, `copy-${copies}`);
  await cp(state, copy, { recursive: true });
  return copy;
}

async function edited(state: string, list = MEMBERS, lost: string[] = []): Promise<string> {
  const copy = await copyOf(state);
  await recoverFromQuorumLoss(copy, list, { lost, contactLimitMs: 2_000 });
  return copy;
}

/** A copy of `state` that contains the recovery archive from `source`. */
async function receiving(state: string, source: string): Promise<string> {
  const copy = await copyOf(state);
  await copyFile(path.join(source, RECOVERY_ARCHIVE), path.join(copy, RECOVERY_ARCHIVE));
  return copy;
}

beforeAll(async () => {
  members = await Members.create();
  stale = await edited(members.state('c1'));
  const app = await openNode(members.database('c1'), '127.0.0.1:1');
  try {
    await app.client('db.bin').exec('INSERT INTO t VALUES (43)');
  } finally {
    await app.close();
  }
  // The node has overwritten the list with its real, single-member configuration.
  await new NodeDirectory(members.database('c1')).writeServers(MEMBERS.map(nodeOf));
  newest = await edited(members.state('c1'));
});
afterAll(() => members[Symbol.asyncDispose]());

it('reports the same position after any number of recoveries, and 0 for a spare', async () => {
  const position = await readLogPosition(members.state('c1'));
  expect(position?.index).toBeGreaterThan(1n);
  expect(await readLogPosition(await edited(newest))).toEqual(position);
  expect(await readLogPosition(members.state('c2'))).toEqual({ id: 2n, term: 0n, index: 0n });
});

it('rejects a stale archive even if repeated recoveries made its log longer', async () => {
  const repeated = await edited(await edited(await edited(stale)));
  const state = await receiving(members.state('c1'), repeated);
  await expect(loadRecoveryArchive(state)).rejects.toMatchObject({
    code: 'RECOVERY_ARCHIVE_STALE',
  });
});

it('rejects a stale archive from a Go member', async () => {
  const source = path.join(stale, 'database');
  const names = (await readdir(source)).filter((n) => isRaftFile(n) || n === 'cluster.yaml');
  const files = await Promise.all(
    names.map(async (name) => ({ name, content: await readFile(path.join(source, name)) })),
  );
  files.push(
    { name: 'dqlite-lock', content: Buffer.alloc(0) },
    { name: 'recovery.yaml', content: Buffer.from(formatMembers(MEMBERS)) },
  );
  const state = await copyOf(members.state('c1'));
  await writeFile(path.join(state, RECOVERY_ARCHIVE), goArchive(files, 'ustar'));
  await expect(loadRecoveryArchive(state)).rejects.toMatchObject({
    code: 'RECOVERY_ARCHIVE_STALE',
  });
});

it('loads an archive with the same position', async () => {
  const state = await receiving(members.state('c1'), newest);
  expect(await loadRecoveryArchive(state)).toMatchObject({
    status: 'loaded',
    discarded: undefined,
  });
});

it('drops the member table changes of an abandoned edit, and keeps other SQL', async () => {
  const state = await receiving(await edited(stale, MOVED, ['c2']), newest);
  await loadRecoveryArchive(state);
  expect(await readFile(path.join(state, 'patch.global.sql'), 'utf8')).toBe('SELECT 1;\n');
});

it('resumes an interrupted discardNewerData load without needing the option again', async () => {
  const state = await receiving(members.state('c1'), stale);
  await prepareLoad(state, new Date(), { discardNewerData: true });
  expect(await loadRecoveryArchive(state)).toEqual({ status: 'resumed' });
  expect(await readLogPosition(state)).toEqual(await readLogPosition(stale));
});

it('loads an archive that was replaced after an interrupted load', async () => {
  const state = await receiving(members.state('c2'), stale);
  await prepareLoad(state, new Date());
  await copyFile(path.join(newest, RECOVERY_ARCHIVE), path.join(state, RECOVERY_ARCHIVE));
  expect(await loadRecoveryArchive(state)).toMatchObject({ status: 'loaded' });
  expect((await readLogPosition(state))?.index).toBe((await readLogPosition(newest))?.index);
});

it('changes nothing when it is aborted, the state is locked, or the archive is missing', async () => {
  const state = await receiving(members.state('c1'), stale);
  const options = { discardNewerData: true };
  const signal = AbortSignal.abort(new Error('aborted'));
  await expect(loadRecoveryArchive(state, { ...options, signal })).rejects.toThrow('aborted');
  const lock = await acquireOfflineLock(state);
  try {
    await expect(loadRecoveryArchive(state, options)).rejects.toThrow('Daemon is running');
  } finally {
    lock.release();
  }
  await rm(path.join(state, RECOVERY_ARCHIVE));
  await expect(loadRecoveryArchive(state, options)).rejects.toThrow(
    `${RECOVERY_ARCHIVE} does not exist`,
  );
  expect(await readLogPosition(state)).toEqual(await readLogPosition(members.state('c1')));
  expect((await readdir(state)).filter((name) => /^(recover|db_backup)/.test(name))).toEqual([]);
});

it('accepts the position fields of cluster list --local in an edited list', () => {
  const list = `${formatMembers(MEMBERS)}  log_term: 2\n  log_index: 40\n`;
  expect(parseMembers(list, 'The list')).toEqual(MEMBERS);
});
