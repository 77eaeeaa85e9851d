import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { SETTING_ENTRIES } from './settings-table.js';

it('has only variables that the reference lists', async () => {
  const page = new URL('../../../../docs/reference/environment.md', import.meta.url);
  const text = await readFile(page, 'utf8');
  const variables = SETTING_ENTRIES.flatMap(([, { variable }]) => variable ?? []);
  expect(variables.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
});

it('gives every flag a help text and a variable', () => {
  const incomplete = SETTING_ENTRIES.filter(
    ([, { flag, help, variable, flagVariable }]) => flag && !(help && (variable ?? flagVariable)),
  );
  expect(incomplete).toEqual([]);
});

it('gives every variable of the standard flags a flag and a parser', () => {
  const unreadable = SETTING_ENTRIES.filter(
    ([, { flag, flagVariable, type }]) => flagVariable && !(flag && type.parse),
  );
  expect(unreadable).toEqual([]);
});
