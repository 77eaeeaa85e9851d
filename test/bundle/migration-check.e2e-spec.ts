/** The migration check of `microcluster bundle` and `microcluster deb`. */
import { spawnSync } from 'node:child_process';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Sandbox } from '../docs/sandbox.js';
import { REPOSITORY } from '../support/programs.js';

const TOOL = `node "${REPOSITORY}/libs/tools/dist/main.js"`;
const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const MISSING_MIGRATION = `entities: [new EntitySchema({ name: 'notes', columns: { id: { type: Number, primary: true } } })]`;
const CHECK_FAILURE = /^Error: The migration check failed.*--no-check.*create the table "notes"/ms;

let project: Sandbox;
beforeEach(async () => {
  project = await Sandbox.create();
});
afterEach(() => project[Symbol.asyncDispose]());

async function write(options: string, prelude = '', providers = ''): Promise<void> {
  const manifest = {
    name: 'shop',
    version: '1.0.0',
    type: 'module',
    description: 'A shop',
    author: 'A <a@example.com>',
  };
  await mkdir(join(project.directory, 'dist'));
  await writeFile(join(project.directory, 'package.json'), JSON.stringify(manifest));
  await writeFile(join(project.directory, 'dist/setup.js'), '');
  await writeFile(
    join(project.directory, 'dist/main.js'),
    `import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    import { Module } from '@nestjs/common';
    import { EntitySchema } from 'typeorm';
    ${prelude}
    class AppModule {}
    Module({ imports: [MicroclusterModule.forRoot({ version: '1.0.0', ${options} })], providers: [${providers}] })(AppModule);
    await runDaemon(AppModule);`,
  );
}

const outputs = async () =>
  (await readdir(project.directory)).filter((name) => /bundle|\.deb/.test(name));

it('a missing migration fails the bundle, unless the check is skipped', async () => {
  await write(MISSING_MIGRATION);
  expect(await project.run(`${TOOL} bundle`)).toEqual({
    code: 1,
    output: expect.stringMatching(CHECK_FAILURE),
  });
  expect(await outputs()).toEqual([]);

  expect(await project.run(`${TOOL} bundle --no-check`)).toMatchObject({ code: 0 });
  expect(await outputs()).toEqual(['bundle']);
});

it.runIf(hasDpkg)('a missing migration fails the Debian package', async () => {
  await write(MISSING_MIGRATION);
  expect((await project.run(`${TOOL} deb`)).output).toMatch(CHECK_FAILURE);
  expect(await outputs()).toEqual([]);
});

it('a project that runs only in a bundle is checked too', async () => {
  await write(MISSING_MIGRATION, "import './setup';");
  expect((await project.run(`${TOOL} bundle`)).output).toMatch(CHECK_FAILURE);
  expect(await outputs()).toEqual([]);
});

it('handwritten migrations need no entities', async () => {
  await write(`migrations: [
    (db) => db.execute('CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT, old TEXT)'),
    (db) => db.execute('ALTER TABLE notes DROP COLUMN old'),
    (db) => db.execute('CREATE VIRTUAL TABLE search USING fts5(text)'),
  ]`);
  expect(await project.run(`${TOOL} bundle`)).toEqual({
    code: 0,
    output: expect.stringMatching(/^Bundling .*\nWrote .*\n$/),
  });
});

it('an application that cannot start on the build machine is bundled with a warning', async () => {
  await write('', "if (!process.env.SHOP_KEY) throw new Error('SHOP_KEY is not set');");
  expect(await project.run(`${TOOL} bundle`)).toEqual({
    code: 0,
    output: expect.stringMatching(/^Warning: The migrations were not checked.*SHOP_KEY.*^Wrote /ms),
  });
});

it('an application that fails during the check is bundled with a warning', async () => {
  // The provider fails when the check has read its request, and the migration keeps the check from finishing.
  await write(
    'migrations: [() => { check.resolve(); return new Promise(() => {}); }]',
    'const check = Promise.withResolvers();',
    "{ provide: 'broker', useFactory: () => check.promise.then(() => { throw new Error('No broker'); }) }",
  );
  expect(await project.run(`${TOOL} bundle`)).toEqual({
    code: 0,
    output: expect.stringMatching(
      /^Warning: The migrations were not checked.*No broker.*^Wrote /ms,
    ),
  });
});
