/**
 * Interrupts operations between any two steps, with an error or a crash. A retry must complete the operation, and the
 * member table, the Raft configuration and the trust stores must then agree.
 *
 * Tests a few failpoints per operation. `ALL_FAILPOINTS=1` tests all of them.
 */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { FAILPOINTS, FAILPOINTS_BY_OPERATION } from '@microcluster/nest/testing-seam';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { describeInterruptedChanges } from './interrupted-changes.js';
import { pointsOf } from './points.js';
import { expectAgreement, FailpointCluster } from './failpoint-cluster.js';

const TIMEOUT_MS = 120_000;
const HOUR_MS = 3_600_000;
const { bootstrap, join, admission, removal } = FAILPOINTS_BY_OPERATION;

// The failures here are deliberate, and their stack traces would hide an unexpected one.
beforeAll(() => {
  Logger.overrideLogger(false);
});

describe('a bootstrap', () => {
  it.each(pointsOf(bootstrap, 'bootstrap:row-written'))(
    'that fails at %s is rolled back, and succeeds on retry',
    async (point) => {
      await using single = await FailpointCluster.prepare(1, 0);
      single.failpoints(1).failAt(point);
      await expect(single.initialize(1)).rejects.toThrow(`stopped at ${point}`);
      expect(await single.isMember(1)).toBe(false);
      await single.initialize(1);
      await expectAgreement(single, 1);
    },
  );

  it.each(pointsOf(bootstrap, 'bootstrap:database-opened', 'bootstrap:note-removed'))(
    'that crashes at %s succeeds on retry',
    async (point) => {
      await using single = await FailpointCluster.prepare(1, 0);
      await single.killAt(1, point, () => single.initialize(1));
      if (!(await single.isMember(1))) await single.initialize(1);
      expect(await single.isMember(1)).toBe(true);
      await expectAgreement(single, 1);
    },
  );
});

it('a join completes without a heartbeat when the leader shuts down after the admission', async () => {
  await using three = await FailpointCluster.prepare(3, 2, { heartbeatIntervalMs: HOUR_MS });
  const leader = await leaderOf(three);
  const other = leader === 1 ? 2 : 1;
  const token = await three.token(leader, 'n3');
  three.failpoints(3).waitAt('join:admitted', () => three.cluster.stop(leader));
  await three.initialize(3, token);
  expect(await leaderOf(three)).toBe(other);
  expect(await three.isMember(3)).toBe(true);
});

describe('with three members', () => {
  let four: FailpointCluster;

  beforeAll(async () => {
    four = await FailpointCluster.prepare(4, 3);
  });
  afterEach(() => four.clearFailpoints());
  afterAll(() => four[Symbol.asyncDispose]());

  describe('a join', () => {
    // Nothing can fail after the last failpoint, and the token is spent by then.
    const failing = join.filter((point) => point !== 'join:completed');

    it.each(pointsOf(failing, 'join:admitted', 'join:database-opened', 'join:note-removed'))(
      'that fails at %s is rolled back on all members, and its token stays valid',
      async (point) => {
        const token = await four.token(1, 'n4');
        const before = failedWithdrawals(four);
        four.failpoints(4).failAt(point);
        await expect(four.initialize(4, token)).rejects.toThrow(`stopped at ${point}`);
        expect(await four.isMember(4)).toBe(false);
        // A member that forwarded the request to a new leader may not know the joiner yet, but at least one of the
        // three does.
        expect(failedWithdrawals(four) - before).toBeLessThan(3);
        await expectAgreement(four, 1, 2, 3);
        await four.initialize(4, token);
        await expectAgreement(four, 1, 2, 3, 4);
        await four.leave(4);
      },
    );

    it.each(
      pointsOf(
        join,
        'join:admitted',
        'join:certificates-stored',
        'join:hook-run',
        'join:note-removed',
      ),
    )('whose joiner crashes at %s succeeds on retry with the same token', async (point) => {
      const token = await four.token(1, 'n4');
      await four.killAt(4, point, () => four.initialize(4, token));
      if (!(await four.isMember(4))) await four.initialize(4, token);
      expect(await four.isMember(4)).toBe(true);
      await expectAgreement(four, 1, 2, 3, 4);
      await four.leave(4);
    });

    it.each(pointsOf(admission, 'admission:row-written'))(
      'whose leader crashes at %s succeeds, at the latest on retry',
      async (point) => {
        const leader = await leaderOf(four);
        const other = [1, 2, 3].find((number) => number !== leader) ?? 1;
        const token = await four.token(other, 'n4');
        let failure: unknown;
        await four.killAt(leader, point, () =>
          four.initialize(4, token).catch((error: unknown) => {
            failure = error;
          }),
        );
        if (failure !== undefined) {
          await expectAgreement(four, 1, 2, 3);
          await four.initialize(4, token);
        }
        expect(await four.isMember(4)).toBe(true);
        await expectAgreement(four, 1, 2, 3, 4);
        await four.leave(4);
      },
    );
  });

  describe('a removal', () => {
    it.each(pointsOf(removal, 'removal:row', 'removal:post-remove-hook'))(
      'whose leader crashes at %s completes on retry',
      async (point) => {
        await four.initialize(4, await four.token(1, 'n4'));
        await expectAgreement(four, 1, 2, 3, 4);
        const leader = await leaderOf(four);
        const target = [4, 3, 2].find((number) => number !== leader) ?? 4;
        const rest = [1, 2, 3, 4].filter((number) => number !== target);
        const via = rest.find((number) => number !== leader) ?? 1;
        await four.killAt(leader, point, () => four.remove(via, `n${target}`));
        await eventually('the retried removal to succeed', TIMEOUT_MS, () =>
          four.remove(via, `n${target}`),
        );
        await expectAgreement(four, ...rest);
        await four.forgotten(target);
        expect(await four.isMember(target)).toBe(false);
        if (target === 4) return;
        await four.initialize(target, await four.token(1, `n${target}`));
        await four.leave(4);
      },
    );

    it('that the member itself requests skips no step, even if a heartbeat revokes its trust first', async () => {
      await four.initialize(4, await four.token(1, 'n4'));
      await expectAgreement(four, 1, 2, 3, 4);
      const leaving = four.cluster.member(4);
      const leader = await four.cluster.leader();
      const trusted = path.join(leader.stateDir, 'truststore');
      expect(await readdir(trusted)).toContain('n4.yaml');
      four.failpoints(leader.number).waitAt('removal:dqlite', () =>
        eventually('a round of heartbeats', TIMEOUT_MS, async () => {
          expect(await readdir(trusted)).not.toContain('n4.yaml');
        }),
      );
      const skipped = await four.call(leaving, (client) => client.removeMember('n4'));
      expect(skipped).toEqual([]);
      await four.forgotten(4);
    });
  });

  describeInterruptedChanges(() => four);

  it('every failpoint in the catalog is reached', async () => {
    const leader = await leaderOf(four);
    const member = four.cluster.member(leader);
    const token = await four.token(leader, 'n4');
    await four.initialize(4, token);
    await expectAgreement(four, 1, 2, 3, 4);
    const [address = ''] = await freeAddresses(1);
    const { certificate, privateKey } = await generateKeyPair({ commonName: 'cluster' });
    await four.call(member, async (client) => {
      await client.updateDaemonServers({ 'additional-api': { address } });
      await client.updateCertificate('cluster', { cert: certificate, key: privateKey, ca: '' });
      await client.replaceOwnCertificate();
    });
    await four.remove(leader, 'n4');
    await four.forgotten(4);
    const other = leader === 1 ? 2 : 1;
    await four.cluster.stop(other);
    await four.cluster.start(other);
    const reached = new Set([1, 2, 3, 4].flatMap((number) => [...four.failpoints(number).reached]));
    // `test/address-change` kills daemons at the failpoints of a move.
    expect(FAILPOINTS.filter((point) => !reached.has(point))).toEqual(FAILPOINTS_BY_OPERATION.move);
  });
});

async function leaderOf({ cluster }: FailpointCluster): Promise<number> {
  return (await cluster.leader()).number;
}

/** The number of the joiner's withdrawal requests that have failed. */
function failedWithdrawals({ cluster }: FailpointCluster): number {
  return cluster.member(4).logs().split('withdrawal-failed').length - 1;
}
