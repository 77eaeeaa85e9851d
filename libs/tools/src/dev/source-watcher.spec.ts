import { expect, it } from 'vitest';
import { isSource } from './source-watcher.js';

it.each(['src', 'src/a/b.ts', 'src/page.html', 'package.json', 'tsconfig.build.json'])(
  'watches %s',
  (path) => {
    expect(isSource(path)).toBe(true);
  },
);

it.each([
  'dist',
  'node_modules',
  '.microcluster',
  'test',
  'src/a.spec.ts',
  'src/.a.ts.swp',
  'src/a.ts~',
])('ignores %s', (path) => {
  expect(isSource(path)).toBe(false);
});
