import { describe, expect, it } from 'vitest';
import {
  healthy,
  machine,
  NOW,
  report,
  reported,
  row,
  unreachable,
} from '../doctor/facts.fixture.js';
import { checkCopies } from '../doctor/check-replication.js';
import type { Facts, MemberFacts } from '../doctor/facts.js';
import type { MemberReport } from '../doctor/report.js';
import { summarize, updateKnownMembers, type KnownMembers } from './overview.js';

const summary = {
  version: '1.0.0',
  database_open: true,
  database_status: 'Database is online',
  node_responds: true,
  leader: '10.0.0.1:8443',
};
const LEADERLESS = { leader: '', nodes: [] };
const lastNodes = report(1).nodes;

const up = (number: number, changes: Partial<MemberReport> = {}): MemberFacts => ({
  ...machine(number, reported(report(number, changes))),
  summary,
});
const down = (number: number) => machine(number, unreachable);
const overviewOf = (changes: Partial<Facts>, known: KnownMembers = {}) => {
  const facts = healthy(changes);
  return summarize(facts, updateKnownMembers(known, facts));
};
const statuses = (changes: Partial<Facts>) => overviewOf(changes).members.map((m) => m.status);

describe('the quorum', () => {
  it('tolerates one failure of three voters', () => {
    expect(overviewOf({ members: [up(1), up(2), up(3)] })).toMatchObject({
      leader: 'c1',
      quorum: {
        members: 3,
        online: 3,
        voters_online: 3,
        needed: 2,
        has_quorum: true,
        tolerated: 1,
      },
      upgrade: null,
    });
  });

  it.each<[string, MemberFacts]>([
    ['is down', down(3)],
    ['only another member reaches', { ...down(3), reachedBy: ['c2'] }],
    ['does not trust this member', machine(3, { kind: 'forbidden', reason: 'not authorized' })],
    [
      'has a hung database process',
      { ...up(3, { node_responds: false }), summary: { ...summary, node_responds: false } },
    ],
  ])('does not count a voter that %s', (_, third) => {
    expect(overviewOf({ members: [up(1), up(2), third] }).quorum).toMatchObject({
      online: 2,
      voters_online: 2,
      has_quorum: true,
      tolerated: 0,
    });
  });

  it('counts a voter that failed the presence check, if its report shows that its node responds', () => {
    const slow = machine(3, reported(report(3)));
    expect(overviewOf({ members: [up(1), up(2), slow] }).quorum.tolerated).toBe(1);
  });

  it.each<[string, MemberFacts[]]>([
    ['a leader has not noticed that it is alone', [up(1), down(2), down(3)]],
    ['the reported leader has died', [down(1), up(2), up(3)]],
    ['the voters have no leader', [1, 2, 3].map((number) => up(number, LEADERLESS))],
  ])('is lost if %s', (_, members) => {
    expect(overviewOf({ members, lastNodes })).toMatchObject({
      leader: null,
      quorum: { voters: 3, has_quorum: false, tolerated: 0 },
    });
  });
});

describe('the capacity', () => {
  it('is limited by the member with the least memory that has a copy of the database', () => {
    const memory = { used: 1, available: 2, total: 4 };
    const nodes = lastNodes.with(2, { ...lastNodes[2], role: 'spare' });
    const members = [900, 800, 100].map((limit, at) =>
      up(at + 1, { nodes, database_size: 50, memory: { ...memory, database_limit: limit } }),
    );
    const overview = overviewOf({ members });
    expect(overview.database).toEqual({ size: 50, limit: 800 });
    expect(overview.members[0]?.memory).toEqual(memory);
  });

  it('is unknown if no member reports it', () => {
    const overview = overviewOf({ members: [up(1), up(2), down(3)] });
    expect(overview.database).toEqual({ size: null, limit: null });
    expect(overview.members.map(({ memory }) => memory)).toEqual([null, null, null]);
  });
});

describe('the members', () => {
  it.each<[MemberFacts, MemberFacts, string, string]>([
    [up(2), down(3), 'offline', 'nothing listens there'],
    [
      up(2),
      { ...down(3), reachedBy: ['c2'] },
      'unreachable',
      'This member cannot reach it, but c2 can',
    ],
    [
      down(2),
      down(3),
      'offline',
      'nothing listens there. No other member responds that could confirm this',
    ],
  ])(
    'tells a member that is down from one that this member cannot reach (%#)',
    (second, third, status, detail) => {
      expect(overviewOf({ members: [up(1), second, third] }).members[2]).toMatchObject({
        status,
        detail,
      });
    },
  );

  it('keeps the version and the URL of an offline member, and forgets a removed one', () => {
    const url = 'https://10.0.0.3:8444/';
    const members = [up(1), up(2), up(3, { management_url: url })];
    const known = updateKnownMembers({}, healthy({ members }));
    expect(overviewOf({ members: [up(1), up(2), down(3)] }, known).members[2]).toMatchObject({
      version: '1.0.0',
      management_url: url,
      schema_version: 1,
      last_heartbeat: NOW.toISOString(),
      disk: null,
    });
    const removed = healthy({ members, table: [row(1), row(2)] });
    expect(Object.keys(updateKnownMembers(known, removed))).toEqual(['c1', 'c2']);
  });

  it('shows a Go member as online, with null for what it does not report', () => {
    const go = { ...machine(3, { kind: 'no-report', version: '3.1' }), summary };
    const { members, quorum } = overviewOf({ members: [up(1), up(2), go] });
    expect(members[2]).toMatchObject({
      status: 'online',
      version: '3.1',
      engine: null,
      disk: null,
      certificate_expires_at: null,
      management_url: null,
    });
    expect(quorum.tolerated).toBe(1);
  });

  it('lists the trusted members after a restart without a quorum', () => {
    const closed = { database_open: false, database_status: 'Database is still starting' };
    const members = [up(1, { ...closed, ...LEADERLESS }), down(2), down(3)];
    expect(statuses({ members, table: undefined, lastNodes })).toEqual([
      'starting',
      'offline',
      'offline',
    ]);
  });

  it('shows the progress of an upgrade, in which a waiting member still votes', () => {
    const waiting = up(2, {
      schema_external_version: 2,
      database_open: false,
      database_status: 'Database is waiting for an upgrade: 2 cluster members',
    });
    const facts = { members: [up(1), waiting, up(3)] };
    expect(statuses(facts)).toEqual(['online', 'waiting', 'online']);
    expect(overviewOf(facts)).toMatchObject({
      quorum: { online: 2, tolerated: 1 },
      upgrade: {
        members: [
          { name: 'c1', upgraded: false, activity: 'serving' },
          { name: 'c2', upgraded: true, activity: 'waiting' },
          { name: 'c3', upgraded: false, activity: 'serving' },
        ],
      },
    });
  });
});

describe('the copies of the data', () => {
  const lagging = [{ address: '10.0.0.2:8443', lag_ms: 9_000, missing_bytes: 1 }];
  const stopped = machine(2, reported(report(2, { ...LEADERLESS, node_responds: false })));

  it.each([
    ['one member', undefined, [], {}, ['c1'], 0],
    ['a stand-by', 'stand-by', [up(2, LEADERLESS)], {}, ['c1', 'c2'], 0],
    ['a spare', 'spare', [up(2, LEADERLESS)], {}, ['c1'], 1],
    ['an offline stand-by', 'stand-by', [down(2)], {}, ['c1'], 1],
    ['a stand-by that is behind', 'stand-by', [up(2, LEADERLESS)], { lagging }, ['c1'], 1],
    ['a stand-by whose node has stopped', 'stand-by', [stopped], {}, ['c1'], 1],
  ])('with %s', (_, role, others, changes, copies, warnings) => {
    const nodes = [lastNodes[0], ...(role ? [{ ...lastNodes[1], role }] : [])];
    const facts = healthy({
      table: nodes.map((_node, at) => row(at + 1)),
      members: [up(1, { nodes, ...changes }), ...others],
    });

    expect(summarize(facts, {}).copies).toEqual(copies);
    expect(checkCopies(facts)).toHaveLength(warnings);
  });
});
