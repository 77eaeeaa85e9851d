/** Two operators remove members at the same time. */
import { beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { eventually } from '../support/eventually.js';
import { expectAgreement, FailpointCluster } from './failpoint-cluster.js';

/** How long one removal waits for the other to reach the same step. */
const MEETING_MS = 5_000;

beforeAll(() => {
  // One of the two removals is expected to fail.
  Logger.overrideLogger(false);
});

it('concurrent removals of both members leave exactly one consistent member', async () => {
  await using two = await FailpointCluster.prepare(2, 2);
  const leader = (await two.cluster.leader()).number;
  const other = leader === 1 ? 2 : 1;
  // If the removals can run concurrently, hold both at the same step.
  const meet = (one: number, another: number) =>
    two.failpoints(one).waitAt('removal:row', () =>
      eventually('the other removal', MEETING_MS, async () => {
        if (!two.failpoints(another).reached.has('removal:row'))
          throw new Error('it has not reached the step');
      }).catch(() => undefined),
    );
  meet(leader, other);
  meet(other, leader);
  await Promise.allSettled([two.remove(leader, `n${leader}`), two.remove(leader, `n${other}`)]);

  const members = [leader, other];
  const areMembers = await Promise.all(members.map((number) => two.isMember(number)));
  const left = members.filter((_, index) => areMembers[index]);
  expect(left).toHaveLength(1);
  await expectAgreement(two, ...left);
});
