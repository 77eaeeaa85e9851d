import { mkdir, readdir, readlink, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FileTree } from './file-tree.js';
import { folderWith } from './folder.fixture.js';
import { replaceFolder } from './output-folder.js';

const writing = (file: string) => (folder: FileTree) => folder.write(file, '');

describe('replaceFolder', () => {
  it('replaces its earlier output, and leaves no other folder', async () => {
    const parent = folderWith();
    await replaceFolder(join(parent, 'out'), writing('lib/old'));
    await replaceFolder(join(parent, 'out'), writing('lib/new'));
    expect(await new FileTree(parent).files()).toEqual(['out/.bundle-files', 'out/lib/new']);
  });

  it('keeps the earlier output if writing fails', async () => {
    const parent = folderWith();
    await replaceFolder(join(parent, 'out'), writing('old'));
    const failing = replaceFolder(join(parent, 'out'), async (folder) => {
      await folder.write('new', '');
      throw new Error('failed');
    });
    await expect(failing).rejects.toThrow('failed');
    expect(await new FileTree(parent).files()).toEqual(['out/.bundle-files', 'out/old']);
  });

  it('rejects a folder that it did not create', async () => {
    const out = folderWith({ 'thesis.tex': '' });
    await expect(replaceFolder(out, writing('new'))).rejects.toThrow('it contains thesis.tex');
    expect(await readdir(out)).toEqual(['thesis.tex']);
  });

  it('rejects its earlier output after a file was added', async () => {
    const out = folderWith();
    await replaceFolder(out, writing('lib/old'));
    await writeFile(join(out, 'lib/server.key'), '');
    await expect(replaceFolder(out, writing('new'))).rejects.toThrow('it contains lib/server.key');
  });

  it('writes to the target of a symbolic link', async () => {
    const parent = folderWith();
    await mkdir(join(parent, 'target'));
    await symlink('target', join(parent, 'link'));
    await replaceFolder(join(parent, 'link'), writing('new'));
    expect(await readlink(join(parent, 'link'))).toBe('target');
    expect(await readdir(join(parent, 'target'))).toContain('new');
  });
});
