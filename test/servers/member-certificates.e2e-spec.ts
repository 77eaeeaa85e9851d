/** Members rotate their own certificates under load, and with a member offline. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MicroclusterClient } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Load } from './load.js';

const TIMEOUT_MS = 120_000;

const certificateOf = (daemon: Daemon) => daemon.file('server.crt');

/** Waits until every member trusts the current certificate of every member. */
async function expectTrust(members: readonly Daemon[]): Promise<void> {
  await eventually('all to trust the present certificates', TIMEOUT_MS, async () => {
    for (const { stateDir } of members) {
      for (const other of members) {
        const entry = await readFile(join(stateDir, 'truststore', `${other.name}.yaml`), 'utf8');
        const lines = (await certificateOf(other)).trim().split('\n');
        expect(entry.split('\n').map((line) => line.trim())).toEqual(expect.arrayContaining(lines));
      }
    }
  });
}

let cluster: DaemonCluster;
beforeAll(async () => {
  cluster = await DaemonCluster.form(3);
  await cluster.settled();
});
afterAll(() => cluster.close());

it('an invalid key pair is rejected, and nothing changes', async () => {
  const member = cluster.member(1);
  const before = await certificateOf(member);
  const key = await member.file('cluster.key');
  const foreign = { cert: await member.file('cluster.crt'), key: '', ca: '' };
  const wrong = await member.request('POST', '/core/control/certificate', foreign);
  expect(wrong).toMatchObject({ status: 400, error: expect.stringContaining('Private key') });
  const unfit = await member.request('POST', '/core/control/certificate', {
    ...foreign,
    cert: before,
    key,
  });
  expect(unfit.status).toBe(400);
  expect(await certificateOf(member)).toBe(before);
});

it("the cluster key cannot become a member's key, or a member's key the cluster key", async () => {
  const [first, second] = [cluster.member(1), cluster.member(2)];
  const pairOf = ({ stateDir }: Daemon, name: string) =>
    ['crt', 'key'].map((suffix) => join(stateDir, `${name}.${suffix}`));
  const common = await first.tryControl('certificates', 'renew', ...pairOf(first, 'cluster'));
  expect(common.err).toContain('it has the same key as the cluster certificate');
  const own = pairOf(second, 'server');
  const exposed = await first.tryControl('certificates', 'set', 'cluster', ...own);
  expect(exposed.err).toContain('it has the same key as the member "c2"');
});

it('every member rotates its certificate without a failed request, and all persist across a restart', async () => {
  const { members } = cluster;
  const before = await Promise.all(members.map(certificateOf));
  const leader = await cluster.leader();
  const [offline, busy] = members.filter((member) => member !== leader);
  if (offline === undefined || busy === undefined) throw new Error('there are three members');
  await using load = await Load.on(busy, [await busy.file('cluster.crt')]);
  await load.until(20);

  await offline.kill();
  await leader.control('certificates', 'renew');
  await busy.control('certificates', 'renew');
  await load.until(load.successes + 20);

  // This member still trusts the leader's old certificate.
  await offline.start();
  await expectTrust(members);
  await offline.control('certificates', 'renew');
  await load.until(load.successes + 20);
  await expectTrust(members);
  await cluster.settled(busy);
  expect(load.failures).toEqual([]);
  const after = await Promise.all(members.map(certificateOf));
  expect(after.filter((certificate) => before.includes(certificate))).toEqual([]);

  await Promise.all(members.map((member) => member.kill()));
  await Promise.all(members.map((member) => member.start()));
  await cluster.settled();
});

it("a member accepts the cluster certificate that the others already present, even if it uses a member's key", async () => {
  const { members } = cluster;
  const owner = cluster.member(1);
  // Earlier releases and Go members allow such a key pair.
  const cert = await owner.file('server.crt');
  const key = await owner.file('server.key');
  for (const { socketPath } of members) {
    const client = new MicroclusterClient({ socketPath });
    try {
      await client.updateCertificate('cluster', { cert, key, ca: '' }, { notification: true });
    } finally {
      await client.close();
    }
  }
  await cluster.settled();
  expect(await Promise.all(members.map((member) => member.file('cluster.crt')))).toEqual(
    members.map(() => cert),
  );
});
