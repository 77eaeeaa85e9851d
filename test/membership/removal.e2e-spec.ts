/**
 * Removes members from real clusters in various ways, and checks the state that remains. `test/tour` covers the
 * simplest case.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { expectRecords, isUninitialized } from './records.js';

const TIMEOUT_MS = 120_000;

function remove(via: Daemon, name: string, query = '') {
  return via.request('DELETE', `/core/1.0/cluster/${name}${query}`);
}

let cluster: DaemonCluster;
beforeAll(async () => {
  cluster = await DaemonCluster.form(3);
});
afterAll(() => cluster.close());

describe('in a cluster of three', () => {
  // Rejoin the member that the previous test removed.
  beforeEach(async () => {
    const via = await cluster.leader();
    const names = (await cluster.table(via)).map(({ name }) => name);
    for (const member of cluster.members.filter(({ name }) => !names.includes(name))) {
      await isUninitialized(member);
      await cluster.join(member, via);
    }
    await cluster.settled(via);
  });

  it('a member removes itself, and responds before it wipes its state', async () => {
    const { members } = cluster;
    const [first, second, third] = members;
    if (!first || !second || !third) throw new Error('no members');
    const response = await third.requestTls(first, 'DELETE', '/core/1.0/cluster/c3');
    expect(response.text).toContain('"status_code":200');
    await isUninitialized(third);
    await expectRecords([first, second], ['c1', 'c2']);
  });

  it('the leader transfers leadership before it is removed through another member', async () => {
    const leader = await cluster.leader();
    const rest = cluster.members.filter((member) => member !== leader);
    const [via] = rest;
    if (!via) throw new Error('no members');
    expect((await remove(via, leader.name)).text).toContain('"status_code":200');
    await isUninitialized(leader);
    await expectRecords(
      rest,
      rest.map((member) => member.name),
    );
  });

  it('an offline member is removed by force, and is uninitialized when it restarts', async () => {
    const leader = await cluster.leader();
    const [via, offline] = cluster.members.filter((member) => member !== leader);
    if (!via || !offline) throw new Error('no members');
    await offline.kill();
    const rejected = await remove(leader, offline.name);
    expect(rejected.error).toContain(
      `Failed to execute pre-remove hook on cluster member "${offline.name}"`,
    );
    // The member that received the request reports the steps that the leader skipped.
    const forced = await via.tryControl('cluster', 'remove', offline.name, '--force', '--yes');
    expect(forced.err.split('\n')).toEqual([
      expect.stringMatching(/^Warning: the step "reach" was skipped: /),
      'Warning: the step "pre-remove hook" was skipped: the member cannot be reached',
      'Warning: the step "reset" was skipped: the member cannot be reached; it notices at its next start',
      expect.stringMatching(/^c\d had the key .* certificates renew --cluster$/),
      '',
    ]);
    expect((await remove(via, offline.name)).text).toContain('"metadata":{}');
    await expectRecords([leader, via], [leader.name, via.name]);
    // A member of another cluster has another cluster key, and gets no proof.
    const evidence = await via.requestTls(offline, 'GET', '/core/internal/removal-evidence?key=00');
    expect(evidence.metadata).toEqual({ removed: true });
    await offline.start();
    await isUninitialized(offline);
    const kept = (await readdir(offline.stateDir)).filter((name) => name.startsWith('removed.'));
    expect(kept).toHaveLength(1);
    expect(await readdir(join(offline.stateDir, kept[0] ?? '', 'database'))).toContain('info.yaml');
    await cluster.join(offline, leader);
    await expectRecords(cluster.members, ['c1', 'c2', 'c3']);
  });

  it('an unknown member, and an address that does not match the name, are rejected', async () => {
    const { members } = cluster;
    const [first, second] = members;
    if (!first || !second) throw new Error('no members');
    expect((await remove(second, 'c9')).error).toBe(
      'Cluster member "c9" not found in truststore; please provide a node address',
    );
    expect((await remove(second, 'c3', `?address=${first.address}`)).status).toBe(400);
    expect((await remove(first, 'c9', '?address=127.0.0.1:1')).status).toBe(404);
    await expectRecords(members, ['c1', 'c2', 'c3']);
  });

  it('a removal whose leader was killed completes on retry', async () => {
    const leader = await cluster.leader();
    const [via, target] = cluster.members.filter((member) => member !== leader);
    if (!via || !target) throw new Error('no members');
    const running = remove(via, target.name, '?force=1').catch(() => undefined);
    // Kill the leader at a random point of the removal.
    await pause(Math.random() * 300);
    await leader.kill();
    await running;
    await leader.start();
    await eventually('the retried removal to succeed', TIMEOUT_MS, async () => {
      expect((await remove(via, target.name, '?force=1')).text).toContain('"status_code":200');
    });
    await expectRecords([leader, via], [leader.name, via.name]);
  });
});

describe('in a cluster of two', () => {
  it('the leader removes itself although it is the only voter', async () => {
    const leader = await cluster.leader();
    const names = (await cluster.table(leader)).map(({ name }) => name);
    const [other, third] = cluster.members.filter(
      (member) => member !== leader && names.includes(member.name),
    );
    if (!other) throw new Error('no other member');
    if (third) await remove(leader, third.name);
    await cluster.until(
      'a voter and a stand-by',
      (rows) =>
        rows
          .map(({ role }) => role)
          .toSorted()
          .join() === 'stand-by,voter',
      leader,
    );
    expect((await remove(leader, leader.name)).text).toContain('"status_code":200');
    await isUninitialized(leader);
    await expectRecords([other], [other.name]);
    expect((await remove(other, other.name)).error).toBe('Cannot leave a cluster with 1 members');
  });
});
