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
const CREATE = "await db.execute('CREATE TABLE IF NOT EXISTS prices (amount)');";

/** The module of a migration. It can import its statements from `STEP.sql.mjs`. */
const STYLES = {
  'inline SQL': (step) => `export default ${run(statementsOf(step))};`,
  'inline SQL and constants of the same name': (step) =>
    `const extra = []; export default ${run(`${statementsOf(step)}.concat(extra)`)};`,
  'constants of the same name': (step) => constant(step, 'statements'),
  'constants of different names': (step) => constant(step, `${step}Sql`),
  'imports and constants': (step) =>
    step === 'prices'
      ? `import statements from './${step}.sql.mjs'; export default ${run('statements')};`
      : constant(step, 'statements'),
  'aliased imports': (step) =>
    step === 'discount'
      ? constant(step, 'statements')
      : `import { ${step}Sql as statements } from './${step}.sql.mjs'; export default ${run('statements')};`,
  'a shared string and inlined constants': (step) =>
    step === 'discount'
      ? `let sql = '${SQL[step]}'; sql += ''; export default async (db) => { ${CREATE} await db.execute(sql); };`
      : `const sql = '${SQL[step]}'; export default async (db) => { ${CREATE} await db.execute(sql); };`,
  'a shared string and helpers of the same name': (step) =>
    `function sqlOf() { return '${SQL[step]}'; } export default async (db) => { ${CREATE} await db.execute(sqlOf()); };`,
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
  ['minified', 'compiled'],
];

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'migration-builds-'));
});
afterAll(() => rm(directory, { recursive: true }));

const releases = new Map<string, Promise<List>>();
function release(...args: Parameters<typeof buildRelease>): Promise<List> {
  return releases.getOrInsertComputed(args.join(), () => buildRelease(...args));
}

async function buildRelease(style: Style, kind: Build, steps: Step[]): Promise<List> {
  const folder = path.join(directory, randomUUID());
  const write = (file: string, text: string) => writeFile(path.join(folder, file), text);
  await mkdir(folder);
  for (const step of steps) {
    await write(`${step}.mjs`, STYLES[style](step));
    await write(
      `${step}.sql.mjs`,
      `export const ${step}Sql = ${statementsOf(step)}; export default ${statementsOf(step)};`,
    );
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

const RECORDS = {
  'this release': form,
  '0.6': async (list: List) => recordAsBefore(await form(list), list),
};

describe.each(Object.entries(RECORDS))('the records of %s', (_, record) => {
  describe.each(Object.keys(STYLES) as Style[])('for unnamed migrations with %s', (style) => {
    it.each(CHANGES)('accept an appended migration (%s, then %s)', async (from, to) => {
      const appended = await release(style, to, APPENDED);
      const engine = await record(await release(style, from, FIRST));
      const backup = await backUp(engine);
      await migrate(engine, appended);
      await restore(engine, appended, backup);
      expect(await prices(engine)).toEqual([499]);
      await migrate(await record(await release(style, from, HOTFIX)), appended);
    });
  });

  it.each<[Style, Build, Build]>([
    ['inline SQL', 'bundled', 'bundled'],
    ['inline SQL', 'compiled', 'bundled'],
    ['inline SQL', 'bundled', 'compiled'],
    ['inline SQL', 'minified', 'minified'],
    ['inline SQL and constants of the same name', 'compiled', 'bundled'],
  ])('reject a moved migration with %s (%s, then %s)', async (style, from, to) => {
    const engine = await record(await release(style, from, HOTFIX));
    const misplaced = await release(style, to, MISPLACED);
    await expect(migrate(engine, misplaced)).rejects.toThrow('is now migration 3');
    await expect(restore(await form(misplaced), misplaced, await backUp(engine))).rejects.toThrow(
      'has another order of migrations',
    );
  });

  /** Upgrades between lists of empty functions that show these source texts. */
  async function upgrade(before: string[], after: string[]): Promise<unknown> {
    const listOf = (sources: string[]): List =>
      sources.map((source) => {
        const { name } = compile(source);
        return Object.defineProperties(async () => {}, {
          name: { value: name },
          toString: { value: () => source },
        });
      });
    return migrate(await record(listOf(before)), listOf(after));
  }

  it.each([
    ['a constant', "(db) => db.execute('ANALYZE t')", '(db) => db.execute(sql)'],
    ['a template', "(db) => db.execute('ANALYZE t')", '(db) => db.execute(`ANALYZE ${table}`)'],
    ['a sum', "(db) => db.execute('ANALYZE t')", "(db) => db.execute('ANALYZE ' + table)"],
    ['a placeholder', '(db) => db.execute(`ANALYZE ${a}`)', '(db) => db.execute(`ANALYZE ${b}`)'],
    ['a pattern', "(db) => db.execute(f(/'/, a, ''))", "(db) => db.execute(f(/'/, b, ''))"],
    ['a comment', "(db) => /* it's */ db.execute(a, '')", "(db) => /* it's */ db.execute(b, '')"],
    ['a numbered name', 'function apply(db) { a(db) }', 'function apply2(db) { b(db) }'],
    ['a prefixed name', 'function apply(db) { a(db) }', 'function notes_apply(db) { b(db) }'],
    ['a minified name', 'function aBc(db) { a(db) }', 'function aBd(db) { b(db) }'],
  ])('accept an appended function that looks like an earlier build of %s', async (_, old, own) => {
    await expect(upgrade([old], [own, old])).resolves.toBeDefined();
  });

  it.each([
    "(db) => db.execute('DELETE FROM t WHERE old')",
    '(db) => db.execute(`DELETE FROM ${table} WHERE old`)',
    'async (db) => { for (const sql of statements) await db.execute(sql); }',
  ])('reject a function with its own SQL that has moved behind %s', async (other) => {
    const fix = "(db) => db.execute('DELETE FROM t')";
    await expect(upgrade([fix], [other, fix])).rejects.toThrow('is now migration 2');
  });

  it('accept an exchange with a function that has no SQL, but no insertion before it', async () => {
    const [a, b, c] = ['a', "'b'", 'c'].map((it) => `(db) => db.execute(${it})`);
    const fix = 'function toCents(db) {}';
    await upgrade([a, fix], [fix, a]);
    await expect(upgrade([a, fix, c], [b, a, fix, c])).rejects.toThrow('is now migration 3');
  });

  it('accept a migration that begins with the same query as an applied one', async () => {
    const first = compile(run(statementsOf('prices')));
    const [toCents, discount] = [SQL.toCents, SQL.discount].map(
      (sql) =>
        `async (db) => { for (const _ of await db.query('SELECT * FROM prices')) await db.execute('${sql}'); }`,
    );
    const backup = await backUp(await record([first, compile(toCents)]));
    for (const applied of [
      compile(toCents),
      namedMigration('to-cents', compile(toCents)),
      compile(run(statementsOf('toCents'))),
    ]) {
      const engine = await record([first, compile(toCents)]);
      const list = [first, applied, compile(discount)];
      await migrate(engine, list);
      await restore(engine, list, backup);
      expect(await prices(engine)).toEqual([499]);
    }
  });
});

it('a record has no checksum that 0.6 could take for a move after a rollback', async () => {
  const engine = await form(await release('inline SQL', 'bundled', FIRST));
  const { rows } = await engine.run('SELECT identity FROM core_schema_updates');
  expect(JSON.parse(String(rows[0][0]))).not.toHaveProperty('checksum');
});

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

it('a migration is called only to apply it', async () => {
  const calls: string[] = [];
  const list = ['a', 'b', 'c'].map((name): ExternalUpdate => async (db) => {
    calls.push(name);
    await db.execute(`CREATE TABLE ${name} (id)`);
  });
  const engine = await form(list.slice(0, 2));
  await migrate(engine, list);
  await migrate(engine, list);
  expect(calls).toEqual(['a', 'b', 'c']);
});
