/** Tests the guard on both engines, with migrations applied as any member applies them. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { zeroTime } from '../../../protocol/time.js';
import type { SchemaUpdate } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { encodeTime } from '../../sql/sql-time.js';
import { executorOf, sessionsOf } from '../../sql/typeorm-session.js';
import { INTERNAL_VERSION } from './core-schema.js';
import { guardSchema, isRejectedByGuard } from './schema-guard.js';
import { applyMigrations } from './migrations.js';

const updates: readonly SchemaUpdate[] = ['first', 'second', 'third'].map((table) => async (db) => {
  await db.execute(`CREATE TABLE "${table}" (id INTEGER)`);
});

describe.each(ENGINES)('a guarded schema on $name', ({ open }) => {
  let database: OpenDatabase;
  const update = (count: number) =>
    sessionsOf(database.dataSource)((session) =>
      applyMigrations(session, { external: updates.slice(0, count) }),
    );
  const addMember = (name: string, version: number, heartbeat: Date) =>
    database.engine.run(
      `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role)
         VALUES (?, ?, ?, ${INTERNAL_VERSION}, ${version}, ?, 'PENDING')`,
      [name, name, name, encodeTime(heartbeat)],
    );

  beforeAll(async () => {
    database = await open();
    await update(1);
    await addMember('first', 1, zeroTime());
    await addMember('second', 2, new Date());
    // Twice, as if two members rolled back.
    for (let time = 0; time < 2; time += 1) {
      await database.dataSource.transaction((manager) => guardSchema(executorOf(manager)));
    }
  });
  afterAll(() => database.close());

  it('rejects a migration while a member still uses the schema, and reports why', async () => {
    const failure: unknown = await update(2).catch((error: unknown) => error);
    expect(failure).toMatchObject({
      message: expect.stringContaining('a member has gone back to an older release'),
    });
    expect(isRejectedByGuard(failure)).toBe(true);
    const { rows } = await database.engine.run(
      `SELECT name FROM sqlite_master WHERE name = 'second'`,
    );
    expect(rows).toEqual([]);
  });

  it('is migrated once all members have announced the version, ignoring a member that is still joining', async () => {
    await database.engine.run('UPDATE core_cluster_members SET schema_external = 2');
    await addMember('joiner', 1, zeroTime());
    expect(await update(2)).toEqual({ internal: [], external: [2] });
  });
});
