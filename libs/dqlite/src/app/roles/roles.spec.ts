/** Tables of cluster states and the expected decision for each. */
import { describe, expect, it } from 'vitest';
import {
  isVoteRedundant,
  decideAdjust,
  decideAssume,
  decideRemoval,
  decideSuccession,
  rankSuccessors,
  mayRetire,
  mayStopVoting,
} from './index.js';
import { members, stepText, withLogs } from './members.fixture.js';

const targets = { voters: 3, standBys: 3 };

describe('adjust, with a leader that reports the logs', () => {
  const [missing, behind] = ['missing', 'behind'];

  it.each([
    ['future voters load the log first', 'v1 p2 p3', {}, 'stand-by<-2,3'],
    ['the second voter waits for the third', 'v1 s2 s3', { 3: missing }, 'nothing'],
    ['it also waits for a third that is offline', 'v1 s2 s3-', {}, 'nothing'],
    ['both are promoted once they have the log', 'v1 s2 s3', {}, 'voter<-2,3'],
    [
      'an offline voter stays while its replacement loads',
      'v1 v2- v3 s4',
      { 4: missing },
      'nothing',
    ],
    ['a stand-by with the log goes first', 'v1 v2 s3 s4', { 3: missing }, 'voter<-4'],
    ['a spare loads if the stand-by is behind', 'v1 v2 s3 p4', { 3: behind }, 'stand-by<-4'],
    ['at most three load', 'v1 v2 s3 s4 s5 p6', { 3: behind, 4: behind, 5: behind }, 'nothing'],
    ['a new failure domain loads first', 'v1 v2 v3 s4 s5 s6 p7@1', {}, 'stand-by<-7'],
    ['a loading stand-by is no surplus', 'v1 v2 v3 s4 s5 s6 s7@1', { 7: behind }, 'nothing'],
  ])('%s', (_, cluster, logs, expected) => {
    expect(stepText(decideAdjust(withLogs(members(cluster), logs), 1n, targets))).toBe(expected);
  });

  it('grows from three voters to five only when both have the log', () => {
    const cluster = withLogs(members('v1 v2 v3 s4 s5'), { 5: behind });
    expect(decideAdjust(cluster, 1n, { ...targets, voters: 5 })).toBeUndefined();
  });

  it('lets neither a handover nor a removal wait for a stand-by that is behind', () => {
    const cluster = withLogs(members('v1 v2 v3 s4'), { 4: behind });
    expect(decideSuccession(cluster, 2n, 1n)).toBeUndefined();
    expect(decideRemoval(cluster, 2n, 1n)).toMatchObject({ kind: 'demote' });
  });
});

describe('adjust, with node 1 leading', () => {
  it.each([
    ['v1', 'nothing', 'a single member'],
    ['v1 p2', 'stand-by<-2', 'the second member keeps a copy'],
    ['v1 p2-', 'nothing', 'an offline second member is not promoted'],
    ['v1 p2*!', 'nothing', 'a second member that has handed over is not promoted'],
    ['v1 s2-', 'nothing', 'an offline second member stays a stand-by'],
    ['v1 v2', 'spare<-2', 'the second voter of two members is demoted'],
    ['v1 s2', 'nothing', 'two members have one voter'],
    ['v1 p2 p3', 'voter<-2,3', 'the third member brings the cluster to three voters'],
    ['v1 v2 p3', 'voter<-3', 'a missing voter is added'],
    ['v1 v2 v3', 'nothing', 'three members vote'],
    ['v1 v2 v3 p4', 'stand-by<-4', 'the fourth becomes a stand-by'],
    ['v1 v2 v3 s4 s5 s6 p7', 'nothing', 'the seventh stays a spare'],
    ['v1 v2- v3', 'nothing', 'an offline voter without a replacement keeps its role'],
    ['v1 v2- v3 p4', 'spare<-2', 'an offline voter is demoted before it is replaced'],
    ['v1 v3 p4 s5 p2-', 'voter<-5,4', 'a stand-by is promoted before a spare'],
    ['v1 v2- v3 v4', 'spare<-2', 'an offline voter that was replaced is demoted'],
    ['v1 v2 v3 v4', 'spare<-4,3,2', 'a surplus voter is demoted, never the leader'],
    ['v1 v2*5 v3*9 v4*1', 'spare<-3,2,4', 'the heaviest voter is demoted first'],
    ['v1 p2*9 p3*2 p4*5', 'voter<-3,4,2', 'the lightest node is promoted first'],
    ['v1 v2 v3 v4- v5-', 'spare<-5,4', 'offline voters are demoted'],
    ['v1 v2 v3 s4 s5 s6 s7', 'spare<-7,6,5,4', 'a surplus stand-by is demoted'],
    ['v1 v2 v3 s4- p5', 'stand-by<-5', 'an offline stand-by is replaced'],
    ['v1 v2 v3 s4 s5 s6 s7-', 'spare<-7', 'an offline stand-by that was replaced is demoted'],
    ['v1 v2 v3 s4- p5-', 'nothing', 'an offline stand-by without a replacement stays'],
    ['v1@1 v2@1 v3@2 p4@3', 'voter<-4', 'a failure domain without a voter gets one'],
    ['v1@1 v2@1 v3@2 v4@3', 'spare<-2,4,3', 'the domain with the most voters loses one'],
    ['v1@1 v2@1 v3@2 p4-@3', 'nothing', 'a domain whose nodes are offline does not count'],
    ['v1@1 v2@2 v3@3 p4@4', 'stand-by<-4', 'more domains than voters are left alone'],
    ['v1@1 v2@2 p3@1 p4@2 p5@3*9', 'voter<-5,3,4', 'an unused domain goes before a low weight'],
    ['v1 v2 v3 v4 v5- v6-', 'spare<-6,5', 'offline voters are demoted before surplus online ones'],
    ['v1@1 v2@2 p3@3*! v4@1', 'nothing', 'a domain is not covered by a leaving node'],
    ['v1@1 v2@2 p3@3*! v4@1 p5@3*9', 'voter<-5', 'another node covers it, regardless of weight'],
    ['v1 v2 p3*!', 'nothing', 'a leaving node does not become a voter'],
    ['v1 v2 s3*! p4', 'voter<-4', 'a spare is preferred to a leaving stand-by'],
    ['v1 v2- v3 p4*!', 'nothing', 'an offline voter is not replaced by a leaving node'],
    ['v1 v2 v3 p4*!', 'nothing', 'a leaving node does not become a stand-by'],
    ['v1 v2 v3 p4*! p5', 'stand-by<-5', 'another node does'],
  ])('%s -> %s (%s)', (text, expected) => {
    expect(stepText(decideAdjust(members(text), 1n, targets))).toBe(expected);
  });
});

it('adjust prefers settled members as the second voter, but not as the third', () => {
  const settled = new Set([1n, 2n, 4n]);
  const step = (text: string) => stepText(decideAdjust(members(text), 1n, targets, settled));
  expect(step('v1 p3 p4')).toBe('voter<-4,3');
  expect(step('v1 v2 p3 p4')).toBe('voter<-3,4');
});

describe('adjust, with a target of five voters', () => {
  const five = { voters: 5, standBys: 3 };
  it.each([
    [
      'v1 v2- v3 v4 v5 p6',
      'voter<-6',
      'an offline voter is replaced first, since four are a majority of six',
    ],
    ['v1 v2- v3- v4 v5 p6', 'spare<-3,2', 'one of two offline voters is demoted first'],
  ])('%s -> %s (%s)', (text, expected) => {
    expect(stepText(decideAdjust(members(text), 1n, five))).toBe(expected);
  });
});

describe('five voters', () => {
  const five = { voters: 5, standBys: 3 };

  it.each([
    ['v1 v2 v3 s4', 'nothing', 'four members have three voters'],
    ['v1 v2 v3 v4', 'spare<-4,3,2', 'a fourth voter is demoted'],
    ['v1 v2 v3 s4 p5-', 'nothing', 'an offline fifth member does not count'],
    ['v1 v2 v3 v4- v5-', 'nothing', 'offline voters without a replacement keep their roles'],
    ['v1@1 v2@1 v3@1 v4@2 v5@3 s6@2 s7@1', 'voter<-6', 'no domain keeps three of five voters'],
    ['v1@1 v2@1 v3@2 v4@2 v5@3 s6@3', 'nothing', 'an even spread is left alone'],
  ])('adjusts %s: %s (%s)', (text, expected) => {
    expect(stepText(decideAdjust(members(text), 1n, five))).toBe(expected);
  });

  it.each([
    ['v1 v2 v3 p9', ['stand-by<-9']],
    ['v1 v2 v3 s4 p9', ['voter<-4', 'voter<-9']],
    ['v1 v2 v3 v4 p9', ['voter<-9']],
  ])('lets node 9 of %s request %j', (text, expected) => {
    expect(decideAssume(members(text), 9n, five).map(stepText)).toEqual(expected);
  });

  it.each([
    ['v1 v2 v3 v4 v5 s6', 'promote'],
    ['v1 v2 v3 v4 v5', 'demote'],
  ])('begins the removal of node 2 from %s with: %s', (text, kind) => {
    expect(decideRemoval(members(text), 2n, 1n, 5).kind).toBe(kind);
  });
});

describe('assume, by node 9', () => {
  it.each([
    ['p9', [], 'alone'],
    ['v1 p9', ['stand-by<-9'], 'a second member keeps a copy'],
    ['v1 s9', [], 'a second member gets no vote'],
    ['v1 v2 v3', [], 'no longer a member'],
    ['v1 p2 v9', [], 'already a voter'],
    ['v1 p2 s9', [], 'already a stand-by'],
    ['v1 p2 p9', ['voter<-2', 'voter<-9'], 'the third member makes three voters, itself last'],
    ['v1 p2- p9', [], 'no other member is online for a third voter'],
    ['v1 v2 p9', ['voter<-9'], 'the missing voter'],
    ['v1 v2- v3 p9', [], 'the leader demotes the offline voter first'],
    ['v1 v2 v3 p9', ['stand-by<-9'], 'a stand-by'],
    ['v1 v2 v3 s4 s5 s6 p9', [], 'enough of both'],
    ['v1 v2 v3 s4 s5 s6- p9', ['stand-by<-9'], 'in place of an offline stand-by'],
    ['v1 p2*! p9', [], 'the only other spare is leaving'],
    ['v1 p2*! p3 p9', ['voter<-3', 'voter<-9'], 'a member that stays becomes the second voter'],
    ['v1 v2 p9*!', [], 'it is about to stop itself'],
  ])('%s -> %j (%s)', (text, expected) => {
    expect(decideAssume(members(text), 9n, targets).map(stepText)).toEqual(expected);
  });
});

describe('handover, by node 1', () => {
  it.each([
    ['v1', 'nothing', 'there is no other member'],
    ['p1 v2', 'nothing', 'a spare has nothing to give'],
    ['v1 v2 v3', 'nothing', 'all members are already voters'],
    ['v1 p2', 'voter<-2', 'the other of two members takes the only vote'],
    ['v1 p2-', 'nothing', 'the other is offline'],
    ['v1 v2 v3 p4 s5', 'voter<-5,4', 'a stand-by before a spare'],
    ['v1@1 v2@2 v3@3 p4@2 p5@1', 'voter<-5,4', 'domains of the other voters count, not ours'],
    ['s1 v2 v3 v4 p5*3 p6*1', 'stand-by<-6,5', 'a stand-by is replaced by a spare'],
    ['v1 p2*!', 'nothing', 'the other is about to stop, too'],
    ['v1 v2 v3- s4', 'spare<-3', 'an offline voter is demoted first: two are not a quorum of four'],
    ['v1 v2 p3- s4', 'voter<-4', 'the offline member is no longer a voter'],
    ['v1 v2 v3 s4*! p5', 'voter<-5', 'a spare is preferred to a leaving stand-by'],
  ])('%s -> %s (%s)', (text, expected) => {
    expect(stepText(decideSuccession(members(text), 1n, 2n))).toBe(expected);
  });

  it('offers leadership to online voters, lowest weight first', () => {
    const successors = rankSuccessors(members('v1 v2*4 v3- v4*1 s5 p6'), 1n);
    expect(successors.map(({ id }) => id)).toEqual([4n, 2n]);
  });

  it('does not offer leadership to members that are also about to stop', () => {
    expect(rankSuccessors(members('v1 v2*! v3*9'), 1n).map(({ id }) => id)).toEqual([3n]);
    expect(rankSuccessors(members('v1 v2*! v3*!'), 1n)).toEqual([]);
  });

  it.each([
    ['v1 v2', 2, true, 'the other one votes'],
    ['v1 v2', 1, false, 'it still leads'],
    ['v1 p2', 2, false, 'the last voter stays'],
    ['p1 v2', 2, false, 'a spare already'],
    ['v1 v2 v3-', 2, false, 'the others would have no majority'],
    ['v1 v2 v3 v4-', 2, true, 'the others have a majority'],
    ['s1 v2', 2, true, 'a stand-by has no vote to lose'],
  ])('%s under leader %s: may retire %s (%s)', (text, leader, expected) => {
    expect(mayRetire(members(text), 1n, BigInt(leader))).toBe(expected);
  });
});

describe('removal of node 2', () => {
  it.each([
    ['v1 v3', 1, 'done', [], 'already removed'],
    ['v2', 2, 'refuse', [], 'the only member'],
    ['v1 p2', 1, 'remove', [2], 'a spare is removed at once'],
    ['v1 v3 v4 s2-', 1, 'remove', [2], 'a stand-by that is offline'],
    ['v1 v2 v3', 1, 'demote', [2], 'a voter is demoted first'],
    ['v1 v2- v3', 1, 'demote', [2], 'a voter that is offline'],
    ['v1 v2 v3 p4', 1, 'promote', [4], 'its successor is promoted first'],
    ['v1 v2- v3 p4 s5', 1, 'demote', [2], 'it is offline, and the others are not a quorum of four'],
    ['v1 p2- v3 p4 s5', 1, 'promote', [5, 4], 'it is demoted, and has no successor yet'],
    ['v1 v2 v3 p4-', 1, 'demote', [2], 'the successor is offline'],
    ['v1 v2 v3 v4 p5', 1, 'demote', [2], 'three others vote'],
    ['v1 v2 v3', 2, 'transfer', [1, 3], 'the leader transfers first'],
    ['p1 v2', 2, 'promote', [1], 'the leader of two needs a successor'],
    ['p1- v2', 2, 'refuse', [], 'the successor is offline'],
    ['v1 v2 p3 p4', 1, 'promote', [3, 4], 'its vote has to be replaced'],
    [
      'v1 v2 v3- p4',
      1,
      'demote',
      [3],
      'an offline voter is demoted first: two are not a quorum of four',
    ],
    ['v1 v2 v3-', 1, 'demote', [3], 'an offline voter blocks it and is demoted first'],
    ['v1 v2 v3 p4*!', 1, 'demote', [2], 'its successor would stop, too'],
    ['v1 v2 v3 s4*! p5', 1, 'promote', [5], 'a successor that stays'],
    ['v1*! v2 s3', 2, 'promote', [3], 'the leader needs a successor that stays'],
    [
      'v1*! v2 s3 v4-',
      2,
      'demote',
      [4],
      'an offline voter is demoted before the successor is promoted',
    ],
    ['v1*! v2 s3 p4-', 2, 'promote', [3], 'the offline member is no longer a voter'],
    [
      'v1*! v2 s3*! v4-',
      2,
      'refuse',
      [],
      'an offline voter keeps its role if there is no successor',
    ],
    ['p1*! v2', 2, 'refuse', [], 'the successor is about to stop'],
  ])('%s under leader %s -> %s %j (%s)', (text, leader, kind, ids) => {
    const step = decideRemoval(members(text), 2n, BigInt(leader));
    const named = 'member' in step ? [step.member] : 'candidates' in step ? step.candidates : [];
    expect({ kind: step.kind, ids: named.map(({ id }) => Number(id)) }).toEqual({ kind, ids });
  });
});

describe('guards', () => {
  it.each([
    ['v1', false, false],
    ['v1 p2', false, false],
    ['v1 v2', true, true],
    ['v1 v2-', false, false],
    ['v1- v2', true, true],
    ['v1 v2 v3-', false, false],
    ['v1- v2 v3', true, true],
    ['v1 v2 v3 v4-', true, false],
    ['s1 v2', true, true],
  ])('%s: node 1 may stop voting: %s, and can be spared: %s', (text, may, spare) => {
    const all = members(text);
    const first = all[0];
    if (first === undefined) throw new Error('empty table row');
    expect([mayStopVoting(all, first), isVoteRedundant(all, first)]).toEqual([may, spare]);
  });
});

it('hands over to the second of two members, even if it is behind', () => {
  const cluster = withLogs(members('v1 s2'), { 2: 'behind' });
  expect(stepText(decideSuccession(cluster, 1n, 1n))).toBe('voter<-2');
  expect(decideRemoval(cluster, 1n, 1n).kind).toBe('promote');
});
