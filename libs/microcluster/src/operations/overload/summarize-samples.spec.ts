import { expect, it } from 'vitest';
import { summarizeSamples } from './summarize-samples.js';

const samples = (seconds: number, at = (_index: number) => ({})) =>
  Array.from({ length: 4 * seconds }, (_, index) => ({
    at: 250 * index,
    ms: 250,
    waitMs: 0,
    rejected: 0,
    holders: [],
    ...at(index),
  }));

it('reports nothing for an idle member', () => {
  expect(summarizeSamples([])).toBeUndefined();
});

it('reports an overload after ten seconds of long waits, but not for a burst', () => {
  const waiting = () => ({ waitMs: 1_500 });

  expect(summarizeSamples(samples(9, waiting))).toBeUndefined();
  expect(summarizeSamples(samples(10, waiting))?.overload).toEqual({ wait_ms: 1_500, rejected: 0 });
});

it('reports an overload if a low limit keeps the waits short', () => {
  const rejecting = (index) => ({ waitMs: 200, rejected: index % 4 === 0 ? 3 : 0 });

  expect(summarizeSamples(samples(10, rejecting))?.overload).toEqual({
    wait_ms: 200,
    rejected: 30,
  });
});

it('names the holders without an overload, because the writers may wait on another member', () => {
  const holding = (index) => ({ holders: index < 2 ? ['a', 'b'] : ['b'] });

  expect(summarizeSamples(samples(1, holding))).toEqual({
    holders: [
      { name: 'b', held_ms: 750 },
      { name: 'a', held_ms: 250 },
    ],
  });
});
