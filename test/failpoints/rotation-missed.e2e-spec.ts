/** A member is offline while another rotates its certificate, and later has only that member to form a quorum with. */
import { beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { FailpointCluster } from './failpoint-cluster.js';

beforeAll(() => {
  Logger.overrideLogger(false);
});

it('forms a quorum with the member that rotated its certificate', async () => {
  await using three = await FailpointCluster.prepare(3, 3);
  const { cluster } = three;
  await three.cluster.leader();
  await cluster.kill(3);
  await three.call(cluster.member(1), (client) => client.replaceOwnCertificate());
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  await Promise.all([cluster.start(1), cluster.start(3)]);
  expect(await Promise.all([three.isMember(1), three.isMember(3)])).toEqual([true, true]);
});
