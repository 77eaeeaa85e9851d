/** `microctl database verify`, and damage to the files of running members. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  changeData,
  CLOSED,
  fileIn,
  filesIn,
  flipBit,
  SNAPSHOT,
} from '../../libs/dqlite/test/disk/damage.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { lostWrites, Writer } from '../support/writer.js';
import {
  databaseOf,
  diagnosisOf,
  expectEqualCopies,
  nodeOf,
  untilHealthy,
  write,
} from './members.js';

const DOOR = "CREATE TABLE door AS SELECT 'the door is locked' AS state";

async function changeCopy(member: Daemon, from: string, to: string): Promise<void> {
  await member.stop();
  changeData(databaseOf(member), from, to);
  await member.start();
}

async function problemsAt(member: Daemon): Promise<string> {
  const { code, out, err } = await member.tryControl('database', 'verify');
  expect(code, out + err).toBe(2);
  return out;
}

it('finds equal copies while all members write, although free pages differ', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1, , c3] = cluster.members;
  await c1.control(
    'sql',
    "CREATE TABLE t AS SELECT replace(hex(zeroblob(50000)), '00', 'freed page') AS body; DELETE FROM t",
  );
  await expectEqualCopies(c1);
  await changeCopy(c3, 'freed page', 'other data');
  const writers = cluster.members.map((member) => new Writer(member, member.name, 20));
  for (const writer of writers) onTestFinished(() => writer.stop());

  for (const member of cluster.members) await expectEqualCopies(member);

  await c3.stop();
  expect(await problemsAt(c1)).toMatch(/^c1: ok .*\nc2: ok .*\nc3: unchecked /);
});

it('reports a difference without a majority, and otherwise repairs it, even on the leader', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1, c2, c3] = cluster.members;
  await c1.control('sql', DOOR);
  await expectEqualCopies(c1);
  await changeCopy(c3, 'door is locked', 'door is opened');
  const nodes = await Promise.all(cluster.members.map(nodeOf));

  await c2.stop();
  expect(await problemsAt(c1)).toMatch(
    /^c1: failed .* no copy has a majority\)\nc2: unchecked .*\nc3: failed /,
  );
  expect(await diagnosisOf(c1)).toContain('The database of c3 has failed its verification');
  expect(await Promise.all(cluster.members.map(nodeOf))).toEqual(nodes);

  await c2.start();
  await c1.control('cluster', 'transfer-leadership', 'c3');
  expect(await c1.control('sql', 'SELECT * FROM door')).toContain('opened');
  expect(await problemsAt(c3)).toMatch(/^c1: ok .*\nc2: ok .*\nc3: repairing /);
  await expect.poll(() => nodeOf(c3)).not.toBe(nodes[2]);
  await untilHealthy(cluster.members);

  expect(await diagnosisOf(c1)).not.toContain('failed its verification');
  await c1.control('cluster', 'transfer-leadership', 'c3');
  expect(await c1.control('sql', 'SELECT * FROM door')).toContain('locked');
  await expectEqualCopies(c1);
});

it('a member that differs does not use its copy again after a crash', async () => {
  await using cluster = await DaemonCluster.form(3, {
    program: testProgram('test/failpoints/microd'),
  });
  const [c1, , c3] = cluster.members;
  await c1.control('sql', DOOR);
  await expectEqualCopies(c1);
  await changeCopy(c3, 'door is locked', 'door is opened');
  writeFileSync(`${c3.stateDir}.failpoint`, 'move:requested');

  expect(await problemsAt(c1)).toContain('c3: repairing');
  await c3.exit();
  await c3.start();

  await expectEqualCopies(c1);
});

it('a single member replaces each kind of damaged file from its memory', async () => {
  await using cluster = await DaemonCluster.form(1);
  const [c1] = cluster.members;
  const directory = databaseOf(c1);
  const written = await write(c1, 'item', 10);

  for (const damage of [
    () => flipBit(fileIn(directory, CLOSED)),
    () => flipBit(fileIn(directory, SNAPSHOT)),
    () => rmSync(fileIn(directory, SNAPSHOT)),
    () => flipBit(join(directory, 'metadata1'), 0),
  ]) {
    const file = damage() ?? directory;
    expect(await problemsAt(c1)).toContain(`c1: repaired (${file}`);
  }

  expect(await diagnosisOf(c1)).toContain('c1 repaired its database');
  await c1.destroy();
  await c1.start();
  expect(await lostWrites(c1, written)).toEqual([]);
});

it('a leader replaces the rotten snapshot that a returning member needs, and the doctor names the leader', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1, , c3] = cluster.members;
  await c3.stop();
  await write(c1, 'item', 10);
  await c1.control('database', 'compact');
  flipBit(fileIn(databaseOf(c1), SNAPSHOT));

  await c3.start();

  await expect.poll(() => filesIn(databaseOf(c3), SNAPSHOT)).toHaveLength(1);
  await expect
    .poll(() => diagnosisOf(c3))
    .toMatch(/c1 repaired its database .* snapshot at entry \d+ is unreadable/);
  await expectEqualCopies(c3);
});
