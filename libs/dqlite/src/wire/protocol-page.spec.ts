/** `docs/internals/dqlite-protocol.md` lists the same type numbers that the codec uses. */
import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { REQUEST_TYPE, RESPONSE_TYPE } from './constants.js';

const PAGE = new URL('../../../../docs/internals/dqlite-protocol.md', import.meta.url);

it.each([
  ['Requests', REQUEST_TYPE],
  ['Responses', RESPONSE_TYPE],
])('%s are on the page with their types', async (heading, types) => {
  const [, section = ''] = (await readFile(PAGE, 'utf8')).split(`\n## ${heading}\n`);
  const [table = ''] = section.split('\n#');
  const rows = [...table.matchAll(/^\| (\d+) +\| `([\w-]+)`/gm)];

  expect(Object.fromEntries(rows.map(([, type, name]) => [name, Number(type)]))).toEqual(types);
});
