import { chmod, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { runProgram } from '../support/programs.js';

const findings = z.array(
  z.object({
    severity: z.string(),
    check: z.string(),
    member: z.string(),
    problem: z.string(),
    repair: z.string(),
    fixable: z.boolean(),
  }),
);

async function doctor(daemon: Daemon, ...args: string[]) {
  const { code, out, err } = await daemon.tryControl('doctor', '-f', 'json', ...args);
  return { code, err, findings: findings.parse(JSON.parse(out)) };
}

describe('the doctor and the dry run of a removal', () => {
  let cluster: DaemonCluster;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(3);
    await cluster.settled();
  });
  afterAll(() => cluster.close());

  it('finds nothing wrong with a healthy cluster', async () => {
    expect(await doctor(cluster.member(2))).toEqual({ code: 0, err: '', findings: [] });
    expect(await cluster.member(1).control('doctor')).toBe('Nothing is wrong with 3 members.\n');
  });

  it('prints the plan of a removal and removes nothing', async () => {
    const plan = await cluster.member(1).control('cluster', 'remove', 'c3', '--dry-run');
    expect(plan).toContain(
      'c3 (voter) is removed from the Raft configuration, the member table and all trust stores.\n',
    );
    expect(plan).toContain('Voters: 3 before, 1 after (1 online, 1 required for a quorum).\n');
    expect(await cluster.table()).toHaveLength(3);
    const unknown = await cluster.member(1).tryControl('cluster', 'remove', 'c9', '--dry-run');
    expect(unknown).toEqual({ code: 1, out: '', err: 'Error: There is no member "c9"\n' });
  });

  it('applies safe repairs only after confirmation', async () => {
    const daemon = cluster.member(1);
    const key = join(daemon.stateDir, 'server.key');
    await chmod(key, 0o644);
    const found = await doctor(daemon);
    expect(found).toMatchObject({
      code: 2,
      findings: [
        { severity: 'critical', repair: `Run: chmod 600 ${key}`, fixable: true },
        { severity: 'warning', repair: 'On c1, run: microctl certificates renew' },
      ],
    });
    const rejected = await daemon.tryControl('doctor', '--fix');
    expect({ code: rejected.code, out: rejected.out }).toEqual({ code: 1, out: '' });
    expect(rejected.err).toContain('Pass --yes');
    expect((await stat(key)).mode & 0o777).toBe(0o644);

    const { code, findings: left, err } = await doctor(daemon, '--fix', '--yes');
    expect({ code, left }).toMatchObject({ code: 2, left: [{ severity: 'warning' }] });
    expect(err).toContain('Repaired: ');
    expect((await stat(key)).mode & 0o777).toBe(0o600);
  });

  it('reports an exposed key until it is rotated', async () => {
    const { stateDir } = cluster.member(2);
    const byNpx = { npm_lifecycle_event: 'npx', npm_lifecycle_script: "'microctl'" };
    const argv = ['--state-dir', stateDir, 'doctor', '-f', 'json'];
    const { out } = await runProgram('microctl', argv, { ...process.env, ...byNpx });
    expect(findings.parse(JSON.parse(out))).toMatchObject([
      { member: 'c1', repair: 'On c1, run: npx microctl certificates renew' },
    ]);
    await cluster.member(1).control('certificates', 'renew');
    // The other members learn the new certificate from heartbeats.
    await expect.poll(() => doctor(cluster.member(2))).toMatchObject({ code: 0, findings: [] });
  });

  it("names an offline member, even when it runs on that member's machine", async () => {
    await cluster.member(3).kill();
    const { code, findings: found } = await doctor(cluster.member(1));
    expect(code).toBe(2);
    expect(found).toMatchObject([
      {
        severity: 'warning',
        check: 'daemon',
        member: 'c3',
        problem: expect.stringContaining('2 of 3 voters'),
      },
    ]);
    const fromItself = await doctor(cluster.member(3));
    expect(fromItself.code).toBe(2);
    expect(fromItself.findings).toMatchObject([
      {
        severity: 'critical',
        check: 'daemon',
        member: 'c3',
        repair: `Start the daemon's service, or the application itself with the state directory ${cluster.member(3).stateDir}`,
      },
      { severity: 'warning', check: 'quorum' },
    ]);
    await cluster.member(3).start();
  });

  it('removes a member without a prompt when there is no terminal', async () => {
    expect(await cluster.member(1).control('cluster', 'remove', 'c3', '--yes')).toBe('');
    expect((await cluster.table()).map(({ name }) => name)).toEqual(['c1', 'c2']);
    expect(await cluster.member(1).tryControl('doctor', '-f', 'csv')).toMatchObject({ err: '' });
  });

  it('reports that a removed member held the cluster key until the key is rotated', async () => {
    const { findings: found } = await doctor(cluster.member(2));
    expect(found).toContainEqual(
      expect.objectContaining({
        problem: expect.stringMatching(/^c3 had the cluster key/),
        repair: expect.stringMatching(/^Run: .* certificates renew --cluster$/),
      }),
    );
    expect(await cluster.member(2).control('certificates', 'renew', '--cluster')).toBe(
      'Replaced the certificate of the cluster.\n',
    );
    const { findings: left } = await doctor(cluster.member(1));
    expect(left.filter(({ problem }) => problem.startsWith('c3'))).toEqual([]);
  });
});
