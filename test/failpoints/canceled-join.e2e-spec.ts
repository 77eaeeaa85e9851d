/** The caller of a join leaves at each of its steps. Tests a few failpoints, and all with `ALL_FAILPOINTS=1`. */
import { Logger } from '@nestjs/common';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { FAILPOINTS_BY_OPERATION, type Failpoint } from '@microcluster/nest/testing-seam';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { expectAgreement, FailpointCluster } from './failpoint-cluster.js';
import { pointsOf } from './points.js';

const { join, admission } = FAILPOINTS_BY_OPERATION;
/** How long the leader delays an admission, so that a joiner that does not wait for it rolls back first. */
const ADMISSION_DELAY_MS = 1_000;
const ROLLED_BACK = { isWithdrawn: true, isTokenUsable: true, warnsAboutKey: false };

let three: FailpointCluster;

beforeAll(async () => {
  Logger.overrideLogger(false);
  three = await FailpointCluster.prepare(3, 2);
});
afterEach(() => three.clearFailpoints());
afterAll(() => three[Symbol.asyncDispose]());

/** Starts a join that `caller` aborts. @returns its token, and the joiner's log until the end of the rollback */
async function cancelJoin(caller: AbortSignal): Promise<{ token: string; log: string }> {
  const joiner = three.cluster.member(3);
  const { name, address } = joiner;
  const token = await three.token(1, name);
  const control = { bootstrap: false, join_token: token, name, address, config: {} };
  const logged = joiner.logs().length;
  await expect(joiner.client.control(control, { signal: caller })).rejects.toThrow('aborted');
  await three.forgotten(3);
  await expectAgreement(three, 1, 2);
  return { token, log: joiner.logs().slice(logged) };
}

async function outcomeOf({ token, log }: { token: string; log: string }) {
  const { client } = three.cluster.member(1);
  const overview = await client.request('GET', '/core/1.0/overview');
  return {
    isWithdrawn: !log.includes('withdrawal-failed'),
    isTokenUsable: (await client.listTokens()).some((listed) => listed.token === token),
    warnsAboutKey: JSON.stringify(overview).includes('had the cluster key'),
  };
}

function abortAt(point: Failpoint): AbortSignal {
  const caller = new AbortController();
  three.failpoints(3).waitAt(point, async () => {
    caller.abort();
    // The daemon notices the closed connection before it responds on a new one.
    await three.call(three.cluster.member(3), (client) => client.serverInfo());
  });
  return caller.signal;
}

it.each(admission)(
  'rolls back a join that is canceled while the leader is at %s',
  async (point) => {
    const caller = new AbortController();
    const rolledBack = Promise.withResolvers<void>();
    three.failpoints(3).waitAt('reset:begun', async () => rolledBack.resolve());
    three.failpoints((await three.cluster.leader()).number).waitAt(point, async () => {
      caller.abort();
      await untilAbort(rolledBack.promise, timeLimit(ADMISSION_DELAY_MS));
    });

    expect(await outcomeOf(await cancelJoin(caller.signal))).toEqual(ROLLED_BACK);
  },
);

// After the journal is removed, the join is complete.
const cancelable = join.slice(0, join.indexOf('join:note-removed'));

it.each(pointsOf(cancelable, 'join:prepared', 'join:listening', 'join:hook-run'))(
  'rolls back a join that is canceled at %s',
  async (point) => {
    expect(await outcomeOf(await cancelJoin(abortAt(point)))).toEqual(ROLLED_BACK);
  },
);

it('admits the machine with the token of a canceled join', async () => {
  const { token } = await cancelJoin(abortAt('join:admitted'));

  await three.initialize(3, token);

  expect(await three.isMember(3)).toBe(true);
});
