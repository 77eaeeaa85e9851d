/** The doctor reports the key of an additional server that a former member may still have. */
import { expect, it } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { Members } from './members.js';

it('reports the key that a lost member had, but not one from after its removal', async () => {
  await using members = await Members.prepare(3, ['metrics-api'], (addresses) => addresses);
  const [c1, c2, c3] = members.all.map(({ daemon }) => daemon);
  const install = async (): Promise<void> => {
    const { certificate: cert, privateKey: key } = await generateKeyPair({ commonName: 'metrics' });
    const path = '/core/1.0/cluster/certificates/metrics-api';
    expect((await c1.request('PUT', path, { cert, key })).status).toBe(200);
  };
  const findings = async (): Promise<string[]> =>
    JSON.parse((await c1.tryControl('doctor', '--format', 'json')).out)
      .filter(({ check }: { check: string }) => check === 'certificates')
      .map(({ problem }: { problem: string }) => problem);
  await members.form();
  await install();
  await Promise.all([c1.kill(), c2.kill(), c3.kill()]);

  await c1.control('cluster', 'edit', '--lost', 'c2,c3', '--yes');
  await c1.start();
  for (const name of ['c2', 'c3']) await c1.control('cluster', 'remove', name, '--force', '--yes');
  await c1.control('certificates', 'renew', '--cluster');

  expect(await findings()).toEqual([
    expect.stringMatching(/^c3 and c2 may still have the private key .*"metrics-api"/),
  ]);
  await install();
  expect(await findings()).toEqual([]);
});
