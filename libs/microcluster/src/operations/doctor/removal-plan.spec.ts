import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planRemoval, type PlannedMember } from './removal-plan.js';

const member = (number: number, role = 'voter', isOnline = true): PlannedMember => ({
  name: `c${number}`,
  address: `10.0.0.${number}:1`,
  role,
  isOnline,
});

describe('a removal plan', () => {
  it('promotes a stand-by to replace a voter', () => {
    const members = [member(1), member(2), member(3), member(4, 'spare'), member(5, 'stand-by')];
    const plan = planRemoval(members, 'c2', '10.0.0.2:1');
    expect(plan.steps).toEqual([
      'c2 transfers leadership to another voter.',
      'c2 runs its pre-remove hook.',
      'c2 (voter) is removed from the Raft configuration, the member table and all trust stores.',
      'c5 is promoted from stand-by to voter.',
      'c2 wipes its state and becomes uninitialized.',
      'Voters: 3 before, 3 after (3 online, 2 required for a quorum).',
    ]);
    expect(plan.warnings).toEqual([]);
  });

  it('keeps one voter when two members remain', () => {
    const plan = planRemoval([member(1), member(2), member(3)], 'c3', '10.0.0.1:1');
    expect(plan.steps).toContain(
      'c2 is demoted to stand-by, because a two-member cluster has one voter.',
    );
    expect(plan.after).toEqual({ members: 2, voters: 1, online: 1, needed: 1 });
    expect(plan.warnings).toEqual(['After the removal, one more voter failure stops the cluster.']);
  });

  it('promotes the last remaining member', () => {
    const plan = planRemoval([member(1), member(2, 'spare')], 'c1', '10.0.0.1:1');
    expect(plan.after).toEqual({ members: 1, voters: 1, online: 1, needed: 1 });
    expect(plan.warnings).toEqual([
      'After the removal, only one member remains. If it fails, the cluster stops.',
    ]);
  });

  it('fails without a quorum, as the removal does', () => {
    const members = [member(1), member(2, 'voter', false), member(3, 'voter', false)];
    expect(() => planRemoval(members, 'c3', undefined)).toThrow(
      expect.objectContaining({ status: 503, reason: 'NO_LEADER' }),
    );
  });

  it('warns about an offline member', () => {
    const members = [member(1), member(2), member(3, 'voter', false)];
    expect(planRemoval(members, 'c3', undefined).warnings).toEqual([
      'c3 is offline, so the removal needs --force, and its pre-remove hook will not run.',
      'After the removal, one more voter failure stops the cluster.',
    ]);
  });

  it('warns about removing the only member, and rejects an unknown one', () => {
    expect(planRemoval([member(1)], 'c1', undefined).warnings).toEqual([
      expect.stringContaining('is the only member'),
    ]);
    expect(() => planRemoval([member(1)], 'c9', undefined)).toThrow('There is no member "c9"');
  });

  it('follows a setting of five voters', () => {
    const five = [1, 2, 3, 4, 5].map((number) => member(number));
    expect(planRemoval([...five, member(6, 'stand-by')], 'c2', undefined, 5).after.voters).toBe(5);
    const { steps, after } = planRemoval(five, 'c2', undefined, 5);
    expect(steps).toContain('One voter is demoted, because a cluster of 4 members has 3 voters.');
    expect(after.voters).toBe(3);
  });

  it('warns if only a witness would remain', () => {
    const members = [member(1), { ...member(2, 'spare'), isWitness: true }];
    expect(planRemoval(members, 'c1', undefined).warnings.at(-1)).toMatch(/only witnesses remain/);
  });

  it('never plans more voters than members, and never promotes beyond three voters', async () => {
    const role = fc.constantFrom('voter', 'stand-by', 'spare', 'PENDING', '');
    const members = fc
      .array(fc.tuple(role, fc.boolean()), { minLength: 1, maxLength: 9 })
      .map((list) => list.map(([of, isOnline], at) => member(at, of, isOnline)));
    await fc.assert(
      fc.property(members, fc.nat(), (list, pick) => {
        const voters = list.filter((it) => it.role === 'voter');
        fc.pre(voters.filter(({ isOnline }) => isOnline).length > voters.length / 2);
        const target = list[pick % list.length]?.name ?? '';
        const { before, after } = planRemoval(list, target, undefined);
        expect(after.members).toBe(before.members - 1);
        expect(after.voters).toBeLessThanOrEqual(Math.max(3, before.voters));
        expect(after.online).toBeLessThanOrEqual(after.voters);
        expect(after.voters).toBeLessThanOrEqual(after.members);
      }),
    );
  });
});
