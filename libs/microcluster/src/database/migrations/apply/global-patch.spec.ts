/** Tests a commit of `patch.global.sql` that gets no response. `engines.spec.ts` covers the other cases. */
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { SqlSession } from '../../sql/sql-session.js';
import { applyGlobalPatch, hasGlobalPatch } from './global-patch.js';

const RECOVERY_STATEMENT = `UPDATE core_cluster_members SET address = '10.0.0.1:1' WHERE name = 'c1';\n`;

it.each([
  ['keeps the patch of a recovery in place, so that it runs again', RECOVERY_STATEMENT, ''],
  ['renames the patch of an operator', `${RECOVERY_STATEMENT}DELETE FROM notes;\n`, '.applying'],
])('%s', async (_what, text, suffix) => {
  const directory = await mkdtemp(path.join(tmpdir(), 'patch-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = path.join(directory, 'patch.global.sql');
  await writeFile(file, text);
  const session: SqlSession = {
    query: () => Promise.resolve([]),
    execute: () => Promise.resolve({ affected: 1 }),
    async transaction(work) {
      await work();
      throw new Error('the commit got no response');
    },
  };
  await expect(applyGlobalPatch(session, file)).rejects.toThrow('the commit got no response');
  expect(await readdir(directory)).toEqual([`patch.global.sql${suffix}`]);
  expect(await hasGlobalPatch(file)).toBe(true);
});
