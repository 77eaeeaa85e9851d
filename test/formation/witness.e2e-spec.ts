/** The example's daemons form a cluster whose first founder is a witness. */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 120_000;

it('the second founder bootstraps, and the witness serves only operators', async () => {
  await using cluster = await DaemonCluster.prepare(3);
  const [witness, c2] = [cluster.member(1), cluster.member(2)];
  const secretFile = join(cluster.directory, 'secret');
  await writeFile(secretFile, randomBytes(32).toString('hex'), { mode: 0o600 });
  const probes = await freeAddress();
  Object.assign(witness.nextEnvironment, {
    MICROCLUSTER_WITNESS: '1',
    MICROCLUSTER_METRICS: probes,
    MICROCLUSTER_MANAGEMENT_ADDRESS: await freeAddress(),
  });
  for (const machine of cluster.members) {
    Object.assign(machine.nextEnvironment, {
      MICROCLUSTER_NAME: machine.name,
      MICROCLUSTER_FOUNDERS: cluster.members
        .map(({ name, address }) => `${name}=${address}`)
        .join(),
      MICROCLUSTER_SECRET_FILE: secretFile,
    });
    machine.spawn();
  }
  for (const machine of cluster.members) {
    await eventually(`${machine.name} to be ready`, TIMEOUT_MS, async () => {
      expect((await machine.request('GET', '/core/1.0/readyz')).error).toBe('');
    });
  }

  const { machine } = JSON.parse(await c2.file('formation.json'));
  for (const founder of cluster.members) {
    expect(JSON.parse(await founder.file('formation.json'))).toMatchObject({ promisedTo: machine });
  }

  const statusOf = async (path: string) => (await fetch(`http://${probes}${path}`)).status;
  const paths = ['/livez', '/readyz', '/metrics', '/livez?virtual-address'];
  expect(await Promise.all(paths.map(statusOf))).toEqual([200, 200, 200, 503]);
  const pages = await witness.request('GET', '/core/features/console/pages');
  expect(pages.metadata).toEqual(
    (await c2.request('GET', '/core/features/console/pages')).metadata,
  );
  expect(await witness.control('cluster', 'list')).toContain(c2.address);

  const broadcast = await c2.request('POST', '/1.0/extended', {});
  expect(String(broadcast.metadata).split('\n')).toEqual([
    expect.stringContaining(cluster.member(3).address),
  ]);
  const forwarded = await c2.request('POST', `/1.0/extended?target=${witness.name}`, {});
  expect(forwarded.error).toContain('This member is a witness');
  expect(await witness.stop()).toEqual({ code: 0, signal: null });
});
