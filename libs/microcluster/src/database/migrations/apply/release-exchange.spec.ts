import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openFixtureSession, type FixtureSession } from '../../sql/sqlite-session.fixture.js';
import { checkVersions } from './check-versions.js';
import { INTERNAL_MIGRATIONS, INTERNAL_VERSION } from './core-schema.js';
import { exchangeReleases, storedVersions } from './release-exchange.js';
import { applyMigrations } from './migrations.js';

const VERSIONS = { internal: INTERNAL_VERSION, external: 1 };
const TARGET = { extensions: ['a', 'b'], external: [async (): Promise<void> => undefined] };

let session: FixtureSession;
beforeEach(async () => {
  session = await openFixtureSession();
});
afterEach(() => session.close());

/** Does what a member does at its start: stores its release, and checks whether it may proceed. */
async function start(name: string) {
  const members = await exchangeReleases(session, {
    name,
    versions: VERSIONS,
    extensions: TARGET.extensions,
  });
  return checkVersions(VERSIONS, members);
}

async function insertMembers(columns: string, values: string): Promise<void> {
  for (const name of ['a', 'b']) {
    await session.execute(
      `INSERT INTO internal_cluster_members (name, address, certificate, heartbeat, role, ${columns})
         VALUES (?, ?, ?, '0001-01-01 00:00:00+00:00', 'voter', ${values})`,
      [name, `10.0.0.${name}:1`, `cert-${name}`],
    );
  }
}

async function expectUpgrade(): Promise<void> {
  expect(await start('a')).toEqual({ kind: 'wait', blockedBy: ['b'] });
  expect(await start('a')).toEqual({ kind: 'wait', blockedBy: ['b'] });
  expect(await start('b')).toEqual({ kind: 'proceed' });
  expect(await start('a')).toEqual({ kind: 'proceed' });

  await applyMigrations(session, TARGET);

  expect(await start('a')).toEqual({ kind: 'proceed' });
  expect(
    await session.query(
      'SELECT name, schema_internal, schema_external FROM core_cluster_members ORDER BY name',
    ),
  ).toEqual([
    { name: 'a', schema_internal: 6, schema_external: 1 },
    { name: 'b', schema_internal: 6, schema_external: 1 },
  ]);
}

/** Creates a database at an internal version, with the members `a` and `b`. */
async function createCluster(version: number): Promise<void> {
  for (const [index, update] of INTERNAL_MIGRATIONS.slice(0, version).entries()) {
    await update(session, TARGET);
    await session.execute('INSERT INTO schemas (version, type, updated_at) VALUES (?, 0, 0)', [
      index + 1,
    ]);
    if (index === 0) await insertMembers('schema_internal, schema_external', `${version}, 0`);
  }
}

describe.each([5, 6])('a cluster at internal version %i', (version) => {
  it('waits for its last member, then proceeds', async () => {
    await createCluster(version);

    expect(await storedVersions(session, 'a')).toEqual({ internal: version, external: 0 });
    await expectUpgrade();
    expect(await storedVersions(session, 'a')).toEqual(VERSIONS);
    expect(await storedVersions(session, 'nobody')).toBeUndefined();
    expect(await session.query('SELECT max(version) AS version FROM schemas')).toEqual([
      { version: 6 },
    ]);
  });
});

it.each([1, 4])('rejects the internal version %i, and says what to do', async (version) => {
  await createCluster(version);

  await expect(storedVersions(session, 'a')).rejects.toThrow('Upgrade the Go application');
});

it('fails the start of a member whose row was deleted', async () => {
  await applyMigrations(session, TARGET);

  await expect(start('a')).rejects.toThrow(/Updated 0 rows instead of 1/);
});
