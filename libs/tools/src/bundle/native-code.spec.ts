import { expect, it } from 'vitest';
import { requirePackage } from './external-packages.js';
import { folderWith } from './folder.fixture.js';
import { hasNativeCode } from './native-code.js';

it.each([
  [true, { 'node_modules/a/prebuilds/linux-x64/a.node': '' }],
  [true, { 'node_modules/a/lib/liba.so.1': '' }],
  [true, { 'node_modules/a/binding.gyp': '' }],
  [true, { 'node_modules/b/package.json': { name: 'b' }, 'node_modules/b/b.node': '' }],
  [true, { 'node_modules/b/package.json': { name: 'b', cpu: ['x64'] } }],
  [false, { 'node_modules/b/package.json': { name: 'b' } }],
  [false, { 'node_modules/a/index.node.js': '', 'node_modules/a/node_modules/c/c.node': '' }],
])('returns %s for %j', (expected, files) => {
  const manifest = { name: 'a', optionalDependencies: { b: '1' } };
  const project = folderWith({ 'node_modules/a/package.json': manifest, ...files });

  expect(hasNativeCode(requirePackage('a', project))).toBe(expected);
});
