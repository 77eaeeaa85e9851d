/** Recovery from a member that lacks the newest writes: the members that have them reject its archive. */
import { copyFile, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { databaseProcess } from '../cluster/processes.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { runProgram } from '../support/programs.js';

const ARCHIVE = 'recovery_db.tar.gz';
const TEST = { timeout: 400_000 };

const named = z.array(z.object({ name: z.string() }));

async function itemsAt(member: Daemon): Promise<string[]> {
  const { metadata } = await member.request('GET', '/1.0/items');
  return named.parse(metadata).map(({ name }) => name);
}

async function write(member: Daemon, name: string): Promise<void> {
  expect(await member.request('POST', '/1.0/items', { name })).toMatchObject({ status: 200 });
}

/** Kills the database process too, so that it leaves its segments open. The frozen daemon cannot restart it. */
async function cutPower(member: Daemon): Promise<void> {
  const database = databaseProcess(member.pid);
  member.signal('SIGSTOP');
  process.kill(database, 'SIGKILL');
  await member.kill();
  expect((await readdir(join(member.stateDir, 'database'))).join()).toContain('open-');
}

/** Kills all members, c3 first. Only c1 and c2 have the item "newest". */
async function stopWithStaleThird(cluster: DaemonCluster): Promise<[Daemon, Daemon, Daemon]> {
  await cluster.settled();
  const [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  await cutPower(third);
  await cluster.leader([first, second]);
  await write(first, 'newest');
  await Promise.all([cutPower(first), cutPower(second)]);
  return [first, second, third];
}

/** Runs `cluster edit` with the unchanged output of `cluster list --local`. */
async function edit(member: Daemon): Promise<void> {
  const list = await member.control('cluster', 'list', '--local', '--format', 'yaml');
  const argv = ['--state-dir', member.stateDir, 'cluster', 'edit', '--yes'];
  expect(await runProgram('microctl', argv, process.env, list)).toMatchObject({ code: 0 });
}

async function copyArchive(from: Daemon, ...targets: Daemon[]): Promise<void> {
  for (const to of targets) {
    await copyFile(join(from.stateDir, ARCHIVE), join(to.stateDir, ARCHIVE));
  }
}

/** The log position in the member's own row of `cluster list --local`. */
async function positionOf(member: Daemon): Promise<{ term: number; index: number; text: string }> {
  const csv = await member.control('cluster', 'list', '--local', '--format', 'csv');
  const own = csv.split('\n').find((line) => line.includes(`,${member.name},`)) ?? '';
  const [term = NaN, index = NaN] = own.split(',').slice(4).map(Number);
  return { term, index, text: `term ${term}, index ${index}` };
}

async function newerOf(a: Daemon, b: Daemon): Promise<[newer: Daemon, older: Daemon]> {
  const [ofA, ofB] = await Promise.all([positionOf(a), positionOf(b)]);
  return (ofA.term - ofB.term || ofA.index - ofB.index) >= 0 ? [a, b] : [b, a];
}

/** Starts a daemon that is expected to fail, and returns its last log line. */
async function rejectionOf(member: Daemon): Promise<string> {
  const child = member.spawn();
  await eventually(`${member.name} to reject the archive`, 30_000, async () => {
    if (child.exitCode === null) throw new Error(await member.log(5));
  });
  expect(await member.exit()).toEqual({ code: 1, signal: null });
  await member.gone();
  return member.log(1);
}

/** The content of every file in the state directory, except locks. */
async function filesOf({ stateDir }: Daemon): Promise<Record<string, string>> {
  const entries = await readdir(stateDir, { recursive: true, withFileTypes: true });
  const files: Record<string, string> = {};
  for (const entry of entries.filter((dirent) => dirent.isFile() && dirent.name !== 'node.lock')) {
    const path = join(entry.parentPath, entry.name);
    files[path] = (await readFile(path)).toString('base64');
  }
  return files;
}

it('rejects a stale archive, and keeps the write when recovered as advised', TEST, async () => {
  await using cluster = await DaemonCluster.form(3);
  const [first, second, stale] = await stopWithStaleThird(cluster);
  const stalePosition = await positionOf(stale);
  await edit(stale);
  await copyArchive(stale, first, second);

  for (const member of [first, second, first]) {
    const before = await filesOf(member);
    const rejection = await rejectionOf(member);
    expect(rejection).toContain(`"${member.name}" ends at ${(await positionOf(member)).text}`);
    expect(rejection).toContain(`the archive ends at ${stalePosition.text}`);
    expect(rejection).toContain(`Recover from "${member.name}"`);
    expect(await filesOf(member)).toEqual(before);
  }
  expect(await positionOf(stale)).toEqual(stalePosition);

  const [newest, other] = await newerOf(first, second);
  await rm(join(newest.stateDir, ARCHIVE));
  await edit(newest);
  await copyArchive(newest, other, stale);
  await Promise.all(cluster.members.map((member) => member.start()));
  expect(await itemsAt(stale)).toEqual(['newest']);
});

it('starts with its own data when the rejected archive is deleted', TEST, async () => {
  await using cluster = await DaemonCluster.form(3);
  const [first, second, stale] = await stopWithStaleThird(cluster);
  await edit(stale);
  await copyArchive(stale, first);
  await rejectionOf(first);

  await rm(join(first.stateDir, ARCHIVE));
  await Promise.all([first.start(), second.start()]);
  expect(await itemsAt(first)).toEqual(['newest']);
});

it('loads a stale archive only with --discard-newer-data, and keeps a backup', TEST, async () => {
  await using cluster = await DaemonCluster.form(3);
  const [first, second, stale] = await stopWithStaleThird(cluster);
  await edit(stale);
  await copyArchive(stale, first, second);

  expect(await stale.control('cluster', 'load')).toContain('already has the data');
  for (const member of [first, second]) {
    const { text } = await positionOf(member);
    expect(await member.tryControl('cluster', 'load')).toMatchObject({
      code: 1,
      err: expect.stringContaining('cluster load --discard-newer-data'),
    });
    const loaded = await member.control('cluster', 'load', '--discard-newer-data');
    expect(loaded).toContain(`Discarded newer data: the log of this member ended at ${text}`);
    expect(loaded).toContain(join(member.stateDir, 'db_backup.'));
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  expect(await itemsAt(first)).toEqual([]);
});

it(
  'rejects archives in both directions after the stale member has accepted writes',
  TEST,
  async () => {
    await using cluster = await DaemonCluster.form(3);
    const [first, second, stale] = await stopWithStaleThird(cluster);
    const [newest] = await newerOf(first, second);
    await stale.control('cluster', 'edit', '--lost', 'c1,c2', '--yes');
    await stale.start();
    // Enough entries that the positions alone would call this member the newest.
    const { index } = await positionOf(newest);
    await eventually('the stale member to pass the others', 60_000, async () => {
      await stale.control('sql', 'INSERT INTO items (name) VALUES (hex(randomblob(8)))');
      expect((await positionOf(stale)).index).toBeGreaterThan(index);
    });
    await stale.kill();

    await edit(stale);
    await copyArchive(stale, newest);
    expect(await rejectionOf(newest)).toContain('have diverged');

    await rm(join(newest.stateDir, ARCHIVE));
    await edit(newest);
    await copyArchive(newest, stale);
    expect(await rejectionOf(stale)).toContain('have diverged');
  },
);
