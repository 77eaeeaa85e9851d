import { expect, it } from 'vitest';
import { PeerTurns } from './peer-turns.js';

const others = Array.from({ length: 49 }, (_, at) => ({
  name: `m${10 + at}`,
  address: '',
  certificate: '',
}));

it('gives three members a turn in each round, and repeats only those that have not completed the task', () => {
  const turns = new PeerTurns();
  const seen: string[] = [];
  for (let round = 0; round < 17; round += 1) {
    const names = turns.next('task', others).map(({ name }) => name);
    expect(names.length).toBeLessThanOrEqual(3);
    for (const name of names.filter((it) => it !== 'm30')) turns.complete(name);
    seen.push(...names);
  }

  expect(new Set(seen).size).toBe(49);
  expect(turns.next('task', others).map(({ name }) => name)).toEqual(['m30']);
  turns.complete('m30');
  expect(turns.next('task', others)).toEqual([]);
  expect(turns.next('another task', others)).toHaveLength(3);
});
