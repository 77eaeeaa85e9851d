import { expect, it } from 'vitest';
import { describeTimes } from './test-times.mjs';

it('divides the elapsed time among the groups whose files run at once', () => {
  const lines = describeTimes([
    { file: 'test/docs/a.e2e-spec.ts', start: 0, end: 30_000 },
    { file: 'test/site/b.e2e-spec.ts', start: 10_000, end: 50_000 },
    { file: 'test/docs/c.e2e-spec.ts', start: 60_000, end: 65_000 },
  ]);

  expect(lines.slice(-3)).toEqual(['Groups:', '    30 s  site', '    25 s  guides']);
});

it('lists the ten slowest files', () => {
  const run = (_, at) => ({ file: `src/${at}.spec.ts`, start: 0, end: at * 1000 });

  const lines = describeTimes(Array.from({ length: 12 }, run));

  expect(lines.slice(0, 2)).toEqual(['Slowest files:', '    11 s  src/11.spec.ts']);
  expect(lines.slice(10, 12)).toEqual(['     2 s  src/2.spec.ts', 'Groups:']);
});
