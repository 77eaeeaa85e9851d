import { SqliteEngine } from '@microcluster/dqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { executorOn } from '../../database/sql/any-connection.js';
import { VerificationTable } from '../../database/tables/verification-table.js';
import { decideVerdict, type CheckedMember } from './decide-verdict.js';
import { Verification } from './verification.js';

describe('the verdicts', () => {
  const voter = (value: string, index = 9): CheckedMember => ({
    name: value,
    role: 'voter',
    hash: { index, value },
  });
  const standBy = (value: string): CheckedMember => ({ ...voter(value), role: 'stand-by' });
  const offline: CheckedMember = { name: 'x', role: 'voter', failure: 'offline' };
  const spare: CheckedMember = { name: 's', role: 'spare' };
  const damaged = (member: CheckedMember, isReplaced: boolean) => ({
    ...member,
    damage: { description: 'file', is_replaced: isReplaced },
  });
  const [a, b] = [voter('a'), voter('b')];

  it.each([
    [
      'a majority',
      [a, a, b, standBy('b'), standBy('b'), spare],
      'ok ok repairing repairing repairing ok',
    ],
    [
      'a tie that a stand-by cannot break',
      [a, b, offline, standBy('a')],
      'failed failed unchecked failed',
    ],
    [
      'a majority of only the online voters',
      [a, a, b, offline, offline],
      'failed failed failed unchecked unchecked',
    ],
    ['a hash of another entry', [a, a, voter('b', 10)], 'ok ok unchecked'],
    [
      'damaged files',
      [damaged(a, true), damaged(a, false), damaged(b, true), damaged(spare, false)],
      'repaired failed repairing repairing',
    ],
  ])('with %s', (_, members, expected) => {
    expect(members.map((member) => decideVerdict(member, members).status).join(' ')).toBe(expected);
  });
});

describe('the daily verification', () => {
  const SELF = '10.0.0.1:9000';

  it.each([
    { leader: SELF, hoursAgo: undefined, runs: 1 },
    { leader: SELF, hoursAgo: 23, runs: 0 },
    { leader: SELF, hoursAgo: 24, runs: 1 },
    { leader: SELF, hoursAgo: -90_000, runs: 1 },
    { leader: '10.0.0.2:9000', hoursAgo: 24, runs: 0 },
  ])(
    'runs $runs times if $leader leads, and the last was $hoursAgo h ago',
    async ({ leader, hoursAgo, runs }) => {
      const sql = new SqliteEngine({ file: ':memory:' });
      await sql.open();
      const stop = new AbortController();
      onTestFinished(async () => {
        stop.abort();
        vi.useRealTimers();
        await sql.close();
      });
      if (hoursAgo !== undefined) {
        await new VerificationTable(executorOn(sql, {})).write(
          Buffer.alloc(8),
          new Date(Date.now() - hoursAgo * 3_600_000),
        );
      }
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      const [knownLeader, logger] = [
        vi.fn<() => unknown>(async () => leader),
        { log: vi.fn<() => unknown>(), warn: vi.fn<() => unknown>() },
      ];
      void new Verification({
        identity: { address: SELF },
        daemon: { signal: stop.signal, databaseStatus: () => ({ open: true }) },
        runtime: { opened: { sql, node: {}, knownLeader, members: async () => [] } },
        logger,
      } as never);

      while (knownLeader.mock.calls.length < 3) await vi.advanceTimersByTimeAsync(60_000);

      expect(logger.warn).not.toHaveBeenCalled();
      expect(logger.log).toHaveBeenCalledTimes(runs);
    },
  );
});
