/** Members that a recovery has declared lost come back. */
import { execFile } from 'node:child_process';
import { copyFile, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { diagnosis, readiness } from '../addresses/members.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const TEST = { timeout: 200_000 };
const ARCHIVE = 'recovery_db.tar.gz';
const STOPPED = 'a recovery has continued the cluster without this member';

async function itemsAt(member: Daemon): Promise<string[]> {
  const { metadata } = await member.request('GET', '/1.0/items');
  return z
    .array(z.object({ name: z.string() }))
    .parse(metadata)
    .map(({ name }) => name);
}

async function write(member: Daemon, name: string): Promise<void> {
  expect(await member.request('POST', '/1.0/items', { name })).toMatchObject({ status: 200 });
}

async function expectStopped(...members: Daemon[]): Promise<void> {
  for (const member of members) {
    await readiness(member, 503, STOPPED);
    expect((await member.request('POST', '/1.0/items', { name: 'late' })).status).toBe(503);
    expect((await member.request('GET', '/1.0/items')).status).toBe(503);
  }
}

async function load(from: Daemon, to: Daemon, file = ARCHIVE): Promise<void> {
  await copyFile(join(from.stateDir, file), join(to.stateDir, ARCHIVE));
  await to.control('cluster', 'load', '--discard-newer-data');
}

const all = (action: 'start' | 'stop' | 'kill', ...members: Daemon[]) =>
  Promise.all(members.map((member) => member[action]()));

describe('two of three members that were declared lost', TEST, () => {
  let cluster: DaemonCluster;
  let c1: Daemon, c2: Daemon, c3: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(3);
    await cluster.settled();
    [c1, c2, c3] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  }, TEST.timeout);
  afterAll(() => cluster.close());

  it('stop serving when the recovered member appears', async () => {
    await all('kill', c1, c2, c3);
    await c1.control('cluster', 'edit', '--lost', 'c2,c3', '--yes');
    await all('start', c2, c3);
    await write(c2, 'old side');

    await c1.start();

    await expectStopped(c2, c3);
    await write(c1, 'recovered');
    expect(await itemsAt(c1)).toEqual(['recovered']);
    expect(await c2.log(50)).toContain('member-declared-lost');
    expect(await diagnosis(c2, 'has stopped serving')).toContain('cluster edit --lost c1');
    expect(await diagnosis(c1, 'has come back and stopped')).not.toContain('critical');
  });

  it('stay stopped after a restart without the recovered member, and pass the evidence on', async () => {
    await all('kill', c1, c2, c3);
    await rm(join(c3.stateDir, 'database/declared-lost.json'));
    c2.spawn();
    await expectStopped(c2);
    c3.spawn();
    await expectStopped(c3);
    expect(await c3.stop()).toEqual({ code: 0, signal: null });
    await c3.control('backup', join(cluster.directory, 'old.mcb'));
  });

  it('replace the recovered side if the operator keeps them', async () => {
    await c2.stop();
    expect((await c2.tryControl('cluster', 'edit', '--lost', 'c3', '--yes')).err).toContain(
      'cluster edit --lost c1,c3',
    );
    await c2.control('cluster', 'edit', '--lost', 'c1', '--yes');
    await load(c2, c3);
    await all('start', c2, c3);
    await c2.control('cluster', 'remove', 'c1', '--force', '--yes');

    c1.spawn();
    await expectStopped(c1);
    expect(await itemsAt(c3)).toEqual(['old side']);

    await c1.kill();
    await rm(c1.stateDir, { recursive: true });
    await c1.start();
    await cluster.join(c1, c2);
    await c1.stop();
    await c1.start();
    expect(await itemsAt(c1)).toEqual(['old side']);
  });
});

describe('the voter of two members that was declared lost', TEST, () => {
  let cluster: DaemonCluster;
  let voter: Daemon, standBy: Daemon;

  async function rollBack({ stateDir }: Daemon): Promise<void> {
    const names = await readdir(stateDir);
    const backup = names.find((name) => name.startsWith('db_backup.')) ?? '';
    for (const name of names.filter((it) => /^(database|truststore|recovery_db|patch)/.test(it))) {
      await rm(join(stateDir, name), { recursive: true });
    }
    await promisify(execFile)('tar', ['xzf', join(stateDir, backup), '-C', stateDir]);
  }

  beforeAll(async () => {
    cluster = await DaemonCluster.form(2);
    [voter, standBy] = [cluster.member(1), cluster.member(2)];
    await cluster.until('a stand-by', (rows) => rows.some(({ role }) => role === 'stand-by'));
    await write(voter, 'kept');
    await all('kill', voter, standBy);
  }, TEST.timeout);
  afterAll(() => cluster.close());

  it('never opens its database, and serves again after a rollback', async () => {
    await standBy.control('cluster', 'edit', '--lost', 'c1', '--yes');
    await standBy.start();
    const logged = (await readFile(voter.logFile, 'utf8')).length;
    voter.spawn();
    await expectStopped(voter);
    expect((await readFile(voter.logFile, 'utf8')).slice(logged)).not.toMatch(/to.{1,3}ready/);

    await standBy.kill();
    await rollBack(standBy);
    standBy.spawn();
    expect(await voter.exit()).toMatchObject({ code: 1 });
    await voter.gone();
    await voter.start();
    await standBy.ready();
    expect(await itemsAt(standBy)).toEqual(['kept']);
  });

  it('keeps serving if it was recovered too, and the doctor reports the split', async () => {
    await all('kill', voter, standBy);
    await standBy.control('cluster', 'edit', '--lost', 'c1', '--yes');
    await voter.control('cluster', 'edit', '--lost', 'c2', '--yes');
    await voter.start();
    await standBy.start();
    for (const member of [voter, standBy]) {
      await diagnosis(member, 'The cluster is split');
      await write(member, member.name);
      expect(await itemsAt(member)).toEqual(['kept', member.name]);
    }
  });
});

it(
  'keeps the recovered data from a member that has led the old side without the archive',
  TEST,
  async () => {
    await using cluster = await DaemonCluster.form(5);
    const [c1, c2, c3, c4, c5] = [
      cluster.member(1),
      cluster.member(2),
      cluster.member(3),
      cluster.member(4),
      cluster.member(5),
    ];
    await cluster.until('two stand-bys', (rows) =>
      rows.every(({ role }) => /voter|stand-by/.test(role)),
    );
    await all('kill', ...cluster.members);
    await c1.control('cluster', 'edit', '--lost', 'c2,c3', '--yes');
    await load(c1, c5);
    await all('start', c1, c5);
    await write(c1, 'recovered');
    await all('kill', c1, c5);

    await all('start', c2, c3, c4);
    await cluster.until('the promotion of c4', (rows) => rows[3]?.role === 'voter', c2);
    // Each election raises the term of the old side above that of the recovered one.
    for (const next of [c2, c3, c2, c3, c4]) {
      if ((await cluster.leader([c2, c3, c4])) === next) continue;
      await c2.control('cluster', 'transfer-leadership', next.name);
    }
    await write(c4, 'old side');
    // A frozen daemon cannot find the evidence, while its database process keeps sending entries.
    for (const member of [c2, c3, c4]) member.signal('SIGSTOP');
    await all('start', c1, c5);
    expect(await itemsAt(c1)).toEqual(['recovered']);

    for (const member of [c2, c3, c4]) member.signal('SIGCONT');
    await expectStopped(c2, c3, c4);
    await diagnosis(c4, 'cluster load');
    await c4.stop();
    await load(c1, c4, 'recovery_db.applied.tar.gz');
    await c4.start();
    expect(await itemsAt(c4)).toEqual(['recovered']);
  },
);

it(
  'can be repeated on a kept member that it has stopped, and that has newer data',
  TEST,
  async () => {
    await using cluster = await DaemonCluster.form(3);
    const [c1, c2, c3] = cluster.members;
    await cluster.settled();
    await c1.stop();
    await write(c2, 'newer');
    await all('kill', c2, c3);
    await c1.control('cluster', 'edit', '--lost', 'c3', '--yes');
    for (const member of [c1, c2, c3]) member.spawn();
    await expectStopped(c2, c3);
    await all('stop', c1, c2, c3);

    await c2.control('cluster', 'edit', '--lost', 'c3', '--yes');
    await load(c2, c1);
    await all('start', c1, c2);

    expect(await itemsAt(c1)).toEqual(['newer']);

    // The lost member knows only the first recovery, and can still overrule both.
    await all('kill', c1, c2);
    await c3.control('cluster', 'edit', '--lost', 'c1,c2', '--yes');
    await c3.start();
    for (const member of [c1, c2]) member.spawn();
    await expectStopped(c1, c2);
  },
);
