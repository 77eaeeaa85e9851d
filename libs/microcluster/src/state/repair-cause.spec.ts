import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../../engine/support/folder.fixture.js';
import { causeOf, damaged, OUTDATED_FILES } from './repair-cause.js';
import { RepairHistory } from './repair-history.js';

const TEXT_OF_0_4 = 'its outdated files have filled the disk';

async function historyIn(text?: string) {
  const path = await temporaryFolder();
  const file = join(path, 'repairs.json');
  if (text !== undefined) await writeFile(file, text);
  return { file, history: new RepairHistory({ state: { path }, logger: { warn: () => {} } }) };
}

it('recognizes both kinds in a file of version 0.4', async () => {
  const repairs = [TEXT_OF_0_4, 'a corrupt entry'].map((damage) => ({ time: 1, damage }));
  const { history } = await historyIn(JSON.stringify({ repairs }));

  const kinds = (await history.read()).repairs.map((repair) => causeOf(repair).kind);

  expect(kinds).toEqual(['outdated', 'damaged']);
});

it('stores the kind beside the description that version 0.4 expects', async () => {
  const { file, history } = await historyIn();

  await history.add(OUTDATED_FILES);
  await history.add(damaged(TEXT_OF_0_4));

  expect(JSON.parse(await readFile(file, 'utf8')).repairs).toMatchObject([
    { kind: 'outdated', damage: TEXT_OF_0_4 },
    { kind: 'damaged', damage: TEXT_OF_0_4 },
  ]);
});

it.each([
  ['outdated', 'another description', 'outdated'],
  ['damaged', TEXT_OF_0_4, 'damaged'],
  ['of a later release', TEXT_OF_0_4, 'damaged'],
])('decides by the stored kind "%s", and not by the description', (kind, damage, expected) => {
  expect(causeOf({ kind, damage }).kind).toBe(expected);
});
