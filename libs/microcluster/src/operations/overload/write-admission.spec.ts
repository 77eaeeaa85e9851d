/** A simulation of one member's queue, in steps of a millisecond. */
import { describe, expect, it } from 'vitest';
import { WriteAdmission } from './write-admission.js';

const LIMIT_MS = 2_000;
const TURN_MS = 10;

interface Scenario {
  /** The load at a time, as a multiple of the capacity. */
  load: (now: number) => number;
  /** No turn ends during it. */
  pause?: { from: number; ms: number; cause: 'leader' | 'lost member' | 'transaction' };
  /** How long a handler runs before it writes. */
  delayMs?: number;
}

function simulate({ load, pause, delayMs = 0 }: Scenario) {
  const admission = new WriteAdmission(LIMIT_MS);
  const [starting, queue, waits, rejections] = [[], [], [], []];
  const pauseEnd = pause ? pause.from + pause.ms : -1;
  let [due, turnBeganAt] = [0, 0];
  for (let now = 0; now < 40_000; now += 1) {
    const isPaused = pause !== undefined && now >= pause.from && now < pauseEnd;
    while (starting[0] <= now) queue.push(starting.shift());
    if (queue.length === 0) turnBeganAt = now;
    else if (!isPaused && now - turnBeganAt >= TURN_MS) {
      waits.push({ at: now, ms: now - queue.shift() });
      turnBeganAt = now;
    }
    for (due += load(now) / TURN_MS; due >= 1; due -= 1) {
      const state = {
        backlog: {
          waiting: queue.length,
          oldestWaitMs: now - queue[0],
          msPerCaller: TURN_MS,
          turnMs: now - turnBeganAt,
        },
        // The client searches for the leader after a second of silence.
        leaderConfirmedAt:
          isPaused && pause.cause !== 'leader' && now > pause.from + 1_000 ? now : 0,
        leaderChangedAt: pause?.cause === 'leader' && now >= pauseEnd ? pauseEnd : -Infinity,
        writers: () => [{ isWaiting: pause?.cause === 'lost member' }],
      };
      const running = [...starting, ...queue].filter(
        (at) => now - at + delayMs < 2 * LIMIT_MS,
      ).length;
      if (queue.length > 0 && admission.excessWaitMs(state, running, now)) rejections.push(now);
      else starting.push(now + delayMs);
    }
  }
  const longestWaitAfter = (time) =>
    Math.max(...waits.flatMap(({ at, ms }) => (at > time ? ms : [])));
  return { served: waits.length / (40_000 / TURN_MS), rejections, longestWaitAfter };
}

describe('under overload', () => {
  it.each([1.2, 2, 5])(
    'serves the capacity at %d times, and bounds the wait from the start',
    (times) => {
      const { served, longestWaitAfter } = simulate({ load: () => times });

      expect(served).toBeGreaterThan(0.99);
      expect(longestWaitAfter(0)).toBeGreaterThan(0.9 * LIMIT_MS);
      expect(longestWaitAfter(0)).toBeLessThan(1.2 * LIMIT_MS);
    },
  );

  it('counts the requests that have not reached the queue yet', () => {
    const { served, longestWaitAfter } = simulate({ load: () => 5, delayMs: 500 });

    expect(served).toBeGreaterThan(0.95);
    expect(longestWaitAfter(10_000)).toBeLessThan(1.2 * LIMIT_MS);
  });

  it('stops rejecting when the load falls', () => {
    const { rejections } = simulate({ load: (now) => (now < 10_000 ? 5 : 0.5) });

    expect(rejections.at(-1)).toBeLessThan(10_100);
  });

  it('keeps the queue short through a failover', () => {
    const pause = { from: 10_000, ms: 3_000, cause: 'leader' } as const;

    expect(simulate({ load: () => 5, pause }).longestWaitAfter(0)).toBeLessThan(5_500);
  });

  it('returns to the limit if the overload begins after a failover', () => {
    const pause = { from: 5_000, ms: 3_000, cause: 'leader' } as const;
    const { longestWaitAfter } = simulate({ load: (now) => (now < 8_000 ? 0.5 : 5), pause });

    expect(longestWaitAfter(0)).toBeLessThan(7_000);
    expect(longestWaitAfter(28_000)).toBeLessThan(1.2 * LIMIT_MS);
  });

  it('rejects while a transaction blocks the queue for longer than the limit', () => {
    const pause = { from: 5_000, ms: 8_000, cause: 'transaction' } as const;
    const { rejections } = simulate({ load: () => 0.05, pause });

    expect(rejections[0]).toBeGreaterThan(7_000);
    expect(rejections[0]).toBeLessThan(7_500);
    expect(rejections.at(-1)).toBeLessThan(13_001);
  });

  it('rejects after a burst whose backlog outlasts the limit twice', () => {
    const { rejections } = simulate({ load: (now) => (now < 100 ? 100 : 0.5) });

    expect(rejections[0]).toBeGreaterThanOrEqual(LIMIT_MS);
  });
});

it.each<[string, Scenario]>([
  ['a load just below the capacity', { load: () => 0.99 }],
  ['a burst that takes longer than the limit to serve', { load: (now) => (now < 100 ? 28 : 0.3) }],
  ['a failover', { load: () => 0.75, pause: { from: 5_000, ms: 6_000, cause: 'leader' } }],
  [
    'the loss of the member that has the lock',
    { load: () => 0.75, pause: { from: 5_000, ms: 4_500, cause: 'lost member' } },
  ],
])('rejects nothing in %s', (_, scenario) => {
  expect(simulate(scenario).rejections).toEqual([]);
});
