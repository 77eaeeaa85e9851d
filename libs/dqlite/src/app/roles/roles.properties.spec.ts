/** Runs the role decisions through random histories of joins, crashes, restarts, handovers and removals. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { NodeRole } from '../../values.js';
import { decideAdjust, type MemberState } from './index.js';
import { ClusterModel, type Event } from './cluster-model.fixture.js';

const event: fc.Arbitrary<Event> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('join' as const),
      domain: fc.nat(3),
      weight: fc.nat(3),
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constantFrom(
        'crash' as const,
        'return' as const,
        'leave' as const,
        'handover' as const,
        'remove' as const,
      ),
      pick: fc.nat(50),
    }),
  },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('tick' as const) }) },
);

const targets = fc.record({
  voters: fc.constantFrom(3, 5, 7),
  standBys: fc.nat(3),
  reportsLogs: fc.boolean(),
});

/** The cluster after a history. Throws if the history breaks an invariant. */
function after(
  wanted: { readonly voters: number; readonly standBys: number },
  events: readonly Event[],
): ClusterModel {
  const model = new ClusterModel(wanted);
  for (const action of events) model.apply(action);
  return model;
}

const roleCount = (members: readonly MemberState[], role: NodeRole): number =>
  members.filter((member) => member.role === role).length;

describe('role decisions, through random histories', () => {
  it('never lose a quorum, never demote the last voter, never loop', async () => {
    await fc.assert(
      fc.property(targets, fc.array(event, { maxLength: 60 }), (wanted, events) => {
        expect(after(wanted, events).members).not.toHaveLength(0);
      }),
      { numRuns: 3000 },
    );
  });

  it('reach the target roles and stay there once all members are online', async () => {
    await fc.assert(
      fc.property(targets, fc.array(event, { maxLength: 40 }), (wanted, events) => {
        const model = after(wanted, events);
        model.restartAll();
        model.adjust();

        const size = model.members.length;
        const voters = Math.min(wanted.voters, size % 2 === 0 ? size - 1 : size);
        expect(roleCount(model.members, 'voter')).toBe(voters);
        const standBys = Math.min(wanted.standBys, size - voters);
        expect(roleCount(model.members, 'stand-by')).toBe(standBys);
        expect(size < 3 || domainsShareVoters(model.members)).toBe(true);
        expect(model.adjust(), 'a settled cluster is left alone').toBe(0);
      }),
      { numRuns: 2000 },
    );
  });

  it('do not depend on the order in which members are listed', async () => {
    await fc.assert(
      fc.property(
        targets,
        fc.array(event, { maxLength: 30 }),
        fc.iterator(fc.nat(1000)),
        (wanted, events, random) => {
          const { members } = after(wanted, events);
          const shuffled = members
            .map((member) => ({ member, key: Number(random.next().value) }))
            .sort((a, b) => a.key - b.key)
            .map(({ member }) => member);

          expect(decideAdjust(shuffled, 1n, wanted)).toEqual(decideAdjust(members, 1n, wanted));
        },
      ),
      { numRuns: 1000 },
    );
  });
});

/** True unless a failure domain with a non-voter has two voters fewer than another. */
function domainsShareVoters(members: readonly MemberState[]): boolean {
  const votersWith = ({ failureDomain }: MemberState): number =>
    members.filter((it) => it.role === 'voter' && it.failureDomain === failureDomain).length;
  const most = Math.max(...members.map(votersWith));
  return members.every((member) => member.role === 'voter' || votersWith(member) >= most - 1);
}
