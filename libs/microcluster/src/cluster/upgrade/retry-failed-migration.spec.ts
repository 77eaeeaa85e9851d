import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import { FailedMigrations } from './failed-migrations.js';
import { retryFailedMigration } from './retry-failed-migration.js';
import { UpgradeNotices } from './upgrade-notices.js';

const NEW = { internal: 6, external: 2 };
const FIXED = { internal: 6, external: 3 };
const failure = SchemaUpdateError.failed('external', 2, 'external, secret', new Error('secret'));

let stateDir: string;
beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'failed-migration-'));
  await mkdir(path.join(stateDir, 'database'));
});
afterEach(() => rm(stateDir, { recursive: true }));

/** Imitates a start of the daemon whose first upgrade attempts fail with these errors. */
async function start(release: typeof NEW, ...errors: readonly Error[]) {
  const notices = new UpgradeNotices();
  const left = [...errors];
  const waits: string[] = [];
  const knew: boolean[] = [];
  const upgrade = (hasFailed: boolean) => {
    knew.push(hasFailed);
    const error = left.shift();
    return error === undefined ? Promise.resolve() : Promise.reject(error);
  };
  await retryFailedMigration(
    {
      release,
      failed: new FailedMigrations(stateDir),
      notices,
      logger: { error: () => undefined },
    },
    upgrade,
    new AbortController().signal,
    (why) => {
      waits.push(why);
      notices.notify();
    },
  );
  return { knew, waits };
}

describe('a release whose migration fails', () => {
  it('fails its first start, and waits in the next until the migration succeeds', async () => {
    await expect(start(NEW, failure)).rejects.toBe(failure);
    const why = "update 2 cannot be applied; see this member's log for the reason";
    expect(await start(NEW, failure, failure)).toEqual({
      knew: [true, true, true],
      waits: [why, why],
    });
    await expect(start(NEW, failure)).rejects.toBe(failure);
  });

  it('does not affect the next release', async () => {
    await expect(start(NEW, failure)).rejects.toBe(failure);
    await expect(start(FIXED, failure)).rejects.toBe(failure);
  });

  it('is not confused with an outdated release or an unavailable database', async () => {
    const tooOld = SchemaUpdateError.tooNew('external', 3, 2);
    const lost = new Error('no leader');
    for (const error of [tooOld, tooOld, lost, lost]) {
      await expect(start(NEW, error)).rejects.toBe(error);
    }
  });
});
