/** An operator recovers the minority of a partitioned cluster, and the network then returns. */
import { copyFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { daemonOn, diagnosis, readiness, TIMEOUT_MS, write } from '../addresses/members.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';

const POLL = { timeout: TIMEOUT_MS, interval: 250 };
const SPLIT = { severity: 'critical', check: 'split' };

async function overview(member: Daemon): Promise<string> {
  return (await member.request('GET', '/core/1.0/overview')).text;
}

async function expectStopped(...members: Daemon[]): Promise<void> {
  for (const member of members) {
    const findings = await diagnosis(member, 'This member has stopped serving');
    expect(JSON.parse(findings)[0]).toMatchObject(SPLIT);
    expect(findings).toContain('cluster edit --lost');
    expect(findings).not.toMatch(/cluster remove|doctor --fix/);
    await expect
      .poll(async () => JSON.parse(await overview(member)).metadata.problems[0], POLL)
      .toMatchObject(SPLIT);
  }
}

// n1 to n3 are the voters. The side of n1 has most members, but no quorum.
describe.skipIf(!canCreateHosts)('a cluster that is partitioned', { timeout: 300_000 }, () => {
  let hosts: Hosts;
  let n1: Daemon, n2: Daemon, n3: Daemon, n4: Daemon, n5: Daemon;
  let members: Daemon[] = [];

  async function partition(action: 'add' | 'delete'): Promise<void> {
    for (const near of [1, 4, 5].map((number) => hosts.host(number))) {
      // One route covers n2 and n3. If n1 lost them one after the other, it could commit the demotion of the first.
      await near.run('ip', 'route', action, 'blackhole', `${hosts.host(2).ip}/31`);
      for (const far of [hosts.host(2), hosts.host(3)]) {
        await far.run('ip', 'route', action, 'prohibit', near.ip);
      }
    }
  }

  beforeAll(async () => {
    hosts = await Hosts.create(5);
    const on = (number: number): Daemon => daemonOn(hosts.host(number));
    [n1, n2, n3, n4, n5] = members = [on(1), on(2), on(3), on(4), on(5)];
    await Promise.all(members.map((member) => member.start()));
    await n1.bootstrap();
    for (const member of members.slice(1)) await member.join(await n1.issueToken(member.name));
    await eventually('two stand-bys', TIMEOUT_MS, async () => {
      const list = await n4.control('cluster', 'list', '--local', '--format', 'csv');
      if (!list.includes('n5:8443,stand-by')) throw new Error(list);
    });
    await partition('add');
    await write(n2, 'majority');
  }, 300_000);

  afterAll(async () => {
    await Promise.all(members.map((member) => member.destroy()));
    await hosts.close();
  });

  it('says on the minority only what it knows, and how to check', async () => {
    for (const member of [n1, n4]) {
      const findings = await diagnosis(member, `${member.name} cannot reach a quorum`);
      // If the partition interrupts n1's probes, n1 appends the demotion of one voter, and its side lists only the other.
      expect(findings).toMatch(/On (n2 or n3|n2|n3), run: microctl doctor/);
      expect(findings).toContain('blackhole route');
      expect(findings + (await overview(member))).not.toMatch(/has no quorum|--lost|--force/);
      await readiness(member, 503, 'may itself be cut off');
    }
    await diagnosis(n2, 'prohibits the connection');
  });

  it('fails the dry run of a removal on the minority', async () => {
    expect(await n1.tryControl('cluster', 'remove', 'n2', '--dry-run')).toMatchObject({
      code: 1,
      err: expect.stringContaining('cannot reach a leader'),
    });
    expect((await n1.request('GET', '/core/1.0/cluster/n2/removal-plan')).status).toBe(503);
  });

  it('stops the old side when it reaches the recovered one', async () => {
    await Promise.all([n1.kill(), n4.kill(), n5.kill()]);
    expect(await n1.tryControl('cluster', 'edit', '--lost', 'n2,n3', '--yes')).toMatchObject({
      code: 0,
      err: expect.stringContaining('creates a second cluster'),
    });
    const archive = 'recovery_db.tar.gz';
    for (const member of [n4, n5]) {
      await copyFile(join(n1.stateDir, archive), join(member.stateDir, archive));
      await member.control('cluster', 'load', '--discard-newer-data');
    }
    await partition('delete');
    // These two must reject the old leader without the help of n1.
    await Promise.all([n4.start(), n5.start()]);
    await write(n4, 'minority');
    await n1.start();
    await expectStopped(n2, n3);
  });

  it("keeps each side's data when the recovered side revokes the other", async () => {
    await n1.control('certificates', 'renew', '--cluster');
    expect(await n2.file('cluster.crt')).not.toBe(await n1.file('cluster.crt'));
    for (const name of ['n2', 'n3'])
      await n1.control('cluster', 'remove', name, '--force', '--yes');
    // Without their marks, these two must find the evidence again, although they no longer trust any certificate of n1.
    await Promise.all([n2.kill(), n3.kill()]);
    await n1.control('certificates', 'renew');
    for (const member of [n2, n3]) {
      await rm(join(member.stateDir, 'database/declared-lost.json'));
      member.spawn();
    }
    await expectStopped(n2, n3);
    await diagnosis(n1, 'has come back and stopped serving');
    expect((await readdir(n2.stateDir)).join()).not.toContain('removed');
    const { text } = await n1.request('GET', '/1.0/items');
    expect(new Set(text.match(/m..ority/g))).toEqual(new Set(['minority']));
  });

  it('cannot keep the old side while the recovered one runs', async () => {
    await Promise.all([n2.kill(), n3.kill()]);
    const { err } = await n2.tryControl('cluster', 'edit', '--lost', 'n1,n4,n5', '--yes');
    expect(err).toContain('please shut down all cluster members');
  });

  it('reports no split once the other side has been replaced', async () => {
    await Promise.all([n2.kill(), n3.kill()]);
    await rm(n2.stateDir, { recursive: true });
    await n2.start();
    await n2.join(await n1.issueToken('n2'));
    for (const member of [n1, n2]) {
      await expect.poll(() => overview(member), POLL).not.toContain('split');
      expect((await member.tryControl('doctor')).out).not.toContain('split');
    }
  });
});
