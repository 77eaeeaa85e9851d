/** Tests the foreign keys of `patch.global.sql`, and a commit that gets no response. `engines.spec.ts` covers the other cases. */
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ENGINES } from '../../engine/engines.fixture.js';
import type { SqlSession } from '../../sql/sql-session.js';
import { sessionsOf } from '../../sql/typeorm-session.js';
import { applyGlobalPatch, hasGlobalPatch } from './global-patch.js';

const RECOVERY_STATEMENT = `UPDATE core_cluster_members SET address = '10.0.0.1:1' WHERE name = 'c1';\n`;

async function patchFile(): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'patch-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return path.join(directory, 'patch.global.sql');
}

it.each([
  ['keeps the patch of a recovery in place, so that it runs again', RECOVERY_STATEMENT, ''],
  ['renames the patch of an operator', `${RECOVERY_STATEMENT}DELETE FROM notes;\n`, '.applying'],
])('%s', async (_what, text, suffix) => {
  const file = await patchFile();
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
  expect(await readdir(path.dirname(file))).toEqual([`patch.global.sql${suffix}`]);
  expect(await hasGlobalPatch(file)).toBe(true);
});

describe.each(ENGINES)('the foreign keys of a patch on $name', ({ open }) => {
  const [OFF, ON] = ['OFF', 'ON'].map((value) => `PRAGMA foreign_keys = ${value};`);
  const REBUILD = `CREATE TABLE rebuilt (id INTEGER PRIMARY KEY); INSERT INTO rebuilt SELECT * FROM orders;
    DROP TABLE orders; ALTER TABLE rebuilt RENAME TO orders;`;

  it.each([
    ['are off for a rebuild', `${OFF} ${REBUILD}`, 'applied', 1],
    ['are off in its own transaction', `${OFF} BEGIN; ${REBUILD} COMMIT; ${ON}`, 'applied', 1],
    ['are on by default', 'DELETE FROM orders', 'applied', 0],
    ['reject a rebuild without the pragma', REBUILD, 'Start the script with "PRAGMA', 1],
    ['cannot be both', `${OFF} ${REBUILD} ${ON} DELETE FROM orders`, 'separate transaction', 1],
    ['are off in a savepoint', `${OFF} SAVEPOINT a; ${REBUILD} RELEASE a;`, 'applied', 1],
  ])('%s', async (_, text, outcome, lines) => {
    const database = await open();
    onTestFinished(() => database.close());
    const file = await patchFile();
    await sessionsOf(database.dataSource)(async (session) => {
      await writeFile(
        file,
        `CREATE TABLE orders (id INTEGER PRIMARY KEY); INSERT INTO orders VALUES (1);
        CREATE TABLE lines (owner REFERENCES orders ON DELETE CASCADE); INSERT INTO lines VALUES (1);`,
      );
      await applyGlobalPatch(session, file);
      await writeFile(file, text);
      const result = await applyGlobalPatch(session, file).then(() => 'applied', String);
      expect(await session.query('SELECT * FROM lines')).toHaveLength(lines);
      expect(result).toContain(outcome);
      expect(await hasGlobalPatch(file)).toBe(outcome !== 'applied');
      await expect(session.execute('INSERT INTO lines VALUES (9)')).rejects.toThrow('FOREIGN KEY');
    });
  });
});
