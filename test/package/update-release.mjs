/** What `update-releases.ts` adds to the compiled DNS example: the migrations and the fault that `release.json` names. */
import { existsSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { contract, expand, ReadinessCheck } from '@microcluster/nest';
import release from './release.json' with { type: 'json' };

const run = (sql) => async (db) => void (await db.execute(sql));

/** The installer's dry run has its own process, and a starting member's has a scratch folder. */
const isDryRun = () =>
  'MICROCLUSTER_TRY_UPDATES' in process.env ||
  readdirSync(process.env.STATE_DIR).some((name) => name.startsWith('.wiped.'));

async function failOnRealDatabase(db) {
  if (!isDryRun()) await db.execute('DROP TABLE only_in_a_copy');
}

const MIGRATIONS = {
  createLegacy: expand(run("CREATE TABLE legacy AS SELECT 'kept until 1.1' AS note")),
  createTags: expand(run('CREATE TABLE tags (name text)')),
  createViews: expand(run('CREATE TABLE views (name text)')),
  dropLegacy: contract(run('DROP TABLE legacy')),
  fail: expand(run('ALTER TABLE missing ADD COLUMN note text')),
  failOnRealDatabase: expand(failOnRealDatabase),
  unmarked: run('ALTER TABLE tags RENAME TO labels'),
  unmarkedFailure: failOnRealDatabase,
};

export const addedMigrations = release.migrations.map((name) => MIGRATIONS[name]);

const has = (fault) => release.fault === fault && existsSync(release.faultMarker ?? '/');

/** A dry run calls no hook and no check, so it does not find these faults. */
export class Faults {
  onApplicationBootstrap() {
    if (has('exit')) throw new Error('The license file is missing');
    if (has('crash')) void crashWhenReady();
  }

  check() {
    if (has('unready')) throw new Error('The license server does not respond');
  }
}
const check = Object.getOwnPropertyDescriptor(Faults.prototype, 'check');
ReadinessCheck('license')(Faults.prototype, 'check', check);

async function crashWhenReady() {
  const probe = () => fetch('http://127.0.0.1:9464/rolloutz').catch(() => undefined);
  while (!(await probe())?.ok) await sleep(200);
  await sleep(release.crashAfterSeconds * 1_000);
  throw new Error('The license has expired');
}
