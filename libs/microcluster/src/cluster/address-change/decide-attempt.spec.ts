import type { NodeInfo, NodeRole } from '@microcluster/dqlite';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { MoveReport } from '../../protocol/member-move.js';
import { decideAttempt, leaderIn } from './decide-attempt.js';
import type { Finding } from './objections.js';

const check = { name: 'n0', from: '10.0.0.1:1', to: '10.0.1.1:1' };
const peer = { name: 'n1', address: '10.0.0.2:1' };
const silent: Finding = { ...peer, kind: 'silent' };
const unsupported: Finding = { ...peer, kind: 'unsupported' };

function report(changes: Partial<MoveReport> = {}): Finding {
  const fields = { leader: '', failure: '', running: false, ...changes };
  return { ...peer, kind: 'report', report: fields };
}

/** The mover's node is the first. */
function nodesWith(roles: readonly NodeRole[]): NodeInfo[] {
  return roles.map((role, at) => ({ id: BigInt(at + 2), address: `10.0.0.${at + 1}:1`, role }));
}

function decide(roles: readonly NodeRole[], findings: readonly Finding[], to = check.to) {
  return decideAttempt({ check: { ...check, to }, findings, self: 2n, nodes: nodesWith(roles) });
}

it('rewrites only the address of a node that is the only voter', async () => {
  const roles = fc.array(fc.constantFrom<NodeRole>('voter', 'stand-by', 'spare'), {
    minLength: 1,
    maxLength: 4,
  });
  const noQuorum: unknown = expect.stringContaining('no quorum without it');
  await fc.assert(
    fc.property(roles, fc.array(fc.constantFrom(silent, report())), (list, findings) => {
      const [own, ...others] = nodesWith(list);
      expect(decide(list, findings)).toEqual(
        list.lastIndexOf('voter') === 0
          ? { kind: 'rewrite', nodes: [{ ...own, address: check.to }, ...others] }
          : { kind: 'wait', reason: noQuorum },
      );
    }),
  );
});

it.each<[string, Finding, string, string]>([
  ['has found the original', report({ running: true }), 'reject', 'is a copy'],
  [
    'cannot reach it',
    report({ failure: 'timeout' }),
    'wait',
    '"n1" cannot reach it there: timeout',
  ],
  ['could not follow', unsupported, 'reject', '"n1" is a Go member, and'],
  ['has excluded it in a recovery', { ...peer, kind: 'distrusts' }, 'wait', 'does not trust'],
])('keeps the only voter in place if the spare %s', (_, finding, kind, reason) => {
  expect(decide(['voter', 'spare'], [finding])).toMatchObject({
    kind,
    reason: expect.stringContaining(reason),
  });
});

it("does not give the only voter another member's address", () => {
  expect(decide(['voter', 'spare'], [silent], peer.address)).toEqual({
    kind: 'wait',
    reason: expect.stringContaining('belongs to the member "n1"'),
  });
});

it('rejects a move if no online member supports moves', () => {
  const voters: NodeRole[] = ['voter', 'voter', 'voter'];
  expect(decide(voters, [unsupported, silent]).kind).toBe('reject');
  expect(decide(voters, [unsupported, report()]).kind).toBe('wait');
});

it('does not report a missed rotation as a lost quorum', () => {
  expect(decide(['spare', 'voter'], [{ ...peer, kind: 'untrusted' }])).toEqual({
    kind: 'wait',
    reason: expect.stringContaining('missed a rotation'),
  });
});

it('finds the leader in any report', () => {
  expect(leaderIn([silent, report(), report({ leader: '10.0.0.3:1' })])).toBe('10.0.0.3:1');
  expect(leaderIn([silent, report()])).toBeUndefined();
});
