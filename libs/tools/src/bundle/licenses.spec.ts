import { expect, it } from 'vitest';
import { folderWith } from './folder.fixture.js';
import { licenseText } from './licenses.js';

it('includes the licenses of the code that a package embeds', async () => {
  const directory = folderWith({ LICENSE: 'Own', 'dist/THIRD-PARTY-LICENSES.md': 'Embedded' });

  expect(await licenseText(directory)).toBe('Own\n\nEmbedded\n');
});
