/**
 * Crashes a member between any two steps of a certificate rotation, a configuration change or a reset. A retry, or the
 * member's next start, must complete the operation.
 */
import { access, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MicroclusterClient } from '@microcluster/nest/client';
import { FAILPOINTS_BY_OPERATION } from '@microcluster/nest/testing-seam';
import type { TestMember } from '@microcluster/testing';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { pointsOf } from './points.js';
import { expectAgreement, type FailpointCluster } from './failpoint-cluster.js';

const TIMEOUT_MS = 120_000;
const { configuration, identity, reset, rotation } = FAILPOINTS_BY_OPERATION;

type Change = (client: MicroclusterClient, address: string) => Promise<void>;

const CHANGES: readonly (readonly [string, Change])[] = [
  ['PUT servers', (client, address) => client.updateDaemonServers(serverAt(address))],
  ['PUT config', (client, address) => client.replaceDaemonConfig({ servers: serverAt(address) })],
  ['PATCH config', (client, address) => client.updateDaemonConfig({ servers: serverAt(address) })],
];
const changes = CHANGES.flatMap(([method, change]) =>
  pointsOf(
    configuration,
    ...(method === 'PATCH config' ? (['configuration:stored'] as const) : []),
  ).map((point) => [method, point, change] as const),
);

/** Defines the tests for a cluster of members 1 to 3 and an uninitialized daemon 4. They restore that state. */
export function describeInterruptedChanges(given: () => FailpointCluster): void {
  describe('a rotation of the cluster certificate', () => {
    it.each(pointsOf(rotation, 'rotation:previous-stored'))(
      'completes on retry after a crash at %s',
      async (point) => {
        const cluster = given();
        const members = [1, 2, 3].map((number) => cluster.cluster.member(number));
        const { certificate, privateKey } = await generateKeyPair({ commonName: 'cluster' });
        const rotate = () =>
          cluster.call(cluster.cluster.member(1), (client) =>
            client.updateCertificate('cluster', { cert: certificate, key: privateKey, ca: '' }),
          );
        await cluster.killAt(1, point, rotate);
        await eventually('the retried rotation to succeed', TIMEOUT_MS, rotate);
        await eventually('all to present the new certificate alone', TIMEOUT_MS, async () => {
          for (const member of members) {
            expect(await fileOf(member, 'cluster.crt')).toBe(certificate);
            await expectMissing(member, 'cluster.previous');
          }
        });
        await expectAgreement(cluster, 1, 2, 3);
      },
    );
  });

  describe("a rotation of a member's own certificate", () => {
    it.each(pointsOf(identity, 'identity:row-written'))(
      'completes on retry after a crash at %s',
      async (point) => {
        const cluster = given();
        const member = cluster.cluster.member(2);
        const before = await fileOf(member, 'server.crt');
        const renew = () => cluster.call(member, (client) => client.replaceOwnCertificate());
        await cluster.killAt(2, point, renew);
        await eventually('the retried rotation to succeed', TIMEOUT_MS, renew);
        const after = await fileOf(member, 'server.crt');
        expect(after).not.toBe(before);
        await expectMissing(member, '.server.next');
        await eventually('all to trust the new certificate', TIMEOUT_MS, async () => {
          const rows = await cluster.call(member, (client) => client.clusterMembers());
          expect(rows.map(({ status }) => status)).toEqual(['ONLINE', 'ONLINE', 'ONLINE']);
          const own = rows.find(({ name }) => name === member.name);
          expect(own?.certificate.trim()).toBe(after.trim());
        });
        await expectAgreement(cluster, 1, 2, 3);
      },
    );
  });

  describe('a configuration change', () => {
    it.each(changes)('by %s completes on retry after a crash at %s', async (_, point, change) => {
      const cluster = given();
      const member = cluster.cluster.member(3);
      const [address = ''] = await freeAddresses(1);
      const apply = () => cluster.call(member, (client) => change(client, address));
      await cluster.killAt(3, point, apply);
      await eventually('the retried change to succeed', TIMEOUT_MS, apply);
      await cluster.call(member, async (client) => {
        expect(await client.daemonServers()).toEqual(serverAt(address));
      });
      const untrusted = new MicroclusterClient({
        address,
        trusted: await fileOf(member, 'cluster.crt'),
      });
      try {
        expect(await untrusted.request('GET', '/reports')).toEqual([]);
      } finally {
        await untrusted.close();
      }
      await expectAgreement(cluster, 1, 2, 3);
    });
  });

  describe('the reset', () => {
    it.each(pointsOf(reset, 'reset:wiped'))(
      'of a removed member completes at the next start after a crash at %s',
      async (point) => {
        const cluster = given();
        await cluster.initialize(4, await cluster.token(1, 'n4'));
        await expectAgreement(cluster, 1, 2, 3, 4);
        await cluster.killAfter(4, point, () => cluster.remove(1, 'n4'));
        expect(await cluster.isMember(4)).toBe(false);
        await expectAgreement(cluster, 1, 2, 3);
        await expectToJoin(cluster, await cluster.token(1, 'n4'));
      },
    );

    it.each(pointsOf(reset))(
      'after a failed join completes at the next start after a crash at %s',
      async (point) => {
        const cluster = given();
        const token = await cluster.token(1, 'n4');
        cluster.failpoints(4).failAt('join:hook-run');
        await cluster.killAt(4, point, () => cluster.initialize(4, token));
        expect(await cluster.isMember(4)).toBe(false);
        await expectAgreement(cluster, 1, 2, 3);
        await expectToJoin(cluster, token);
      },
    );
  });
}

/** Checks that no leftover state prevents member 4 from joining again. */
async function expectToJoin(cluster: FailpointCluster, token: string): Promise<void> {
  await cluster.initialize(4, token);
  await expectAgreement(cluster, 1, 2, 3, 4);
  await cluster.leave(4);
}

function serverAt(address: string) {
  return { 'additional-api': { address } };
}

function fileOf({ stateDir }: TestMember, name: string): Promise<string> {
  return readFile(join(stateDir, name), 'utf8');
}

async function expectMissing({ stateDir }: TestMember, name: string): Promise<void> {
  await expect(access(join(stateDir, name))).rejects.toThrow('ENOENT');
}
