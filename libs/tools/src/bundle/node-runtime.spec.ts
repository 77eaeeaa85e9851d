import { expect, it } from 'vitest';
import { endOfLifeWarning } from './node-runtime.js';

it.each([
  ['20.19.0', '2026-04-30', undefined],
  ['20.19.0', '2026-05-01', expect.stringContaining('no security updates since 2026-04-30')],
  ['24.11.0', '2026-05-01', undefined],
  ['99.0.0', '2040-01-01', undefined],
])('warns about Node %s on %s only after its end of life', (version, day, warning) => {
  expect(endOfLifeWarning(version, new Date(day))).toEqual(warning);
});
