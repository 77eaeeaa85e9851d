import { expect, it } from 'vitest';
import { Collectors } from './collectors.js';

/** Returns a function that runs rounds among the members from position `first` on, and returns the last collectors. */
function clusterOf(size: number) {
  const members = Array.from({ length: size }, (_, position) => ({
    position,
    collectors: new Collectors(),
  }));
  return (rounds: number, { first = 0, isOpen = true } = {}) => {
    let collecting: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const running = members.slice(first);
      collecting = running
        .filter(
          ({ position, collectors }) => collectors.beginRound(position, size, isOpen) === undefined,
        )
        .map(({ position }) => position);
      for (const { position, collectors } of running) {
        for (const from of collecting.filter((it) => it !== position))
          collectors.recordProbe(`m${from}`);
      }
    }
    return collecting;
  };
}

it('lets all members of a small cluster collect', () => {
  expect(clusterOf(5)(3, { isOpen: false })).toEqual([0, 1, 2, 3, 4]);
});

it('lets two of fifty members collect, and none while they start', () => {
  const run = clusterOf(50);
  expect(run(200, { isOpen: false })).toEqual([]);
  expect(run(200)).toEqual([0, 1]);
});

it('lets one member take over while the first are down', () => {
  const run = clusterOf(50);
  run(5);
  expect(run(200, { first: 4 })).toEqual([4]);
  expect(run(2)).toEqual([0, 1]);
});
