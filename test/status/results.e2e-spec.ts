/** The doctor, the overview and `rolloutz` while all daemons run, but a link or a node does not work. */
import type { Overview } from '@microcluster/nest/client';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { daemonOn, diagnosis, TIMEOUT_MS } from '../addresses/members.js';
import { databaseProcess } from '../cluster/processes.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';

const WAIT = { timeout: TIMEOUT_MS, interval: 500 };
const HARMFUL_ADVICE = /cluster remove|start the daemon/i;

const overviewOf = async (member: Daemon) =>
  (await member.request('GET', '/core/1.0/overview')).metadata as Overview;
const rolloutOf = (member: Daemon) => member.request('GET', '/core/1.0/rolloutz');

describe.skipIf(!canCreateHosts)('three running members', { timeout: 3 * TIMEOUT_MS }, () => {
  let hosts: Hosts;
  let n1: Daemon, n2: Daemon, n3: Daemon;
  let members: Daemon[] = [];

  beforeAll(async () => {
    hosts = await Hosts.create(3);
    const on = (number: number) =>
      daemonOn(hosts.host(number), { address: `${hosts.host(number).ip}:8443` });
    [n1, n2, n3] = members = [on(1), on(2), on(3)];
    await Promise.all(members.map((member) => member.start()));
    await n1.bootstrap();
    for (const member of [n2, n3]) await member.join(await n1.issueToken(member.name));
  });

  beforeEach(expectHealthy);

  async function expectHealthy(): Promise<void> {
    await eventually('a healthy cluster that n1 leads', TIMEOUT_MS, async () => {
      const overview = await overviewOf(n1);
      if (overview.leader !== 'n1') await n1.control('cluster', 'transfer-leadership', 'n1');
      expect(overview).toMatchObject({ leader: 'n1', quorum: { tolerated: 1 } });
      expect(overview.members.map(({ detail }) => detail)).toEqual(['', '', '']);
    });
  }

  afterAll(async () => {
    await Promise.all(members.map((member) => member.destroy()));
    await hosts.close();
  });

  async function cutLink(from: number, to: number): Promise<void> {
    const route = (action: string) =>
      hosts.host(from).run('ip', 'route', action, 'blackhole', hosts.host(to).ip);
    await route('add');
    onTestFinished(async () => void (await route('delete')));
  }

  it('tolerate no failure while the followers cannot reach each other', async () => {
    await cutLink(2, 3);
    await diagnosis(n1, 'The link between the voters n2 and n3');
    await expect
      .poll(() => overviewOf(n1), WAIT)
      .toMatchObject({ quorum: { voters_online: 3, has_quorum: true, tolerated: 0 } });
  });

  it('halt a rollout at a voter that stores no entries, and stay in service', async () => {
    const pid = databaseProcess(n3.pid);
    process.kill(pid, 'SIGSTOP');
    try {
      await expect
        .poll(async () => (await rolloutOf(n3)).error, WAIT)
        .toContain('does not store new entries in time');
      await expect.poll(() => n2.control('status'), WAIT).toMatch(/^n3: .*It is \d+ s behind/m);
      for (const member of [n1, n2]) expect((await rolloutOf(member)).error).toBe('');
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await expect.poll(async () => (await rolloutOf(n3)).error, WAIT).toBe('');
  });

  it('all report a member that cannot reach the leader, and advise no removal', async () => {
    await cutLink(1, 2);
    const found = await Promise.all([
      diagnosis(n1, 'n2 is running, because n3 can reach it'),
      diagnosis(n2, 'n1 is running, because n3 can reach it'),
      diagnosis(n3, 'n2 is not ready'),
    ]);
    expect(found.join()).not.toMatch(HARMFUL_ADVICE);

    // Without a daemon, the command asks the other members itself.
    await n2.kill();
    expect(await diagnosis(n2, 'n1 is running')).not.toContain('cluster remove n1');
  });
});
