import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { writeSources } from './write-sources.js';

it('writes no file if one of them cannot be written', () => {
  const project = folderWith({ file: '' });
  const files = ['migration.ts', 'file/list.ts'].map((path) => ({ path, source: '' }));

  expect(() => writeSources(project, files)).toThrow(/ENOTDIR|EEXIST/);

  expect(readdirSync(project)).toEqual(['file']);
});
