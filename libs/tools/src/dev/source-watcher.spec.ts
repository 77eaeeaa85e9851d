import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { isSource, SourceWatcher } from './source-watcher.js';

const FOLDERS = ['src', 'apps/shop/src'];

it.each([
  'src',
  'src/a/b.ts',
  'src/page.html',
  'package.json',
  'tsconfig.build.json',
  'nest-cli.json',
  'rspack.config.js',
  'apps',
  'apps/shop/src/main.ts',
  'apps/shop/tsconfig.app.json',
])('watches %s', (path) => {
  expect(isSource(path, FOLDERS)).toBe(true);
});

it.each([
  'dist',
  'node_modules',
  '.microcluster',
  'test',
  'src/a.spec.ts',
  'src/.a.ts.swp',
  'src/a.ts~',
  'apps/shop/test',
  'apps/shop/src/node_modules',
])('ignores %s', (path) => {
  expect(isSource(path, FOLDERS)).toBe(false);
});

it('watches a library that is added while it runs', async () => {
  const project = folderWith({ 'libs/a/src/a.ts': '' });
  const sources = await SourceWatcher.start(project, 'dist/main.js');
  onTestFinished(() => sources.close());
  const change = async (path: string, text: string): Promise<void> => {
    const signal = sources.nextChange();
    writeFileSync(join(project, path), text);
    await expect.poll(() => signal.aborted, { timeout: 10_000 }).toBe(true);
  };

  await change('nest-cli.json', JSON.stringify({ projects: { a: { sourceRoot: 'libs/a/src' } } }));
  await change('libs/a/src/a.ts', 'changed');
});
