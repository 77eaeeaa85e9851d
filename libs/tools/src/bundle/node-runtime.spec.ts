import { expect, it } from 'vitest';
import { endOfLifeWarning } from './node-runtime.js';

it.each([
  ['26.15.1', '2029-04-30', undefined],
  ['26.15.1', '2029-05-01', expect.stringContaining('no security updates since 2029-04-30')],
  ['99.0.0', '2040-01-01', undefined],
])('warns about Node %s on %s only after its end of life', (version, day, warning) => {
  expect(endOfLifeWarning(version, new Date(day))).toEqual(warning);
});
