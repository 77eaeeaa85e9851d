import { expect, it } from 'vitest';
import { PeerRoundRobin } from './peer-round-robin.js';

const others = Array.from({ length: 49 }, (_, at) => ({
  name: `m${10 + at}`,
  address: '',
  certificate: '',
}));

it('gives three members a turn in each round, and repeats only those that have not completed the task', () => {
  const roundRobin = new PeerRoundRobin();
  const seen: string[] = [];
  for (let round = 0; round < 17; round += 1) {
    const names = roundRobin.next('task', others).map(({ name }) => name);
    expect(names.length).toBeLessThanOrEqual(3);
    for (const name of names.filter((it) => it !== 'm30')) roundRobin.complete(name);
    seen.push(...names);
  }

  expect(new Set(seen).size).toBe(49);
  expect(roundRobin.next('task', others).map(({ name }) => name)).toEqual(['m30']);
  roundRobin.complete('m30');
  expect(roundRobin.next('task', others)).toEqual([]);
  expect(roundRobin.next('another task', others)).toHaveLength(3);
});
