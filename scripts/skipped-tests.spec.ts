import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from './setup.mjs';
import { ALLOWED_SKIPS, skippedTests } from './skipped-tests.mjs';

const report = (name, statuses) => ({
  testResults: [
    {
      name,
      assertionResults: Object.entries(statuses).map(([fullName, status]) => ({
        fullName,
        status,
      })),
    },
  ],
});

it('accepts a skip only if the test has run in another step', () => {
  const reports = [
    report('/repository/a.spec.ts', {
      one: 'skipped',
      two: 'skipped',
      three: 'todo',
      four: 'passed',
    }),
    report('/tmp/copy/clone/a.spec.ts', { one: 'passed', two: 'skipped' }),
    report('/repository/b.spec.ts', { two: 'passed' }),
  ];

  expect(skippedTests(reports, '/repository')).toEqual([
    { test: 'a.spec.ts: one', reason: expect.stringContaining('another step') },
    { test: 'a.spec.ts: two', reason: undefined },
    { test: 'a.spec.ts: three', reason: undefined },
  ]);
});

it.each(ALLOWED_SKIPS)(
  'accepts "$name" in $file, and no other skip there',
  ({ file, name, reason }) => {
    const reports = [report(join(root, file), { [name]: 'skipped', other: 'skipped' })];

    expect(skippedTests(reports, root).map((skip) => skip.reason)).toEqual([reason, undefined]);
    expect(existsSync(join(root, file))).toBe(true);
  },
);
