import { performance } from '@microcluster/dqlite/internal/timers';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CollectorElection } from './collector-election.js';

let now = 0;
beforeEach(() => void vi.spyOn(performance, 'now').mockImplementation(() => now));
afterEach(() => vi.restoreAllMocks());

function dutiesOf(size, state = 'ready') {
  const members = Array.from({ length: size }, (_, at) => ({ name: `n${at}` }));
  const lifecycle = { name: state, onTransition: () => undefined };
  const duties = members.map(
    (self) => new CollectorElection(self, { list: () => members }, lifecycle),
  );
  const onDuty = () => duties.flatMap(({ isCollector }, at) => (isCollector ? [at] : []));
  return { duties, onDuty };
}

it('puts all members of a small cluster on duty, also while they start', () => {
  expect(dutiesOf(3, 'starting').onDuty()).toEqual([0, 1, 2]);
});

it('puts two members of a large cluster on duty, once they are ready', () => {
  expect(dutiesOf(50).onDuty()).toEqual([0, 1]);
  expect(dutiesOf(50, 'starting').onDuty()).toEqual([]);
});

it('adds one member at a time while no diagnosis arrives', () => {
  const { duties, onDuty } = dutiesOf(50);
  now += 2.5 * duties[0].intervalMs;
  expect(onDuty()).toEqual([0, 1, 2]);
  for (const election of duties) election.recordDiagnosis();
  expect(onDuty()).toEqual([0, 1]);
});
