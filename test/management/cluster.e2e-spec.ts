/** The management servers of several members: forwarding, a shared certificate, and a removal. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ManagementServer } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/dist/state/certificates/generate.js';
import { runProgram } from '../support/programs.js';
import { ManagedApplication, ManagementClient } from './support.js';

let cluster: TestCluster;
let first: ManagementClient;

beforeAll(async () => {
  cluster = await TestCluster.create(ManagedApplication, { members: 2 });
  first = await ManagementClient.of(cluster.member(1).app);
});

afterAll(async () => {
  first.close();
  await cluster.close();
});

it('forwards a request with its actor and scopes, and without its credential', async () => {
  const forward = (token: string, query = '') =>
    first.call(`/core/features/volumes/v1?target=n2${query}`, {
      method: 'POST',
      token,
      headers: { cookie: 'a=b' },
    });
  const operator = await first.logIn('remote', 'operator');
  const { metadata } = JSON.parse((await forward(operator)).text);
  expect(metadata).toMatchObject({ member: 'n2', actor: 'remote' });
  expect(metadata.headers.join()).not.toMatch(/authorization|cookie/);
  expect((await forward(await first.logIn('reader', 'viewer'))).status).toBe(403);
  expect((await forward(await first.logIn('limited', 'operator'), '&sql')).status).toBe(403);

  await expect.poll(() => first.auditOf('remote')).toEqual(['n2 volume.change v1 succeeded']);
  expect(await first.auditOf('reader')).toEqual(['n1 volume.change v1 denied']);
});

it("presents the vendor's certificate on all members, and the machine's own after a removal", async () => {
  const second = cluster.member(2);
  const own = second.get(ManagementServer).fingerprint;
  const { certificate, privateKey } = await generateKeyPair({ commonName: 'vendor.example.com' });
  await first.local('PUT', '/core/1.0/cluster/certificates/management', {
    cert: certificate,
    key: privateKey,
  });
  const client = await ManagementClient.of(second.app, certificate);
  expect((await client.call('/core/1.0/livez')).status).toBe(200);
  expect(await client.local('GET', '/core/internal/report')).toMatchObject({
    management_url: client.url,
    certificates: expect.arrayContaining([
      expect.objectContaining({
        name: 'management',
        fingerprint: second.get(ManagementServer).fingerprint,
      }),
    ]),
  });

  const token = await client.logIn('remover', 'members');
  expect((await client.call('/core/1.0/cluster/n2', { method: 'DELETE', token })).status).toBe(200);
  await expect.poll(() => second.get(ManagementServer).fingerprint).toBe(own);
  expect((await client.call('/core/1.0', { token })).status).toBe(401);
  await expect(readFile(join(second.stateDir, 'certificates/management.key'))).rejects.toThrow(
    'ENOENT',
  );
  client.close();
});

it("reports a mistake in a library's address without a stack trace", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), 'microcluster-address-'));
  onTestFinished(() => rm(stateDir, { recursive: true }));
  const { code, err } = await runProgram('microd', [
    '--state-dir',
    stateDir,
    '--console-address',
    'banana',
  ]);
  expect(code).toBe(1);
  expect(err).toMatch(/^Error: The management address is "banana"; use ip:port.*\n$/);
});
