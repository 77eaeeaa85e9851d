/** Members that a recovery declared lost restart before the operator has removed them. */
import { rm } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { databaseProcess } from '../cluster/processes.js';

async function itemsAt(member: Daemon): Promise<unknown> {
  return (await member.request('GET', '/1.0/items')).metadata;
}

it(
  'lost members that restart do not affect the recovered cluster',
  { timeout: 400_000 },
  async () => {
    await using cluster = await DaemonCluster.form(3);
    await cluster.settled();
    const [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
    await first.kill();
    await cluster.leader([second, third]);
    await second.request('POST', '/1.0/items', { name: 'known to the lost alone' });
    await Promise.all([second.kill(), third.kill()]);

    await first.control('cluster', 'edit', '--lost', 'c2,c3', '--yes');
    await first.start();
    const kept = [{ id: 1, name: 'kept' }];
    await first.request('POST', '/1.0/items', { name: 'kept' });
    // In their old configuration, they are two of three voters and form a quorum.
    await Promise.all([second.start(), third.start()]);
    await cluster.leader([second, third]);
    expect(await itemsAt(first)).toEqual(kept);
    // While the recovered member's database is down, the only node that claims to lead belongs to the old cluster.
    process.kill(databaseProcess(first.pid), 'SIGKILL');
    const items = await eventually('a response', 60_000, async () => {
      const { status, error, metadata } = await first.request('GET', '/1.0/items');
      if (status !== 200) throw new Error(error);
      return metadata;
    });
    expect(items).toEqual(kept);

    await first.control('cluster', 'remove', 'c2', '--force');
    await first.control('cluster', 'remove', 'c3', '--force');
    // The removals must not erase the write that only the old cluster has.
    expect(await itemsAt(second)).toMatchObject([{ name: 'known to the lost alone' }]);
    for (const member of [first, second]) {
      expect((await member.tryControl('doctor')).out).toContain('The cluster is split');
    }
    await Promise.all([second.kill(), third.kill()]);
    await rm(second.stateDir, { recursive: true });
    await second.start();
    await cluster.join(second);
    expect(await itemsAt(second)).toEqual(kept);
  },
);
