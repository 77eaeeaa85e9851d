import { expect, it } from 'vitest';
import { formatAvailability, segmentsOf } from './segments.js';

it('averages the known values of each segment, and keeps gaps', () => {
  expect(segmentsOf([null, null, 1, null, 1, 0, 0.5], 4)).toEqual([
    { start: 0, value: null },
    { start: 2, value: 1 },
    { start: 4, value: 0.5 },
    { start: 6, value: 0.5 },
  ]);
});

it('does not round an outage up to 100%', () => {
  expect([1, 0.999_999, 0.5, null].map(formatAvailability)).toEqual([
    '100%',
    '99.99%',
    '50%',
    'No data',
  ]);
});
