import { cp, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { buildSqlite3, fetchSqlite3, sqlite3Works } from './sqlite3.mjs';

it('compiles sqlite3 in a clone whose path has a space', async () => {
  const clone = join(await temporaryFolder(), 'my clone');
  await mkdir(clone);
  await cp(join(root, 'scripts/setup'), join(clone, 'scripts/setup'), { recursive: true });
  await fetchSqlite3(clone);
  expect(await sqlite3Works(clone)).toBe(false);

  expect(await buildSqlite3(clone)).toBeUndefined();

  expect(await sqlite3Works(clone)).toBe(true);
  expect(await readdir(join(clone, 'node_modules'))).toEqual(['.sqlite3', 'sqlite3']);
});
