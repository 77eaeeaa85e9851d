import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../../engine/support/folder.fixture.js';
import { causeOf, damaged, OUTDATED_FILES } from './repair-cause.js';
import { RepairHistory } from './repair-history.js';

it('stores the kind beside the description', async () => {
  const path = await temporaryFolder();
  const history = new RepairHistory({ state: { path }, logger: { warn: () => {} } });

  await history.add(OUTDATED_FILES);
  await history.add(damaged(OUTDATED_FILES.damage));

  expect(JSON.parse(await readFile(join(path, 'repairs.json'), 'utf8')).repairs).toMatchObject([
    { kind: 'outdated', damage: OUTDATED_FILES.damage },
    { kind: 'damaged', damage: OUTDATED_FILES.damage },
  ]);
});

it.each([
  ['outdated', 'another description', 'outdated'],
  ['damaged', OUTDATED_FILES.damage, 'damaged'],
  ['of a later release', OUTDATED_FILES.damage, 'damaged'],
])('decides by the stored kind "%s", and not by the description', (kind, damage, expected) => {
  expect(causeOf({ kind, damage }).kind).toBe(expected);
});
