import { execFileSync, spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { FileTree } from '../bundle/file-tree.js';
import { folderWith } from '../bundle/folder.fixture.js';
import { libraryDependencies } from './dpkg.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;

it.runIf(hasDpkg)(
  "rejects a binary that needs a newer libstdc++ than the distribution's",
  async () => {
    const cwd = folderWith({
      'library.c': 'int later(void) { return 0; }',
      versions: 'GLIBCXX_3.4.99 { later; };',
      'addon.c': 'int later(void); int use(void) { return later(); }',
      'debian/app/README': '',
    });
    const compile = (...args) => execFileSync('cc', ['-shared', '-fPIC', ...args], { cwd });
    compile('library.c', '-Wl,--version-script=versions,-soname,libstdc++.so.6', '-o', 'later.so');
    compile('addon.c', 'later.so', '-o', 'debian/app/addon.node');

    const dependencies = libraryDependencies(
      new FileTree(cwd),
      new FileTree(`${cwd}/debian/app`),
      'app',
    );

    await expect(dependencies).rejects.toThrow('addon.node needs GLIBCXX_3.4.99');
  },
);
