/** Builds the releases of a project in several ways, and checks which of them accept a database and its backup. */
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runInThisContext } from 'node:vm';
import { DqliteDataSource, SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import {
  checksumOf,
  identityOf,
  namedMigration,
  sourceOf,
} from '../../settings/migration-identity.js';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { restoreBackup } from './restore-backup.js';
import { takeBackup } from './take-backup.js';

type List = readonly ExternalUpdate[];

const { signal } = new AbortController();
const SQL = {
  prices: 'INSERT INTO prices VALUES (5)',
  toCents: 'UPDATE prices SET amount = amount * 100',
  discount: 'UPDATE prices SET amount = amount - 1',
};
type Step = keyof typeof SQL;
const FIRST: Step[] = ['prices'];
const HOTFIX: Step[] = ['prices', 'toCents'];
const APPENDED: Step[] = ['prices', 'toCents', 'discount'];
const MISPLACED: Step[] = ['prices', 'discount', 'toCents'];

/** All migrations begin with the same statement. */
const statementsOf = (step: Step) =>
  JSON.stringify(['CREATE TABLE IF NOT EXISTS prices (amount)', SQL[step]]);
const run = (list: string) => `async (db) => { for (const sql of ${list}) await db.execute(sql); }`;
const constant = (step: Step, name: string) =>
  `const ${name} = ${statementsOf(step)}; export default ${run(name)};`;

/** The module of a migration. It can import its statements from `STEP.sql.mjs`. */
const STYLES = {
  'inline SQL': (step) => `export default ${run(statementsOf(step))};`,
  'constants of the same name': (step) => constant(step, 'statements'),
  'constants of different names': (step) => constant(step, `${step}Sql`),
  'imports and constants': (step) =>
    step === 'prices'
      ? `import statements from './${step}.sql.mjs'; export default ${run('statements')};`
      : constant(step, 'statements'),
  'functions of the same name': (step) =>
    `const statements = ${statementsOf(step)}; const applyAll = ${run('statements')}; export default applyAll;`,
  'closures of a factory': (step) =>
    `export default ((statements) => ${run('statements')})(${statementsOf(step)});`,
} satisfies Record<string, (step: Step) => string>;
type Style = keyof typeof STYLES;

const BUILDS = {
  compiled: undefined,
  bundled: { keepNames: true, strictExecutionOrder: true },
  'bundled without names': {},
  minified: { minify: true },
};
type Build = keyof typeof BUILDS;
/** The builds of an earlier and of a later release. */
const CHANGES: [Build, Build][] = [
  ['bundled', 'bundled'],
  ['compiled', 'bundled'],
  ['bundled', 'compiled'],
  ['bundled without names', 'bundled without names'],
  ['minified', 'minified'],
];

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'migration-builds-'));
});
afterAll(() => rm(directory, { recursive: true }));

async function release(style: Style, kind: Build, steps: Step[]): Promise<List> {
  const folder = path.join(directory, randomUUID());
  const write = (file: string, text: string) => writeFile(path.join(folder, file), text);
  await mkdir(folder);
  for (const step of steps) {
    await write(`${step}.mjs`, STYLES[style](step));
    await write(`${step}.sql.mjs`, `export default ${statementsOf(step)};`);
  }
  const imports = steps.map((step) => `import ${step} from './${step}.mjs';`);
  await write('list.mjs', `${imports.join('')} export const list = [${steps}];`);
  const [input, file] = ['list.mjs', 'bundle.mjs'].map((it) => path.join(folder, it));
  const options = BUILDS[kind];
  if (options) await build({ input, tsconfig: false, output: { file, ...options } });
  return createRequire(import.meta.url)(options ? file : input).list;
}

async function migrate(engine: SqlEngine, external: List): Promise<DqliteDataSource> {
  const source = await new DqliteDataSource({ engine, entities: [] }).initialize();
  await sessionsOf(source)((session) => applyMigrations(session, { external }));
  return source;
}

async function form(list: List): Promise<SqlEngine> {
  const engine = new SqliteEngine({ file: ':memory:' });
  onTestFinished(() => engine.close());
  await migrate(engine, list);
  return engine;
}

/** Replaces the records with those that release 0.6 writes for this list. */
async function recordAsBefore(engine: SqlEngine, list: List): Promise<SqlEngine> {
  for (const [index, migration] of list.entries()) {
    const { id } = identityOf(migration);
    const identity = { name: migration.name, id, checksum: checksumOf(sourceOf(migration)) };
    await engine.run('UPDATE core_schema_updates SET identity = ? WHERE version = ?', [
      JSON.stringify(identity),
      index + 1,
    ]);
  }
  return engine;
}

async function backUp(sql: SqlEngine): Promise<string> {
  const file = path.join(directory, randomUUID());
  const source = { sql, application: '1', member: 'c1', stateDir: directory, minimumFreeBytes: 0 };
  await writeStreamAtomic(file, await takeBackup(source, signal), 0o600);
  return file;
}

function restore(engine: SqlEngine, list: List, file: string): Promise<unknown> {
  const migrations = new Map([[APPLICATION, list]]);
  const versions = { internal: INTERNAL_VERSION, external: list.length, migrations };
  return restoreBackup(engine, file, 'The backup', versions, (it) => migrate(it, list), signal);
}

const prices = async (engine: SqlEngine) =>
  (await engine.run('SELECT amount FROM prices')).rows.flat().map(Number);
const compile = (source: string): ExternalUpdate => runInThisContext(`(${source})`);

describe.each(Object.keys(STYLES) as Style[])('unnamed migrations with %s', (style) => {
  it.each(CHANGES)('can be appended to, but not moved (%s, then %s)', async (from, to) => {
    const engine = await form(await release(style, from, FIRST));
    await migrate(engine, await release(style, from, HOTFIX));
    const backup = await backUp(engine);

    const misplaced = await release(style, to, MISPLACED);
    await expect(migrate(engine, misplaced)).rejects.toThrow('is now migration 3');
    await expect(restore(await form(misplaced), misplaced, backup)).rejects.toThrow(
      'has another order of migrations',
    );

    const appended = await release(style, to, APPENDED);
    await migrate(engine, appended);
    for (const target of [engine, await form(appended)]) {
      await restore(target, appended, backup);
      expect(await prices(target)).toEqual([499]);
    }
  });

  it.each(CHANGES)('match the records of 0.6 (%s, then %s)', async (from, to) => {
    const [first, hotfix] = await Promise.all(
      [FIRST, HOTFIX].map((steps) => release(style, from, steps)),
    );
    const backup = await backUp(await recordAsBefore(await form(first), first));
    const engine = await recordAsBefore(await form(hotfix), hotfix);
    const appended = await release(style, to, APPENDED);
    await migrate(engine, appended);
    await restore(engine, appended, backup);
    expect(await prices(engine)).toEqual([499]);
  });
});

it.each<Style>(['inline SQL', 'constants of different names'])(
  'the records of 0.6 still reject a moved migration with %s',
  async (style) => {
    const hotfix = await release(style, 'bundled', HOTFIX);
    const engine = await recordAsBefore(await form(hotfix), hotfix);
    const misplaced = await release(style, 'bundled', MISPLACED);
    await expect(migrate(engine, misplaced)).rejects.toThrow('is now migration 3');
    await expect(restore(await form(misplaced), misplaced, await backUp(engine))).rejects.toThrow(
      'has another order of migrations',
    );
  },
);

it('a bundle writes the same records as the compiled project', async () => {
  const records = async (kind: Build) => {
    const engine = await form(await release('constants of the same name', kind, APPENDED));
    return (await engine.run('SELECT * FROM core_schema_updates')).rows;
  };
  expect(await records('bundled')).toEqual(await records('compiled'));
});

it('the checksum of the source text is the one that 0.6 computes', () => {
  expect(checksumOf(sourceOf(compile(run('statements$1'))))).toBe('07e1dc37f617ed2e');
});

it.each<[string, (body: string, step: string) => ExternalUpdate]>([
  [
    'a class',
    (body, step) => compile(`class M170000000000${step.length} { async up(db) ${body} }`),
  ],
  ['a named function', (body, step) => namedMigration(step, compile(`async (db) => ${body}`))],
  ['a declared function', (body, step) => compile(`async function ${step}(db) ${body}`)],
  ['an unnamed function', (body) => compile(`async (db) => ${body}`)],
])('the double-quoted string of %s can be corrected after its release', async (_, create) => {
  const [released, edited] = ['"5"', "'5'"].map((value) => [
    create('{ await db.query(`CREATE TABLE prices (amount)`); }', 'table'),
    create(`{ await db.query(\`INSERT INTO prices VALUES (${value}) RETURNING 1\`); }`, 'prices'),
  ]);
  const engine = await recordAsBefore(await form(edited), released);
  const backup = await backUp(engine);
  const next = [...edited, create(`{ await db.query('${SQL.toCents} RETURNING 1'); }`, 'toCents')];

  await migrate(engine, next);
  for (const target of [engine, await form(next)]) {
    await restore(target, next, backup);
    expect(await prices(target)).toEqual([500]);
  }
});

it('an upgrade calls no applied migration, and a pending one only up to its first query', async () => {
  const calls: string[] = [];
  const list = ['a', 'b'].map((name): ExternalUpdate => async (db) => {
    calls.push(`start ${name}`);
    await db.query('SELECT ?', [name]).finally(() => calls.push(`end ${name}`));
  });
  const engine = await form(list.slice(0, 1));
  calls.length = 0;
  await migrate(engine, list);
  await migrate(engine, list);
  expect(calls).toEqual(['start b', 'start b', 'end b']);
});
