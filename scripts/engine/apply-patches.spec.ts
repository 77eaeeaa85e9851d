import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../folder.fixture.js';
import { applyPatches } from './patches.mjs';

const FILE = 'src/raft/election.c';
const CONDITION = 'if (has_voted && !is_transferee) {\n';

it.each([
  ['is missing', 'if (has_voted) {\n'],
  ['occurs twice', CONDITION.repeat(2)],
])('fails, and names the file, when the text to replace %s', async (_, source) => {
  const tree = await temporaryFolder();
  await mkdir(dirname(join(tree, FILE)), { recursive: true });
  await writeFile(join(tree, FILE), source);

  await expect(applyPatches(tree)).rejects.toThrow(`A patch does not apply to ${FILE}`);
  expect(await readFile(join(tree, FILE), 'utf8')).toBe(source);
});
