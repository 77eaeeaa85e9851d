/** Upgrades a member to releases whose lists differ from the applied migrations. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runInThisContext } from 'node:vm';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { Features, parseFeature } from '../../settings/features.js';
import { namedMigration } from '../../settings/migration-identity.js';
import { contract, expand } from '../../settings/migration-marks.js';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import { UpgradeCoordinator } from './upgrade-coordinator.js';
import { UpgradeNotices } from './upgrade-notices.js';

const SQL = {
  prices: 'CREATE TABLE prices AS SELECT 5 AS amount',
  coupons: 'CREATE TABLE coupons (code TEXT)',
  discount: 'UPDATE prices SET amount = amount - 1',
  toCents: 'UPDATE prices SET amount = amount * 100',
};
const timestamp = (step) => 1_700_000_000_000 + Object.keys(SQL).indexOf(step);
/** Builds a migration from text, so that the test's compiler leaves its name and source alone. */
const compile = (source) => runInThisContext(`(${source})`);
/** Works in a function and in a class. */
const body = (step) => `{ await (db.manager ? db.query : db.execute).call(db, '${SQL[step]}'); }`;
const FORMS = {
  class: (step) => compile(`class ${step}${timestamp(step)} { async up(db) ${body(step)} }`),
  function: (step) => compile(`async function ${step}(db) ${body(step)}`),
  anonymous: (step) => compile(`async (db) => ${body(step)}`),
  up: (step) => compile(`async function up(db) ${body(step)}`),
  named: (step) => namedMigration(step, closure(step)),
};
const closure = (step) => (db) => db.execute(SQL[step]);
const Prices = FORMS.class('prices');
const never = new AbortController().signal;

let stateDir, engine, dataSource;

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'replaced-migrations-'));
  await mkdir(path.join(stateDir, 'database'));
  engine = new SqliteEngine({ file: ':memory:' });
  dataSource = await new DqliteDataSource({ engine, entities: [] }).initialize();
});
afterEach(async () => {
  await dataSource.destroy();
  await rm(stateDir, { recursive: true });
});

const rows = async (sql) => (await engine.run(sql)).rows;
const price = async () => Number(await rows('SELECT amount FROM prices'));

describe.each(['the application', 'a feature'])('the migrations of %s', (owner) => {
  const isFeature = owner === 'a feature';

  function gateOf(list) {
    const logger = { log() {}, warn() {}, error() {} };
    const migrations = isFeature ? [] : list;
    return new UpgradeCoordinator(
      parseDaemonArgs({ stateDir, version: '1', logger, migrations }, {}),
      dataSource,
      { internal: INTERNAL_VERSION, external: migrations.length },
      [],
      new UpgradeNotices(),
      { open: async () => {} },
      undefined,
      new Features(isFeature ? [parseFeature({ name: 'shop', migrations: list })] : []),
    );
  }

  async function start(list) {
    await gateOf(list).pass('n1', never, (_, failure) => expect.fail(failure));
    await gateOf(list).applyContracts(never);
  }

  async function form(list) {
    await gateOf(list).create();
    await engine.run(
      `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
         VALUES ('n1', 'n1', 'n1', ?, ?, '2026-01-01 00:00:00+00:00', 'voter', '[]')`,
      [INTERNAL_VERSION, isFeature ? 0 : list.length],
    );
    await start(list);
  }

  /** Leaves the records as release 0.5 writes them. */
  async function forgetFunctions() {
    if (isFeature) {
      await engine.run(`UPDATE core_feature_schemas SET policy = json_remove(policy, '$.history')`);
    } else {
      await engine.run(`DELETE FROM core_schema_updates WHERE identity NOT LIKE '%"id"%'`);
      await engine.run('ALTER TABLE core_schema_updates DROP COLUMN identity');
    }
  }

  /** Returns the error of `next`, which must change nothing and let `previous` start again. */
  async function rejection(previous, next) {
    const contents = async () => {
      const tables = await rows(`SELECT name FROM sqlite_master WHERE type = 'table'`);
      return [tables, await Promise.all(tables.map(([name]) => rows(`SELECT * FROM ${name}`)))];
    };
    const before = await contents();
    const message = await start(next).then(() => 'started', String);
    expect(await contents()).toEqual(before);
    await start(previous);
    return message;
  }

  const forms = Object.keys(FORMS);
  const pairs = forms.flatMap((one) => forms.map((other) => [one, other]));

  it.each(pairs)('reject a hotfix (%s) that follows another migration (%s)', async (fix, other) => {
    const hotfix = [Prices, FORMS[fix]('toCents')];
    await form(hotfix);
    const main = [Prices, FORMS[other]('discount'), FORMS[fix]('toCents')];
    expect(await rejection(hotfix, main)).toMatch(
      /fix for an earlier version.* is now migration 3/,
    );
    await start([...hotfix, main[1]]);
    await start(main);
    await start(main);
    expect(await price()).toBe(499);
  });

  it.each([expand, contract])('reject a marked hotfix (%#)', async (mark) => {
    const [fix, other] = ['toCents', 'discount'].map((step) => mark(FORMS.anonymous(step)));
    await form([Prices, fix]);
    expect(await rejection([Prices, fix], [Prices, other, fix])).toMatch(
      'an unnamed function as migration 2',
    );
  });

  it.each([
    [
      'reformatted',
      `async function a(db) {\n// In cents\nawait (db.manager ? db.query : db.execute).call(db, "${SQL.toCents}")\n}`,
    ],
    [
      'rewritten',
      `async function toCents$1(e) { return e.execute('${SQL.toCents}'); }`,
      'toCents$1',
    ],
    ['made a class', `class Cents1800000000000 { async up(db) ${body('toCents')} }`],
  ])('reject a moved function that was also %s', async (_, source, name = 'toCents') => {
    const hotfix = [Prices, compile(`async function ${name}(db) ${body('toCents')}`)];
    await form(hotfix);
    expect(await rejection(hotfix, [Prices, FORMS.class('discount'), compile(source)])).toMatch(
      'migration 3',
    );
  });

  it.each([
    ['named', 'named', 'discount', "namedMigration('toCents'"],
    ['named', 'class', 'discount', "namedMigration('toCents'"],
  ])('reject a hotfix (%s) that was never merged (%s)', async (fix, other, step, message) => {
    const hotfix = [Prices, FORMS[fix]('toCents')];
    await form(hotfix);
    expect(await rejection(hotfix, [Prices, FORMS[other](step)])).toMatch(message);
  });

  it.each(['update#', 'v#Migration', 'migration00#Up'])(
    'reject a hotfix that a merge has renumbered (%s)',
    async (pattern) => {
      const numbered = (step, position) =>
        compile(`async function ${pattern.replace('#', position)}(db) ${body(step)}`);
      const hotfix = [Prices, numbered('toCents', 2)];
      await form(hotfix);
      const main = [Prices, numbered('discount', 2), numbered('toCents', 3)];
      expect(await rejection(hotfix, main)).toMatch('is now migration 3');
    },
  );

  it('record the functions that release 0.5 has applied at the next start', async () => {
    const [fix, discount] = ['toCents', 'discount'].map(FORMS.function);
    await form([Prices, fix]);
    await forgetFunctions();
    await start([Prices, fix]);
    expect(await rejection([Prices, fix], [Prices, discount, fix])).toMatch('is now migration 3');
  });

  it('accept a list without records whose last table was dropped, and run no migration again', async () => {
    let runs = 0;
    const list = [Prices, (db) => db.execute(`CREATE TABLE staging AS SELECT ${++runs} AS run`)];
    await form(list);
    await forgetFunctions();
    await engine.run('DROP TABLE staging');
    await start([...list, FORMS.function('toCents')]);
    expect([await price(), runs]).toEqual([500, 1]);
  });

  it.each(['discount', 'q3Discount'])(
    'accept an emptied function (%s) whose code is appended under another name',
    async (name) => {
      await form([Prices, compile(`async function ${name}(db) ${body('discount')}`)]);
      const again = compile(`async function ${name}Again(db) ${body('discount')}`);
      await start([Prices, compile(`async function ${name}() {}`), again]);
      expect(await price()).toBe(3);
    },
  );

  const all = { ...FORMS, closure };
  const changes = Object.keys(all).flatMap((one) => Object.keys(all).map((other) => [one, other]));

  it.each(changes.filter((pair) => !['class,named', 'named,class'].includes(pair.join())))(
    'accept a change of every migration from %s to %s',
    async (one, other) => {
      await form(['prices', 'toCents'].map(all[one]));
      await start(['prices', 'toCents'].map(all[other]).concat(all[one]('discount')));
      expect(await price()).toBe(499);
    },
  );

  it('accept a class that keeps the name of a function', async () => {
    await form([Prices, FORMS.named('toCents')]);
    await start([Prices, namedMigration('toCents', FORMS.class('toCents'))]);
    expect(await price()).toBe(500);
  });

  it('accept a migration that is listed twice, and a rollback', async () => {
    const fix = FORMS.function('toCents');
    await form([Prices, fix]);
    await start([Prices, fix, expand(fix)]);
    await start([Prices, fix]);
    expect(await price()).toBe(50_000);
  });

  it('accept a suffix that a bundler adds to the name of an expand during its rollout', async () => {
    const addCoupons = (name) => expand(compile(`async function ${name}(db) ${body('coupons')}`));
    await form([Prices]);
    await engine.run(
      `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
         SELECT 'n2', 'n2', 'n2', schema_internal, schema_external, heartbeat, role, api_extensions FROM core_cluster_members`,
    );
    await gateOf([Prices]).pass('n2', never, () => expect.fail());
    await start([Prices, addCoupons('addCoupons')]);
    await start([Prices, addCoupons('addCoupons$1')]);
    await expect(start([Prices, addCoupons('addOther')])).rejects.toThrow('has addCoupons as');
  });

  it('accept the names that a minifier has reassigned', async () => {
    const minified = (name, step) =>
      compile(`function ${name}(${name}) { return ${name}.execute('${SQL[step]}') }`);
    await form([Prices, minified('a', 'toCents')]);
    await start([Prices, minified('b', 'toCents'), minified('a', 'discount')]);
    expect(await price()).toBe(499);
  });
});

it('namedMigration() keeps the mark and the source text, and rejects invalid arguments', () => {
  const original = FORMS.anonymous('toCents');
  const marked = expand(original);
  expect(namedMigration('to-cents', marked)).toBe(marked);
  expect(namedMigration('to-cents', original).name).toBe('to-cents');
  expect(() => namedMigration('again', original)).toThrow('call it from a new function');
  expect(() => namedMigration(original)).toThrow('needs a name and a migration');
  expect(() => namedMigration('', original)).toThrow('needs a name and a migration');
});
