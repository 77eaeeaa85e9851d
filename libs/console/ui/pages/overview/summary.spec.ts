import { describe, expect, it } from 'vitest';
import {
  describeMember,
  describeOnlyCopy,
  explainAvailability,
  explainOutage,
  failuresTolerated,
  summarize,
} from './summary.js';

const STATES = ['online', 'starting', 'waiting', 'failed', 'offline', 'unreachable'];
const responds = ({ status }) => !['offline', 'unreachable'].includes(status);

/** The overview of `n1`. `states` has one word of `STATES` per member, and the voters come first. */
function overviewOf(
  states: string,
  { voters = 3, leader = 'n1', witness = '', severity = '', check = 'disk' } = {},
) {
  const members = states.split(' ').map((state, at) => ({
    name: `n${at + 1}`,
    role: at < voters ? 'voter' : 'stand-by',
    status: state === 'failed' ? 'waiting' : state,
    detail: 'Database is still starting',
    activity: state,
    witness: witness === `n${at + 1}`,
  }));
  const reached = members.slice(0, voters).filter(responds).length;
  const needed = Math.floor(voters / 2) + 1;
  const hasQuorum = leader !== '' && reached >= needed;
  return {
    initialized: true,
    member: 'n1',
    leader: hasQuorum ? leader : null,
    members,
    problems: severity === '' ? [] : [{ severity, check }],
    upgrade: members.some(({ status }) => status === 'waiting') ? { members } : null,
    quorum: {
      members: members.length,
      online: members.filter(({ status }) => status === 'online').length,
      voters,
      voters_online: reached,
      needed,
      has_quorum: hasQuorum,
      tolerated: hasQuorum ? reached - needed : 0,
    },
  };
}

function headlineOf(overview): string {
  const { tone, state, outlook } = summarize(overview);
  return `${tone}: ${state} ${outlook}`;
}

it('does not count a member that is not ready as serving', () => {
  const overview = overviewOf('online online online', { witness: 'n3' });
  const member = Object.assign(overview.members[1], { condition: 'not-ready' });
  expect(describeMember(overview, member)).toEqual({ tone: 'warning', text: 'Not ready' });
  expect(headlineOf(overview)).toContain('If n1 stops, the application is down.');
});

describe('the headline', () => {
  // prettier-ignore
  it.each([
    ['online', { voters: 1 }, 'info: 1 of 1 member online. The next failure stops the cluster.'],
    ['online online', { voters: 1 }, 'info: 2 of 2 members online. A voter failure stops the cluster.'],
    ['online online online', {}, 'good: 3 of 3 members online. One more can fail.'],
    ['online online online online online', { voters: 5 }, 'good: 5 of 5 members online. Two more can fail.'],
    ['online online online', { witness: 'n3' }, 'good: 3 of 3 members online. One more can fail.'],
    ['online starting online', { witness: 'n3' }, 'warning: 2 of 3 members serving. If n1 stops, the application is down.'],
    ['starting starting online', { witness: 'n3' }, 'critical: 1 of 3 members serving. The application is unavailable.'],
    ['online online online', { severity: 'info' }, 'good: 3 of 3 members online. One more can fail.'],
    ['online online online', { severity: 'warning' }, 'warning: 3 of 3 members online. One more can fail.'],
    ['online online online', { severity: 'critical' }, 'critical: 3 of 3 members online. Fix 1 critical problem.'],
    ['online online online', { leader: '' }, 'critical: 3 of 3 members reachable. n1 knows of no leader.'],
    ['online online online online online', { voters: 5 }, 'good: 5 of 5 members online. Two more can fail.'],
    ['online online online online offline', {}, 'warning: 4 of 5 members online. One more can fail.'],
    ['online online offline', {}, 'warning: 2 of 3 members online. The next failure stops the cluster.'],
    ['online online offline', { leader: '' }, 'critical: 2 of 3 members reachable. n1 knows of no leader.'],
    ['online online offline', { severity: 'critical', check: 'split' }, 'critical: The cluster has split. Choose which side to keep.'],
    ['online offline offline', { severity: 'critical', check: 'split' }, 'critical: The cluster has split. Choose which side to keep.'],
    ['online online unreachable', {}, 'warning: 2 of 3 members reachable. n1 cannot reach n3.'],
    ['online online unreachable', { leader: 'n3' }, 'critical: n1 cannot reach n3. n1 may be cut off.'],
    ['online offline offline', {}, 'critical: n1 cannot reach n2 and n3. n1 may be cut off.'],
    ['starting offline offline', {}, 'critical: n1 cannot reach n2 and n3. n1 may be cut off.'],
    ['online offline offline offline online', {}, 'critical: n1 cannot reach 3 members. n1 may be cut off.'],
    ['online online starting', {}, 'warning: 2 of 3 members serving. One more can fail.'],
    ['online online waiting', {}, 'warning: 2 of 3 members serving. One more can fail.'],
    ['waiting waiting online', {}, 'warning: 1 of 3 members serving. If n3 stops, the application is down.'],
    ['online waiting offline', {}, 'warning: 1 of 3 members serving. The next failure stops the cluster.'],
    ['waiting waiting offline', {}, 'critical: 0 of 3 members serving. The application is unavailable.'],
    ['waiting waiting unreachable', {}, 'warning: 2 of 3 members reachable. n1 cannot reach n3.'],
    ['online online failed', {}, 'critical: 2 of 3 members serving. The upgrade failed on n3.'],
    ['failed failed failed', {}, 'critical: 0 of 3 members serving. The upgrade failed on 3 members.'],
  ])('of %s with %j is "%s"', (states, options, headline) => {
    expect(headlineOf(overviewOf(states, options))).toBe(headline);
  });

  it.each([
    [[], 'info: Not in a cluster yet. Bootstrap or join one.'],
    [
      [{ severity: 'warning', check: 'formation' }],
      'warning: Not in a cluster yet. Waiting to form or join one.',
    ],
  ])('of a machine without a cluster and with the problems %j is "%s"', (problems, headline) => {
    expect(headlineOf({ initialized: false, members: [], problems })).toBe(headline);
  });
});

it('claims no more than the member knows in any combination of states', () => {
  const combinations = STATES.slice(0, 4).flatMap((first) =>
    STATES.flatMap((second) => STATES.map((third) => `${first} ${second} ${third}`)),
  );
  for (const states of combinations) {
    const overview = overviewOf(states);
    const { members } = overview;
    const headline = headlineOf(overview);
    const isAlone = members.filter(responds).length === 1;
    const survivesAnyFailure = members.every((lost) => {
      const rest = members.filter((member) => member !== lost);
      return rest.every(responds) && rest.some(({ status }) => status === 'online');
    });

    expect(failuresTolerated(overview), states).toBe(survivesAnyFailure ? 1 : 0);
    expect(headline.includes('can fail'), states).toBe(
      survivesAnyFailure && !states.includes('failed'),
    );
    expect(/^(good|info)/.test(headline), states).toBe(states === 'online online online');
    expect(headline.includes('may be cut off'), states).toBe(isAlone);
    expect(explainAvailability(overview).includes('may be cut off'), states).toBe(isAlone);
    expect(explainOutage(overview).text.includes('may still be serving'), states).toBe(isAlone);
  }
});

it.each([
  ['online online offline', ['Online', 'Online', 'Offline']],
  ['online offline offline', ['Not serving', 'Unreachable', 'Unreachable']],
  ['starting waiting failed', ['Starting', 'Waiting', 'Upgrade failed']],
])('labels the members %s as %j', (states, labels) => {
  const overview = overviewOf(states);
  expect(overview.members.map((member) => describeMember(overview, member).text)).toEqual(labels);
});

it.each([
  ['waiting online online', 'warning', 'It waits until all members have the new release.'],
  ['waiting waiting offline', 'critical', 'It waits until all members have the new release.'],
  ['waiting failed online', 'critical', 'The upgrade failed on n2.'],
  ['starting online online', 'warning', 'Database is still starting.'],
  [
    'online online online',
    'critical',
    'This page recovers automatically when the database returns.',
  ],
])('explains an unavailable database with the members %s', (states, tone, text) => {
  expect(explainOutage(overviewOf(states))).toEqual({ tone, text });
});

it.each([
  ['online', 1, ['n1'], 'Only one copy of the data is current, on n1.'],
  ['online offline offline', 3, ['n1'], 'Only one copy of the data is reachable, on n1.'],
  ['online online', 1, ['n1', 'n2'], undefined],
  ['online', 1, [], undefined],
])('describes the copies of %s, with %i voters and %j', (states, voters, copies, expected) => {
  const text = describeOnlyCopy({ ...overviewOf(states, { voters }), copies });
  expect(text?.replace(/ If .*/, '')).toBe(expected);
});
