/** Tests a join request against members with scripted responses. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { join, member } from './join-request.fixture.js';

const NO_LEADER = { status: 503, error: 'The cluster has no leader at the moment' };
const REJECTION = { status: 500, error: 'membership is inconsistent' };

it('stops at a rejection, even if another member has no leader', async () => {
  const members = [await member(REJECTION), await member(NO_LEADER)];
  await expect(join(members.map(({ address }) => address))).rejects.toThrow(REJECTION.error);
  expect(members.map(({ calls }) => calls())).toEqual([1, 1]);
});

it('retries while there is no leader', async () => {
  const one = await member(NO_LEADER, NO_LEADER, REJECTION);
  await expect(join([one.address])).rejects.toThrow(`3 join attempts were unsuccessful`);
});

it('explains an unknown token', async () => {
  const one = await member({ status: 404, error: 'CoreTokenRecord not found' });
  await expect(join([one.address])).rejects.toThrow('create a new one with "tokens add"');
});

it('explains that a cluster on loopback cannot be joined from another machine', async () => {
  await expect(join([await freeAddress()])).rejects.toThrow(
    /nothing listens there; .*; the token lists only loopback addresses/,
  );
});

it("does not report the contacted member's state as its own", async () => {
  const error = 'Database is not yet initialized';
  const one = await member({ status: 503, error, reason: 'NOT_IN_CLUSTER' });
  await expect(join([one.address], 0)).rejects.toMatchObject({ reason: 'CLUSTER_NOT_READY' });
});
