/** Joins under faults: members that are offline or frozen, and joiners and leaders that crash. */
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { expectRecords, isUninitialized } from './records.js';
import { VoterSamples } from './voter-samples.js';

const TIMEOUT_MS = 120_000;

it('promotes three members to voters without waiting for a heartbeat', async () => {
  await using cluster = await DaemonCluster.form(3, { heartbeat: '10m' });

  await eventually('three voters', TIMEOUT_MS, async () => {
    await using sampler = new VoterSamples(cluster.member(1));
    await pause(500);
    expect((await sampler.end()).at(-1)).toEqual({ size: 3, voters: 3 });
  });
});

describe('a join to three members', () => {
  let cluster: DaemonCluster;
  let three: readonly Daemon[];
  let joiner: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.prepare(4);
    three = cluster.members.slice(0, 3);
    joiner = cluster.member(4);
    await Promise.all(cluster.members.map((member) => member.start()));
    await cluster.member(1).bootstrap();
    for (const member of three.slice(1)) await cluster.join(member);
  });
  afterAll(() => cluster.close());

  // Remove the member that joined in the previous test, so that any of the three can fail.
  beforeEach(async () => {
    const leader = await cluster.leader(three);
    const names = (await cluster.table(leader)).map(({ name }) => name);
    if (names.includes(joiner.name))
      await leader.control('cluster', 'remove', joiner.name, '--yes');
    await isUninitialized(joiner);
    await cluster.until(
      'three voters',
      (rows) =>
        rows.length === 3 && rows.every((row) => row.role === 'voter' && row.status === 'ONLINE'),
      leader,
    );
  });

  async function tokenOf(member: Daemon): Promise<string> {
    return (await member.control('tokens', 'add', joiner.name)).trim();
  }

  it.each(['killed', 'silent'] as const)('succeeds while a member is %s', async (how) => {
    const [first, , third] = three;
    if (!first || !third) throw new Error('there are three members');
    await expectRecords(three, ['c1', 'c2', 'c3']);
    if (how === 'killed') await third.kill();
    else third.signal('SIGSTOP');
    // The timeout is too short for a join that waits for each response of the offline member.
    const joining = joiner.tryJoin(await tokenOf(first), { more: ['--timeout', '2m'] });
    expect(await joining).toMatchObject({ code: 0, err: '' });
    if (how === 'killed') await third.start();
    else third.signal('SIGCONT');
    await expectRecords(cluster.members, ['c1', 'c2', 'c3', 'c4']);
  });

  it('whose joiner crashes leaves no records, and its token stays valid', async () => {
    const token = await tokenOf(cluster.member(1));
    const dying = joiner.tryJoin(token);
    // Kill it at a random point of the join.
    await pause(300 + Math.random() * 1_500);
    await joiner.kill();
    await dying;
    await joiner.start();
    const info = await joiner.request('GET', '/core/1.0');
    expect(info.status).toBe(200);
    if (info.text.includes('"ready":false')) {
      await expectRecords(three, ['c1', 'c2', 'c3']);
      await joiner.joinByCommand(token);
    }
    await expectRecords(cluster.members, ['c1', 'c2', 'c3', 'c4']);
  });

  it('survives a crash of the leader', async () => {
    const dying = await cluster.leader(three);
    const alive = three.find((member) => member !== dying);
    if (!alive) throw new Error('no other member is alive');
    const token = await tokenOf(alive);
    const joining = joiner.tryJoin(token);
    await pause(300 + Math.random() * 1_000);
    await dying.kill();
    const { code, err } = await joining;
    expect(code === 0).toBe(err === '');
    await dying.start();
    if (code !== 0) {
      // A failed join must leave no records and be safe to retry.
      await expectRecords(three, ['c1', 'c2', 'c3']);
      await joiner.joinByCommand(token);
    }
    await expectRecords(cluster.members, ['c1', 'c2', 'c3', 'c4']);
  });
});
