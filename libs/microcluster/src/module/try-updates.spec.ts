/** A dry run of an unmodified application's migrations on the data of a backup. */
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { Injectable, Module, type OnModuleInit } from '@nestjs/common';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ENGINES } from '../database/engine/engines.fixture.js';
import { applyMigrations } from '../database/migrations/apply/migrations.js';
import { sessionsOf } from '../database/sql/typeorm-session.js';
import { takeBackup } from '../operations/backup/take-backup.js';
import { contract, expand } from '../settings/migration-marks.js';
import type { SchemaUpdate } from '../settings/schema-update.js';
import { MicroclusterModule } from './microcluster.module.js';
import { tryUpdates } from './try-updates.js';

const signal = AbortSignal.timeout(120_000);
const createNotes: SchemaUpdate = async (db) => {
  await db.execute('CREATE TABLE notes (text TEXT)');
  await db.execute(`INSERT INTO notes VALUES ('one'), ('one')`);
};
const addAuthors: SchemaUpdate = async (db) => {
  await db.execute('ALTER TABLE notes ADD COLUMN author TEXT');
};
const uniqueNotes: SchemaUpdate = async (db) => {
  await db.execute('CREATE UNIQUE INDEX notes_by_text ON notes (text)');
};

let directory: string;
let backup: string;
let haveHooksRun = false;
let lines: string[];
const report = (line: string) => void lines.push(line);

@Injectable()
class Hooked implements OnModuleInit {
  onModuleInit(): void {
    haveHooksRun = true;
  }
}

/** A release with these migrations. */
function application(migrations: readonly SchemaUpdate[]) {
  @Module({
    imports: [
      MicroclusterModule.forRootAsync({
        migrations,
        useFactory: () => ({
          stateDir: path.join(directory, 'state'),
          version: '1',
          engine: 'sqlite',
        }),
      }),
    ],
    providers: [Hooked],
  })
  class ApplicationModule {}
  return ApplicationModule;
}

beforeEach(async () => {
  lines = [];
  directory = await mkdtemp(path.join(tmpdir(), 'try-updates-'));
  backup = path.join(directory, 'backup');
  const database = await ENGINES[0]?.open();
  if (database === undefined) throw new Error('there is no engine');
  try {
    await sessionsOf(database.dataSource)((session) =>
      applyMigrations(session, { external: [createNotes] }),
    );
    const source = {
      sql: database.engine,
      application: '1',
      member: 'n1',
      stateDir: directory,
      minimumFreeBytes: 0,
    };
    await writeStreamAtomic(backup, await takeBackup(source, signal), 0o600);
  } finally {
    await database.close();
  }
});
afterEach(() => rm(directory, { recursive: true }));

it('reports the pending migrations and how long they take', async () => {
  expect(
    await tryUpdates(
      application([createNotes, addAuthors]),
      (args) => args,
      backup,
      signal,
      report,
    ),
  ).toMatch(
    /^The pending migrations can be applied: 2\. They took \d+\.\d s on a copy of the data\nThis is a waiting upgrade.* migration 2 is not marked/,
  );
  expect(await tryUpdates(application([createNotes]), (args) => args, backup, signal, report)).toBe(
    'No migrations are pending for this release',
  );
});

it('reports its steps, and the data that a contract deletes', async () => {
  const dropText = contract<SchemaUpdate>(async (db) => {
    await db.execute('ALTER TABLE notes DROP COLUMN text');
  });
  const release = application([createNotes, expand(addAuthors), dropText]);

  expect(await tryUpdates(release, (args) => args, backup, signal, report)).toMatch(
    /\nThe upgrade deletes this data:\n {2}- 2 values of the column "notes"."text"$/,
  );
  expect(lines[0]).toBe('[0 s] Starting the dry run');
  expect(lines.join()).toMatch(/Copying the data.*Applying migration 2.*Applying migration 3/);
});

it("fails with the database's error, without touching the state directory or running a hook", async () => {
  const release = application([createNotes, addAuthors, uniqueNotes]);
  await expect(tryUpdates(release, (args) => args, backup, signal, report)).rejects.toThrow(
    /^Failed to apply update 3: .*UNIQUE constraint failed: notes.text/,
  );
  expect(await readdir(directory)).toEqual(['backup']);
  expect(haveHooksRun).toBe(false);
});
