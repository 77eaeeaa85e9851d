/** Starts the schema gates of two members with different releases on one database. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { leaderLossEngine } from '../../database/engine/leader-loss-engine.fixture.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { executorOf } from '../../database/sql/typeorm-session.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import { Features, parseFeature } from '../../settings/features.js';
import { contract, expand, extensionName } from '../../settings/migration-marks.js';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import { UpgradeCoordinator } from './upgrade-coordinator.js';
import { UpgradeNotices } from './upgrade-notices.js';

const never = new AbortController().signal;
const sql = (statement) => (db) => db.execute(statement);
const create = sql('CREATE TABLE notes (text TEXT, flag INTEGER)');
const addDue = sql('ALTER TABLE notes ADD COLUMN due TEXT');
const dropFlag = sql('ALTER TABLE notes DROP COLUMN flag');

let stateDir, engine, dataSource, events;

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'online-upgrade-'));
  await mkdir(path.join(stateDir, 'database'));
  events = [];
});
afterEach(async () => {
  await dataSource.destroy();
  await rm(stateDir, { recursive: true });
});

function gateOf({ library, ...options }) {
  const record = (event) => events.push(event);
  const logger = { log: record, warn: record, error: record };
  const args = parseDaemonArgs({ stateDir, version: '1', logger, ...options }, {});
  return new UpgradeCoordinator(
    args,
    dataSource,
    { internal: INTERNAL_VERSION, external: args.migrations.length },
    args.apiExtensions.map(extensionName),
    new UpgradeNotices(),
    { open: async () => {} },
    undefined,
    new Features(library && [parseFeature({ name: 'library', migrations: library })]),
  );
}

/** Resolves to `serving`, or to the reason for waiting. */
async function start(name, release) {
  const gate = gateOf(release);
  const waiting = new AbortController();
  try {
    await gate.pass(name, waiting.signal, () => waiting.abort());
    return 'serving';
  } catch (error) {
    if (!waiting.signal.aborted) throw error;
    return (await gate.status()).waiting_reason;
  }
}

async function form(release, names = ['n1', 'n2']) {
  engine = leaderLossEngine(new SqliteEngine({ file: ':memory:' }));
  dataSource = await new DqliteDataSource({ engine, entities: [] }).initialize();
  await gateOf(release).create();
  await engine.run(
    `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
       SELECT value, value, value, ?, ?, '2026-01-01 00:00:00+00:00', 'voter', '[]' FROM json_each(?)`,
    [INTERNAL_VERSION, release.migrations?.length ?? 0, JSON.stringify(names)],
  );
  for (const name of names) await start(name, release);
}

/** Does what a start of n2 with version 0.1 does. */
const makeLegacy = (release) =>
  dataSource.transaction((manager) =>
    new FeaturesTable(executorOf(manager)).announce(2, gateOf(release).featureVersions),
  );
const columns = async () =>
  (await engine.run(`SELECT name FROM pragma_table_info('notes')`)).rows.join();

describe.each(['migrations', 'library'])('marks in %s', (owner) => {
  const release = (...added) => ({ [owner]: [create, ...added] });
  const next = release(expand(addDue), contract(dropFlag));

  it('allow a rollback until the contract', async () => {
    await form(release());
    for (const [name, running] of [
      ['n1', next],
      ['n2', release()],
      ['n1', release()],
      ['n1', next],
    ]) {
      expect(await start(name, running)).toBe('serving');
      await gateOf(next).applyContracts(never);
      expect(await columns()).toBe('text,flag,due');
    }
    await start('n2', next);
    await gateOf(next).applyContracts(never);
    expect(await columns()).toBe('text,due');
    await expect(start('n1', release())).rejects.toMatchObject({ reason: 'RELEASE_DIFFERS' });
  });

  it('change nothing for a migration that was already applied', async () => {
    await form(release(addDue, dropFlag));
    expect(await start('n1', release(contract(addDue), expand(dropFlag)))).toBe('serving');
    await expect(start('n2', release(addDue))).rejects.toMatchObject({ reason: 'RELEASE_DIFFERS' });
  });

  it('wait for a member that does not know the record, and log why', async () => {
    await form(release());
    await makeLegacy(release());
    const reason = await start('n1', next);
    expect(reason).toContain('on n2 does not support online upgrades');
    expect(events).toContainEqual({ event: 'upgrade-waiting', reason });
    expect(await columns()).toBe('text,flag');
    expect(await start('n2', next)).toBe('serving');
    const { schemas } = await gateOf(next).status();
    expect(schemas.at(-1)).toMatchObject({ applied: 2, oldest_compatible: 2 });
  });

  it.each([60_000, 0])(
    'reject a false claim with a dry run of %i ms',
    async (updateTrialTimeout) => {
      await form(release());
      const wrong = { ...release(expand(addDue), expand(dropFlag)), updateTrialTimeout };
      await expect(start('n1', wrong)).rejects.toThrow(
        /update 3: it is marked with expand.*"flag"/,
      );
      expect(await columns()).toBe('text,flag');
      expect(await start('n1', release())).toBe('serving');
    },
  );

  it('do not record a false claim on a new database', async () => {
    await form(release(expand(dropFlag)));
    expect(events.map(({ event }) => event)).toContain('schema-expand-invalid');
    await expect(start('n1', release())).rejects.toMatchObject({ reason: 'RELEASE_DIFFERS' });
  });

  it.each([
    ['lacks the column notes.author', addDue, sql('ALTER TABLE notes ADD COLUMN author TEXT')],
    [
      'has first as migration 2, but this release has second',
      async function first() {},
      async function second() {},
    ],
  ])('reject a replaced migration: the database %s', async (reason, applied, replacement) => {
    await form(release());
    await start('n1', release(expand(applied)));
    await start('n1', release());
    await expect(start('n2', release(expand(replacement)))).rejects.toThrow(reason);
    expect(await start('n2', release(expand(applied), expand(replacement)))).toBe('serving');
  });
});

it('keeps the previous release working, and finishes, after a kill at any statement', async () => {
  const previous = { migrations: [create] };
  const next = { migrations: [create, expand(addDue), contract(dropFlag)], updateTrialTimeout: 0 };
  await form(previous);
  /** Kills `work` one statement later each time, until it completes. */
  const killRepeatedly = async (work, check) => {
    for (let at = 1; ; at += 1) {
      engine.diesAt = engine.sent + at;
      const failure = await work().then(() => undefined, String);
      engine.diesAt = Infinity;
      if (failure === undefined) return at;
      expect(failure).toContain('was killed');
      await check();
    }
  };
  const serves = (release) => async () => expect(await start('n1', release)).toBe('serving');
  expect(await killRepeatedly(() => start('n1', next), serves(previous))).toBeGreaterThan(30);
  await start('n2', next);
  expect(
    await killRepeatedly(() => gateOf(next).applyContracts(never), serves(next)),
  ).toBeGreaterThan(10);
  expect(await columns()).toBe('text,due');
});

it('restores lost schema versions in a mixed cluster', async () => {
  const next = { migrations: [create, expand(addDue)] };
  await form({ migrations: [create] });
  for (const release of [next, { migrations: [create] }]) await start('n1', release);
  await engine.run('DELETE FROM schemas');
  expect(await start('n2', next)).toBe('serving');
});

describe('a new API extension', () => {
  it('blocks neither release if it is marked', async () => {
    await form({});
    expect(await start('n1', { apiExtensions: [expand('search')] })).toBe('serving');
    expect(await start('n2', {})).toBe('serving');
    await makeLegacy({});
    expect(await start('n1', { apiExtensions: [expand('search')] })).toContain('does not support');
  });

  it('makes the whole upgrade wait if it is not', async () => {
    await form({ migrations: [create] });
    const next = { migrations: [create, expand(addDue)], apiExtensions: ['search'] };
    expect(await start('n1', next)).toBe('the API extension "search" is not marked with expand()');
    expect(await start('n2', { migrations: [create] })).toBe('serving');
    expect(await columns()).toBe('text,flag');
    expect(await start('n2', next)).toBe('serving');
    await expect(start('n2', { migrations: [create] })).rejects.toThrow('extensions are behind');
  });
});

describe.each([
  ['a migration', { migrations: [create, addDue] }],
  ['an API extension', { apiExtensions: ['notes', 'search'] }],
  ["a feature's migration", { library: [sql('SELECT 1'), sql('SELECT 2')] }],
  [
    'an API extension beside a contract',
    { migrations: [create, contract(dropFlag)], apiExtensions: ['notes', expand('due'), 'search'] },
  ],
])('while two of three members wait because of %s', (_cause, changes) => {
  const previous = { migrations: [create], library: [sql('SELECT 1')], apiExtensions: ['notes'] };
  const next = { ...previous, ...changes };

  beforeEach(async () => {
    await form(previous, ['n1', 'n2', 'n3']);
    for (const name of ['n1', 'n2']) await start(name, next);
  });

  it.each([
    ['the third restarts', previous],
    ['the third restarts with other marks', { ...previous, apiExtensions: [expand('notes')] }],
  ])('%s, and the others keep waiting', async (_when, release) => {
    expect(await start('n3', release)).toBe('serving');
    expect(await start('n1', next)).toContain('is not marked');
  });

  it('both can be rolled back', async () => {
    for (const name of ['n2', 'n1']) expect(await start(name, previous)).toBe('serving');
  });

  it('a release without an extension that is in use is rejected', async () => {
    const dropped = { ...previous, apiExtensions: [] };
    await expect(start('n2', dropped)).rejects.toThrow('extensions are behind');
  });
});

describe('a member that waits because of an API extension', () => {
  beforeEach(async () => {
    await form({});
    await start('n1', { apiExtensions: ['search'] });
  });

  it('rejects a release with another new extension', async () => {
    await expect(start('n2', { apiExtensions: ['tags'] })).rejects.toThrow('extensions are behind');
  });

  it('rejects the previous release if it is a Go member', async () => {
    await dataSource.transaction((manager) =>
      new FeaturesTable(executorOf(manager)).announce(1, new Map()),
    );
    await expect(start('n2', {})).rejects.toThrow('extensions are behind');
  });
});

it('keeps an extension in use although a waiting release has dropped it', async () => {
  await form({ apiExtensions: ['search'] }, ['n1', 'n2', 'n3']);
  expect(await start('n1', { migrations: [create] })).toContain('is not marked');
  for (const name of ['n1', 'n2'])
    await expect(start(name, {})).rejects.toThrow('extensions are behind');
});

describe("a release with a new API extension, whose feature's migration fails on the last member", () => {
  const previous = { library: [create] };
  const failing = sql('INSERT INTO missing VALUES (1)');
  const next = { library: [create, failing], apiExtensions: ['search'], updateTrialTimeout: 0 };

  async function failUpgrade() {
    await form(previous);
    await start('n1', next);
    await expect(start('n2', next)).rejects.toThrow('missing');
  }

  it('can be rolled back', async () => {
    await failUpgrade();
    for (const name of ['n2', 'n1']) expect(await start(name, previous)).toBe('serving');
  });

  it('cannot be rolled back once a member serves with the extension', async () => {
    await failUpgrade();
    expect(await start('n1', { ...next, library: [create, contract(failing)] })).toBe('serving');
    await expect(start('n2', previous)).rejects.toThrow('extensions are behind');
  });
});
