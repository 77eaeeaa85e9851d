/** Daemons whose host name changes, or whose settings have no effect. */
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { daemonOn } from '../addresses/members.js';
import { DaemonCluster } from '../support/cluster.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';

it.skipIf(!canCreateHosts)('keeps its name when the host name changes', async () => {
  await using hosts = await Hosts.create(1);
  const host = hosts.host(1);
  const secret = join(host.directory, 'secret');
  const member = daemonOn(host, {
    env: { MICROCLUSTER_FOUNDERS: `n1=${host.ip}`, MICROCLUSTER_SECRET_FILE: secret },
  });
  onTestFinished(() => member.destroy());
  await member.control('secret', 'generate', secret);
  for (const name of ['N1.example.com', 'ip-10-0-0-7', '1234']) {
    await host.run('hostname', name);
    await member.start();
    expect((await member.request('GET', '/core/1.0')).metadata).toMatchObject({ name: 'n1' });
    await member.stop();
  }
});

it('reports ignored settings in the log and the doctor, before and after the bootstrap', async () => {
  const env = { MICROCLUSTER_BACKUP_S3_BUCKET: 'notes', MICROCLUSTER_SECRET_FILE: '/secret' };
  await using cluster = await DaemonCluster.prepare(1, { env });
  const member = cluster.member(1);
  const diagnoses = async (): Promise<string[]> => [
    (await member.tryControl('doctor')).out,
    (await member.request('GET', '/core/1.0/doctor')).text,
  ];
  await member.start();
  const before = await diagnoses();
  await member.bootstrap();
  for (const text of [await member.log(1_000), ...before, ...(await diagnoses())]) {
    expect(text).toContain('Did you mean MICROCLUSTER_BACKUP_S3_URL?');
    expect(text).toContain('Set MICROCLUSTER_FOUNDERS');
  }
});
