import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LEAVING_WEIGHT, UNFIT_WEIGHT, WITNESS_WEIGHT } from './cluster-state.js';
import { betterVoters, rankOf, rankSuccessors } from './leader-rank.js';
import { members } from './members.fixture.js';

const RUNS = { seed: 1, numRuns: 500 };
const addressOf = (id: number) => `10.0.0.${id}:9000`;

const address = fc.integer({ min: 1, max: 7 }).map(addressOf);
const weight = fc.constantFrom(0n, 0n, 5n, WITNESS_WEIGHT, UNFIT_WEIGHT, LEAVING_WEIGHT);
const role = fc.constantFrom('voter', 'voter', 'voter', 'stand-by', 'spare');
const online = fc.constantFrom(true, true, true, false);
const unfit = fc.array(address, { maxLength: 2 });
const clusters = fc
  .array(fc.record({ weight, role, online, unfit }), { minLength: 1, maxLength: 7, size: 'max' })
  .map((list) =>
    list.map((it, at) => ({
      ...it,
      id: BigInt(at + 1),
      address: addressOf(at + 1),
      failureDomain: 0n,
    })),
  );

/** Follows the transfers from the first member, and returns the last leader. Fails on a cycle. */
function settle(cluster, successorOf) {
  const path = [cluster[0]];
  for (let next = successorOf(path[0]); next !== undefined; next = successorOf(next)) {
    expect(path).not.toContain(next);
    path.push(next);
  }
  return path.at(-1);
}

it('ranks the preferred voter, fit machines by weight, a witness, and unfit voters', () => {
  const cluster = members(
    `v1 v2*${UNFIT_WEIGHT} v3*${WITNESS_WEIGHT} v4*2 v5*1 v6*9 v7 v8*! v9- s10`,
  );
  const ranked = rankSuccessors(cluster, 1n, { preferred: addressOf(6), unfit: [addressOf(7)] });
  expect(ranked.map(({ id }) => Number(id))).toEqual([6, 5, 4, 3, 7, 2]);
});

it.each([`v2*${UNFIT_WEIGHT}`, `v2*${WITNESS_WEIGHT}`, 'v2*!', 'v2-', 's2'])(
  'keeps a fit leader although %s is preferred, and another voter has a lower weight',
  (preferred) => {
    const cluster = members(`v1*9 ${preferred} v3`);
    expect(betterVoters(cluster, cluster[0], { preferred: addressOf(2) })).toEqual([]);
  },
);

it('ends at a best voter, without a cycle', async () => {
  const property = fc.property(clusters, address, (cluster, preferred) => {
    const seen = { preferred, unfit: cluster[0].unfit };
    const last = settle(cluster, (leader) => betterVoters(cluster, leader, seen)[0]);
    const able = cluster.filter(
      (it) => it.role === 'voter' && it.online && it.weight !== LEAVING_WEIGHT,
    );
    expect([cluster[0], ...able]).toContain(last);
    for (const voter of able) expect(rankOf(last, seen)).toBeLessThanOrEqual(rankOf(voter, seen));
  });
  await fc.assert(property, RUNS);
});

it('has no cycle if the members disagree about each other', async () => {
  const property = fc.property(clusters, address, (cluster, preferred) => {
    const last = settle(cluster, (leader) => {
      const seen = { preferred, unfit: leader.unfit.filter((it) => it !== leader.address) };
      return betterVoters(cluster, leader, seen)[0];
    });
    expect(cluster).toContain(last);
  });
  await fc.assert(property, RUNS);
});
