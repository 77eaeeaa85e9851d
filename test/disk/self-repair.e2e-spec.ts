/** Members whose database files are damaged, with and without an intact quorum. */
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  CLOSED,
  fileIn,
  filesIn,
  flipBit,
  OPEN,
} from '../../libs/dqlite/test/disk/damage.fixture.js';
import { databaseProcess } from '../cluster/processes.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { lostWrites, Writer } from '../support/writer.js';
import {
  databaseOf,
  diagnosisOf,
  expectEqualCopies,
  nodeOf,
  readinessOf,
  rolesOf,
  untilHealthy,
  write,
} from './members.js';

async function stopAndDamage(member: Daemon, at?: string): Promise<string> {
  await member.stop();
  return flipBit(fileIn(databaseOf(member), CLOSED), at);
}

const statusOf = async (member: Daemon) => (await member.request('GET', '/core/1.0/cluster')).error;

it('a damaged voter waits for the only intact copy of acknowledged writes, and then repairs itself', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1, c2, c3] = cluster.members;
  await cluster.settled();
  const [node, certificate] = [await nodeOf(c2), await c2.file('server.crt')];
  await c3.destroy();
  const written = await write(c1, 'item', 50);
  await Promise.all([c1.destroy(), c2.destroy()]);
  const file = flipBit(fileIn(databaseOf(c2), OPEN, 0), 'item-10');
  const damaged = readFileSync(file);

  c2.spawn();
  c3.spawn();
  await expect
    .poll(() => statusOf(c2))
    .toContain('no leader ("c1" does not respond, "c3" knows no leader)');
  expect(await diagnosisOf(c3)).toContain(`The database of c2 is damaged: ${file}`);
  expect(await nodeOf(c2)).toBe(node);
  await c1.start();
  await untilHealthy(cluster.members);

  expect(await nodeOf(c2)).not.toBe(node);
  expect(await c2.file('server.crt')).toBe(certificate);
  expect(
    readFileSync(join(fileIn(databaseOf(c2), /^damaged/), basename(file))).equals(damaged),
  ).toBe(true);
  expect(await diagnosisOf(c1)).toMatch(/c2 repaired its database 0 h ago: .* check the disk/);
  expect(JSON.stringify((await c1.request('GET', '/core/internal/support')).metadata)).toContain(
    'repaired its damaged',
  );
  expect(await c1.log(1000)).not.toContain('two members have one voter');
  await expectEqualCopies(c1);
  await c1.destroy();
  written.push(...(await write(c2, 'later', 1)));
  expect(await lostWrites(c2, written)).toEqual([]);
});

it('a repair survives a crash at each step, keeps one copy, and pauses after three in a day', async () => {
  await using cluster = await DaemonCluster.form(3, {
    program: testProgram('test/failpoints/microd'),
  });
  const [c1, c2, c3] = cluster.members;
  await cluster.settled();
  const written = await write(c1, 'item', 20);
  const crashAt = async (member: Daemon, point: string) => {
    writeFileSync(`${member.stateDir}.failpoint`, point);
    c3.spawn();
    expect(await member.exit(), await member.log()).toMatchObject({ signal: 'SIGKILL' });
    await member.destroy();
  };

  await stopAndDamage(c3);
  for (const step of ['requested', 'accepted', 'switched', 'announced'])
    await crashAt(c3, `move:${step}`);
  await c3.start();
  for (const step of ['vacated', 'added']) {
    await untilHealthy(cluster.members);
    await stopAndDamage(c3);
    const leader = await cluster.leader([c1, c2]);
    await crashAt(leader, `move:${step}`);
    await leader.start();
  }
  await untilHealthy(cluster.members);
  expect(filesIn(databaseOf(c3), /^damaged/)).toHaveLength(1);

  await stopAndDamage(c3);
  c3.spawn();
  await expect.poll(() => statusOf(c3)).toContain('it has needed 3 repairs within a day');
  rmSync(join(c3.stateDir, 'repairs.json'));
  await untilHealthy(cluster.members);
  await expectEqualCopies(c3);
  expect(await lostWrites(c3, written)).toEqual([]);
});

it('a running daemon repairs the damage that its database process finds after a crash', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1] = cluster.members;
  await cluster.settled();
  const node = await nodeOf(c1);
  const writer = new Writer(c1, 'item', 10);
  onTestFinished(() => writer.stop());
  await writer.progress(20);

  rmSync(fileIn(databaseOf(c1), CLOSED));
  process.kill(databaseProcess(c1.pid), 'SIGKILL');

  await expect.poll(() => nodeOf(c1)).not.toBe(node);
  await untilHealthy(cluster.members);
  await writer.progress(20);
  await expectEqualCopies(c1);
  expect(await lostWrites(c1, writer.acknowledged)).toEqual([]);
});

it('two of five voters repair themselves at once, also a witness', async () => {
  await using cluster = await DaemonCluster.form(5, { env: { MICROCLUSTER_VOTERS: '5' } });
  const [c1, , , c4, c5] = cluster.members;
  await untilHealthy(cluster.members);
  const written = await write(c1, 'item', 20);

  for (const member of [c4, c5]) await stopAndDamage(member);
  c5.nextEnvironment['MICROCLUSTER_WITNESS'] = '1';
  await Promise.all([c4.start(), c5.start()]);

  await expect.poll(() => rolesOf(c1, cluster.members)).toEqual(Array(5).fill('voter'));
  await expectEqualCopies(c4);
  expect(await lostWrites(c4, written)).toEqual([]);
});

it('without an intact quorum, the members wait until an operator recovers from the readable data', async () => {
  await using cluster = await DaemonCluster.form(3);
  const [c1, c2, c3] = cluster.members;
  await cluster.settled();
  const [kept, lost] = [await write(c1, 'kept', 10), await write(c1, 'lost', 10)];
  await expectEqualCopies(c1);
  await Promise.all(cluster.members.map((member) => stopAndDamage(member, 'lost-0')));
  for (const member of cluster.members) member.spawn();
  await expect
    .poll(() => statusOf(c1))
    .toMatch(/"c2" knows no leader, "c3" knows no leader.*cluster edit/);
  expect(await readinessOf(c1)).toBe(503);
  await Promise.all(cluster.members.map((member) => member.stop()));

  const rejected = await c1.tryControl('cluster', 'edit', '--lost', 'c2,c3', '--yes');
  expect(rejected.err).toMatch(
    /All later writes are lost.*Nothing was changed.*--discard-damaged-data/,
  );
  await c1.control('cluster', 'edit', '--discard-damaged-data', '--yes');
  for (const member of [c2, c3]) {
    copyFileSync(
      join(c1.stateDir, 'recovery_db.tar.gz'),
      join(member.stateDir, 'recovery_db.tar.gz'),
    );
    await member.control('cluster', 'load', '--discard-newer-data');
  }
  await Promise.all(cluster.members.map((member) => member.start()));

  expect(await lostWrites(c2, [...kept, ...lost])).toEqual(lost);
  await expectEqualCopies(c1);
});

it('a damaged single member exits, and says what is lost before it discards anything', async () => {
  await using cluster = await DaemonCluster.form(1);
  const [c1] = cluster.members;
  const [kept, lost] = [await write(c1, 'kept', 10), await write(c1, 'lost', 10)];
  const file = await stopAndDamage(c1, 'lost-0');

  const preview = await c1.tryControl('cluster', 'edit', '--discard-damaged-data');
  expect(preview.err).toMatch(
    /readable up to entry \d+, but had at least \d+ entries[^]*Pass --yes/,
  );
  await expect(c1.start()).rejects.toThrow(`no other member has a copy (${file}: `);
  await c1.control('cluster', 'edit', '--discard-damaged-data', '--yes');
  await c1.start();

  expect(await lostWrites(c1, [...kept, ...lost])).toEqual(lost);
});
