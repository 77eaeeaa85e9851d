import { expect, it } from 'vitest';

import { PollSchedule, votersOf, type Candidate } from './poll-schedule.js';

/** The addresses that a member dials if no server responds, and it begins a round every 25 ms. */
function dialsWithin(durationMs: number, members: number): string[] {
  const candidates = Array.from({ length: members }, (_, at): Candidate => ({
    address: `m${at}`,
    role: at < 3 ? 'voter' : 'spare',
  }));
  const schedule = new PollSchedule(0);
  const dials: string[] = [];
  for (let now = 0; now < durationMs; now += 25) {
    schedule.beginRound(candidates, now);
    const wanted = [...votersOf(candidates), ...schedule.takeNonVoters(candidates, now, false)];
    for (const address of wanted.filter((it) => schedule.mayPoll(it))) {
      schedule.recordDial(address);
      dials.push(address);
    }
  }
  return dials;
}

it.each([7, 20, 50])('lets %i members together dial fewer than 100 times a second', (members) => {
  expect((members * dialsWithin(60_000, members).length) / 60).toBeLessThan(100);
});

it('polls every one of fifty members within three minutes', () => {
  expect(new Set(dialsWithin(180_000, 50)).size).toBe(50);
});

it('polls a server in every round once it has responded', () => {
  const schedule = new PollSchedule(0);
  schedule.recordDial('m0');
  expect(schedule.mayPoll('m0')).toBe(false);
  schedule.recordResponse('m0');
  expect(schedule.mayPoll('m0')).toBe(true);
});
