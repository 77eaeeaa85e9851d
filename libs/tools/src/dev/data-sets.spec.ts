import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { currentDataSet, dataFiles, useDataSet } from './data-sets.js';
import { DevState } from './dev-state.js';

const read = (folder: string, file: string): string => readFileSync(join(folder, file), 'utf8');

it('keeps every set through several switches', () => {
  const folder = folderWith({ n1: 'default' });
  for (const name of ['fix', 'fix/a', 'saved']) {
    useDataSet(folder, name);
    expect(dataFiles(folder)).toEqual([]);
    writeFileSync(join(folder, 'n1'), name);
  }

  for (const name of ['fix', 'fix', 'default', 'saved', 'fix/a', 'default']) {
    useDataSet(folder, name);
    expect([currentDataSet(folder), read(folder, 'n1')]).toEqual([name, name]);
  }
});

it('restores a set whose move was interrupted', () => {
  const folder = folderWith({ n1: 'a1', 'saved/default/n2': 'a2', 'saved/b/n1': 'b1' });

  useDataSet(folder, 'b');
  expect(dataFiles(folder)).toEqual(['n1']);
  useDataSet(folder, 'default');

  expect(dataFiles(folder).map((file) => read(folder, file))).toEqual(['a1', 'a2']);
});

it('overwrites nothing if two sets have the same name', () => {
  const folder = folderWith({ 'dev.json': 'a', 'saved/default/dev.json': 'b' });

  expect(() => useDataSet(folder, 'other')).toThrow('contain dev.json');
  expect([read(folder, 'dev.json'), read(folder, 'saved/default/dev.json')]).toEqual(['a', 'b']);
});

it('resets only the selected set', async () => {
  const project = folderWith({ '.microcluster/n1': 'a', '.microcluster/saved/b/n1': 'b' });

  await (await DevState.open(project, { data: 'b', reset: true })).close();

  expect(existsSync(join(project, '.microcluster/n1'))).toBe(false);
  expect(read(project, '.microcluster/saved/default/n1')).toBe('a');
});
