import { describe, expect, it } from 'vitest';
import { planPackages } from './external-packages.js';
import { folderWith } from './folder.fixture.js';

describe('planPackages', () => {
  it('includes the installed dependencies, and nests a second version', () => {
    const project = folderWith({
      'node_modules/a/package.json': {
        name: 'a',
        version: '1',
        dependencies: { b: '1', c: '1' },
        optionalDependencies: { 'a-darwin': '1' },
        peerDependencies: { unused: '1' },
        peerDependenciesMeta: { unused: { optional: true } },
      },
      'node_modules/b/package.json': { name: 'b', version: '1', dependencies: { a: '1', c: '2' } },
      'node_modules/b/node_modules/c/package.json': { name: 'c', version: '2' },
      'node_modules/c/package.json': { name: 'c', version: '1' },
      'node_modules/unused/package.json': { name: 'unused', version: '1' },
    });
    const plan = [...planPackages(['a'], project)].map(([path, { version }]) => [path, version]);
    expect(Object.fromEntries(plan)).toEqual({
      'node_modules/a': '1',
      'node_modules/b': '1',
      'node_modules/c': '1',
      'node_modules/b/node_modules/c': '2',
    });
  });

  it('rejects a package that is not installed', () => {
    expect(() => planPackages(['absent'], folderWith())).toThrow('absent is not installed');
  });
});
